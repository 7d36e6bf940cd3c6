"""A saved file has the readers that it had before, and a save follows no link that another user has planted."""

import os
import struct
import subprocess
import sys

import pytest

from gocore_etcd import FileSource, PermissionDeniedError

ACCESS, INHERITED = "system.posix_acl_access", "system.posix_acl_default"
SOMEBODY, NO_ID = 4242, 0xFFFFFFFF
CONTAINER = ["unshare", "--user", "--map-root-user"]


def acl(*, somebody, group):
    """Return an ACL in which one more user has permissions, as Linux stores it."""
    entries = (1, 6, NO_ID), (2, somebody, SOMEBODY), (4, group, NO_ID), (16, somebody | group, NO_ID), (32, 0, NO_ID)
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)


def set_acl(path, name, value):
    try:
        os.setxattr(path, name, value)
    except (AttributeError, OSError):
        pytest.skip("needs a file system with POSIX ACLs")


def set_owner(path, user, group=-1):
    try:
        os.lchown(path, user, group)
    except OSError:
        pytest.skip("needs root, for the files of a second user")


def permissions(file):
    return file.stat().st_mode & 0o777, os.getxattr(file, ACCESS) if ACCESS in os.listxattr(file) else None


@pytest.fixture
def file(tmp_path):
    file = tmp_path / "app.yaml"
    file.write_text("port: 1\n")
    file.chmod(0o640)
    return file


def save(file, wrapper=()):
    """Save in another process, and return its warnings."""
    if subprocess.run(["env", *wrapper, "true"], check=False).returncode:
        pytest.skip(f"{wrapper[0]} fails")
    program = "from gocore_etcd import FileSource; FileSource('.', 'app').save({'port': 2})"
    command = [*wrapper, sys.executable, "-c", program]
    warnings = subprocess.run(command, cwd=file.parent, capture_output=True, text=True, check=True).stderr
    assert file.read_text() == "port: 2\n"
    return warnings


def test_a_save_keeps_the_acl(file):
    set_acl(file, ACCESS, acl(somebody=4, group=0))
    assert (save(file), permissions(file)) == ("", (0o640, acl(somebody=4, group=0)))


def test_a_file_without_an_acl_does_not_inherit_that_of_its_folder(file):
    set_acl(file.parent, INHERITED, acl(somebody=4, group=0))
    assert (save(file), permissions(file)) == ("", (0o640, None))


def test_if_the_group_cannot_be_kept_only_its_own_entry_is_cleared(file):
    set_acl(file, ACCESS, acl(somebody=4, group=4))
    set_owner(file, -1, SOMEBODY)
    save(file, ["setpriv", "--bounding-set=-chown", "--inh-caps=-chown"])
    assert permissions(file) == (0o640, acl(somebody=4, group=0))


def test_a_container_that_cannot_set_the_acl_warns_and_gives_the_group_nothing_more(file):
    set_acl(file, ACCESS, acl(somebody=6, group=4))
    assert "ACL of the configuration file could not be kept" in save(file, CONTAINER)
    assert permissions(file) == (0o640, None)


def test_a_container_keeps_an_acl_that_the_folder_passes_on(file):
    set_acl(file.parent, INHERITED, acl(somebody=4, group=0))
    set_acl(file, ACCESS, acl(somebody=4, group=0))
    assert (save(file, CONTAINER), permissions(file)) == ("", (0o640, acl(somebody=4, group=0)))


def link_to(target, folder_mode, folder_owner, link_owner):
    """Return a source whose own link leads to a link in such a folder. The owner -1 is this user."""
    folder = target.parent / "folder"
    folder.mkdir()
    folder.chmod(folder_mode)
    (folder / "link").symlink_to(target)
    set_owner(folder, folder_owner)
    set_owner(folder / "link", link_owner)
    (target.parent / "linked.yaml").symlink_to("folder/link")
    return FileSource(target.parent, "linked")


def test_a_save_refuses_the_link_of_another_user_in_a_shared_folder(tmp_path):
    source = link_to(tmp_path / "new", 0o1777, -1, SOMEBODY)
    with pytest.raises(PermissionDeniedError):
        source.save({"port": 2})
    assert not (tmp_path / "new").exists()


@pytest.mark.parametrize(
    "setup",
    [(0o1777, SOMEBODY, -1), (0o1777, SOMEBODY, SOMEBODY), (0o777, -1, SOMEBODY), (0o1775, -1, SOMEBODY)],
    ids=["our own", "of the folder's owner", "not sticky", "of a group"],
)
def test_a_save_follows_the_links_that_the_kernel_would_follow(file, setup):
    link_to(file, *setup).save({"port": 2})
    assert file.read_text() == "port: 2\n"
