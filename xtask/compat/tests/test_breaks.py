"""Breaks copies of release 0.15.0, whose text never changes. Rust and the command line get small crates instead."""

import fcntl
import os
import shutil
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

import pytest

from compat import c, cli, cpp, rust
from compat.tools import CACHE, WORKSPACE, NotCheckedError, run
from compat.tree import Tree, released

HEADER = "include/gocore_etcd.h"
SETTINGS = "xtask/compat/releases.toml"


def copy_of_release(folder: Path) -> Tree:
    tree, source = Tree(folder / "source", folder), released("337ad5eb").root
    for name in ("include", "python/gocore_etcd", "examples/c"):
        shutil.copytree(source / name, tree.root / name)
    shutil.copy(source / "examples/cpp/lock.cpp", tree.root / "examples")
    (tree.root / SETTINGS).parent.mkdir(parents=True)
    (tree.root / SETTINGS).write_text('release = "0.15.0"\ncommit = "337ad5eb"\n')
    return tree


@pytest.fixture
def old(tmp_path: Path) -> Tree:
    return copy_of_release(tmp_path / "old")


@pytest.fixture
def new(tmp_path: Path) -> Tree:
    return copy_of_release(tmp_path / "new")


@pytest.fixture
def build_lock() -> Iterator[None]:
    with (CACHE / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def edit(tree: Tree, name: str, before: str, after: str) -> None:
    file = tree.root / name
    assert before in file.read_text()
    file.write_text(file.read_text().replace(before, after))


def assert_reported(lines: Iterable[str], *expected: str) -> None:
    report = "\n".join(lines)
    assert [text for text in expected if text not in report] == [], report


def command(part: str, tree: Tree, path: str = os.environ["PATH"]) -> tuple[int, list[str]]:
    options = [f"--part={part}", f"--tree={tree.root}"]
    folder = WORKSPACE / "xtask/compat"
    result = run(sys.executable, "-m", "compat", *options, cwd=folder, env={"PATH": path}, check=False)
    return result.returncode, result.stdout.splitlines()


def test_an_accepted_break_passes(new: Tree) -> None:
    edit(new, "python/gocore_etcd/lock.py", "def contenders", "def waiters")
    with (new.root / SETTINGS).open("a") as settings:
        settings.write('[[accepted]]\npart = "python"\npattern = ".*contenders: .* removed"\nreason = "A test."')
    assert command("python", new) == (0, ["python 0.15.0: ok (2 accepted)"])


def test_a_missing_tool_fails(new: Tree) -> None:
    assert command("c", new, str(new.output)) == (1, ["c 0.15.0: NOT CHECKED: cc is missing (Debian: apt install gcc)"])


def test_breaks_in_python_fail(new: Tree) -> None:
    edit(new, "python/gocore_etcd/lock.py", "ttl: Seconds = 30", "ttl: Seconds = 31")
    edit(new, "python/gocore_etcd/lock.py", "shared: bool", "reader: bool")
    edit(new, "python/gocore_etcd/lock.py", "def contenders", "def waiters")
    edit(new, "python/gocore_etcd/lock.py", "def unlock", "async def unlock")
    edit(new, "python/gocore_etcd/_errors.py", "(EtcdError, LookupError)", "(Exception)")
    edit(new, "python/gocore_etcd/_native.pyi", "class KeyValue", "class Entry")
    code, lines = command("python", new)
    assert code == 1
    assert_reported(
        lines,
        "lock(ttl): Parameter default was changed: 30 -> 31",
        "lock(shared): Parameter was removed",
        "Client.contenders: Public object was removed",
        "gocore_etcd.Lock.unlock is no longer a plain function",
        "gocore_etcd.NotFoundError is no longer a LookupError",
        "gocore_etcd.NotFoundError is no longer a EtcdError",
        "gocore_etcd.KeyValue is no longer defined",
    )


def test_a_c_struct_may_grow(old: Tree, new: Tree) -> None:
    edit(new, HEADER, "} gocore_etcd_put_options;", "int64_t added; } gocore_etcd_put_options;")
    edit(new, HEADER, "{ sizeof(gocore_etcd_put_options), 0 }", "{ sizeof(gocore_etcd_put_options), 0, 0 }")
    assert list(c.breaks(old, new)) == []


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ("gocore_etcd_lock_remaining(", "gocore_etcd_lock_left(", "gocore_etcd_lock_remaining was removed"),
        ("int32_t once;", "int32_t single;", "gocore_etcd_lock_options.once was removed"),
        ("GOCORE_ETCD_LOG_WARN 2", "GOCORE_ETCD_LOG_WARNING 2", "GOCORE_ETCD_LOG_WARN was removed"),
        ("gocore_etcd_lock_acquire(", "gocore_etcd_lock_take(", "lock.c does not compile"),
    ],
)
def test_a_break_in_c_is_found(old: Tree, new: Tree, before: str, after: str, expected: str) -> None:
    edit(new, HEADER, before, after)
    assert_reported(c.breaks(old, new), expected)


def test_a_missing_library_is_named_and_is_no_break(
    old: Tree, new: Tree, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    (old.root / "examples/c/loop.c").write_text("#include <uv.h>\n")
    for variable in ("PKG_CONFIG_LIBDIR", "PKG_CONFIG_PATH"):
        monkeypatch.setenv(variable, str(old.output))
    monkeypatch.setenv("CI", "false")
    assert list(c.breaks(old, new)) == []
    assert "not compiled: loop.c needs libuv" in capsys.readouterr().out
    monkeypatch.setenv("CI", "true")
    with pytest.raises(NotCheckedError, match="apt install libuv1-dev"):
        list(c.breaks(old, new))


def test_breaks_in_cpp_are_found(old: Tree, new: Tree) -> None:
    edit(new, "include/gocore_etcd/lock.hpp", "int64_t limit = 0;", "int32_t limit = 0; int64_t a, b;")
    edit(new, "include/gocore_etcd/lock.hpp", "using SharedLockOptions = LockOptions;", "")
    edit(new, "include/gocore_etcd/lock.hpp", " token() const", " fencing_token() const")
    edit(new, "include/gocore_etcd/txn_lock_guard.hpp", "lock.token()", "lock.fencing_token()")
    edit(new, "include/gocore_etcd/election.hpp", "struct ElectionOptions {", "struct ElectionOptions { Duration a;")
    assert_reported(
        cpp.breaks(old, new),
        "LockOptions::limit was long",
        "SharedLockOptions was removed",
        "ElectionOptions had the fields ttl",
        "lock.cpp does not compile",
    )


def test_a_cpp_struct_may_grow_in_the_namespace_of_another_version(old: Tree, new: Tree) -> None:
    for tree, version in ((old, "v0_15"), (new, "v0_16")):
        begin = "BEGIN namespace gocore::etcd {"
        edit(tree, "include/gocore_etcd/macros.hpp", f"{begin}\n", f"{begin} inline namespace {version} {{\n")
        edit(tree, "include/gocore_etcd/macros.hpp", "END }\n", "END } }\n")
    edit(new, "include/gocore_etcd/lock.hpp", "int64_t limit = 0;", "int64_t limit = 0; int64_t more = 0;")
    assert list(cpp.breaks(old, new)) == []


def write_crates(tree: Tree, *, library: str = "", usage: str = "") -> None:
    (tree.root / "Cargo.toml").write_text('[workspace]\nmembers = ["core", "cli"]\nresolver = "3"')
    for name, target, code in (
        ("core", "[lib]", library),
        ("cli", '[[bin]]\nname = "gocore-etcd"', f'fn main() {{ print!("{usage}") }}'),
    ):
        (tree.root / name).mkdir()
        package = f'[package]\nname = "gocore-etcd-{name}"\nversion = "0.0.1"\nedition = "2024"'
        (tree.root / name / "Cargo.toml").write_text(f'{package}\n{target}\npath = "code.rs"')
        (tree.root / name / "code.rs").write_text(code)
    run("cargo", "generate-lockfile", cwd=tree.root)


@pytest.mark.usefixtures("build_lock")
def test_breaks_in_rust_are_found_except_in_hidden_modules(old: Tree, new: Tree) -> None:
    library = """
        mod private { pub struct Options { pub ttl: Option<u32>, } }
        pub use private::Options;
        pub enum Event { Put(u32) }
        pub fn lock() {}
        #[doc(hidden)] pub mod bridge { pub fn lock() {} pub struct Call(pub u32); }
    """
    write_crates(old, library=library)
    write_crates(new, library=library.replace("u32", "u64").replace("lock", "take").replace(">,", ">, pub added: u8"))
    expected = [
        "function_missing: function gocore_etcd_core::lock",
        "constructible_struct_adds_field: field Options.added",
        "crate::Options::ttl was core::Option<u32>, and is core::Option<u64>",
        "crate::Event::Put::0 was u32, and is u64",
    ]
    found = list(rust.breaks(old, new))
    assert_reported(found, *expected)
    assert len(found) == len(expected), found


@pytest.mark.usefixtures("build_lock")
def test_removed_flags_are_found(old: Tree, new: Tree) -> None:
    write_crates(old, usage="  -v, --verbose\n      --shared\n      --wait\n      --as <F>  [possible values: a, b]\n")
    write_crates(new, usage="      --verbose\n      --wait [<TIME>]\n      --as <F>  [possible values: a]\n")
    assert set(cli.breaks(old, new)) == {f"`gocore-etcd {use}` was removed" for use in ("-v", "--shared", "--as b")}
