"""The fixtures for users' tests: a private etcd that can fail as one in production."""

import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from gocore_etcd import Client, CompactedError, Descriptor, EtcdError, LossReason, Range, RegistrationState, aio
from gocore_etcd.testing import Etcd
from support.helpers import doc_code_blocks, enable_auth

PYTEST_FLAGS = ["-p", "no:cacheprovider", "-p", "no:xdist", "-q"]


@pytest.fixture(autouse=True)
def inner_pytest_without_our_options(monkeypatch):
    """Keep a selection such as ``-k`` from reaching the runs of pytest that these tests start."""
    monkeypatch.delenv("PYTEST_ADDOPTS", raising=False)


@pytest.fixture
def run_pytest(tmp_path):
    """Run tests as a user does, in a folder of their own. Return the exit code and the output."""

    def run_pytest(source, *flags, **environment):
        (tmp_path / "test_it.py").write_text(source)
        command = [sys.executable, "-m", "pytest", *PYTEST_FLAGS, *flags, "test_it.py"]
        run = subprocess.run(
            command, cwd=tmp_path, env=os.environ | environment, capture_output=True, text=True, timeout=120
        )
        return run.returncode, run.stdout + run.stderr

    return run_pytest


def test_each_test_starts_without_keys_and_without_the_failures_of_the_one_before(run_pytest):
    code, output = run_pytest(
        "".join(doc_code_blocks("testing.md", "Python with pytest")[:2])
        + """
import pytest
from gocore_etcd import EtcdError, Range

@pytest.mark.parametrize("failure", ["freeze", "stop", "none"])
def test_it(etcd, etcd_client, failure):
    assert etcd_client.kv.list(Range.prefix("/")).kvs == []
    etcd_client.kv.put("/apps/a", "left")
    if failure != "none":
        getattr(etcd, failure)()
        with pytest.raises(EtcdError):
            etcd_client.kv.get("/apps/a", timeout=0.2)
"""
    )
    assert code == 0, output


def test_the_client_for_asyncio_works_in_any_loop_and_is_closed_after_its_test(run_pytest):
    code, output = run_pytest(
        """
import asyncio
import pytest
from gocore_etcd import ClosedError

left = []

def test_with_two_loops(aio_etcd_client):
    left.extend([aio_etcd_client, asyncio.run(aio_etcd_client.lock("job"))])
    asyncio.run(left[1].put("/k", "v"))

def test_the_next():
    with pytest.raises(ClosedError):
        asyncio.run(left[0].kv.get("/k"))
"""
    )
    assert code == 0, output


def test_the_registrations_of_a_failed_test_do_not_come_back(run_pytest):
    _, output = run_pytest(
        """
import asyncio
from gocore_etcd import Client, Descriptor, RegistrationState, aio

left = []

def test_that_fails(etcd):
    async def register():
        client = await aio.Client(etcd.endpoint)
        return await client.register(Descriptor("billing", "2", "h:2"))

    client = Client(etcd.endpoint)
    left.extend([client, client.register(Descriptor("billing", "1", "h:1")), asyncio.run(register())])
    etcd.stop()
    assert False

def test_the_next(etcd):
    client, *registrations = left
    assert [each.state for each in registrations] == [RegistrationState.DEREGISTERED] * 2
    assert client.discover("billing") == []
"""
    )
    assert "1 failed, 1 passed" in output, output


def test_the_history_can_be_removed_twice(etcd, etcd_client):
    old = etcd_client.kv.put("/k", "old")
    etcd_client.kv.put("/k", "new")
    etcd.compact()
    etcd.compact()
    etcd.compact(old)
    with pytest.raises(CompactedError):
        etcd_client.kv.list(Range.prefix("/k", revision=old))
    with pytest.raises(RuntimeError, match="future revision"):
        etcd.compact(old + 1000)


def test_a_lease_can_expire_right_after_the_leader_was_stopped(etcd_cluster):
    with Client(etcd_cluster.endpoint) as client:
        lock = client.lock("job")
        etcd_cluster.stop(etcd_cluster.leader())
        etcd_cluster.expire(lock)
        assert lock.wait_lost(timeout=60)


def test_reset_removes_keys_and_authentication(etcd, etcd_client):
    etcd_client.kv.put("/k", "v")
    enable_auth(etcd.endpoint, "few", "secret", "/mine/")
    etcd.reset()
    assert etcd_client.kv.list(Range.prefix("/")).kvs == []


def test_what_has_a_lease_can_expire(etcd, etcd_client, until, run_with_aio_client):
    lock, longer_name = etcd_client.lock("jobs", ttl=20), etcd_client.lock("jobs/1")
    etcd.expire(lock)
    assert lock.wait_lost(timeout=60)
    assert lock.loss_reason is LossReason.DELETED
    assert longer_name.is_held()
    with pytest.raises(LookupError, match="/go-core/locks/jobs has no lease"):
        etcd.expire(lock)

    leadership = etcd_client.campaign("scheduler", "me")
    etcd.expire(leadership)
    assert leadership.wait_lost(timeout=60)

    run = etcd_client.once("report", every=3600)
    etcd.expire(run)
    assert run.wait_lost(timeout=60)

    with etcd_client.kv.publish("/worker", "idle") as publication:
        first = publication.lease_id
        etcd.expire(publication)
        until(lambda: publication.lease_id != first and publication.state is RegistrationState.REGISTERED)

    registration = etcd_client.register(Descriptor("billing", "1", "h:1"))
    first = registration.lease_id
    etcd.expire(registration)
    until(lambda: registration.lease_id != first and registration.state is RegistrationState.REGISTERED)

    for as_argument in (int, lambda lease: lease, lambda _: "/k", lambda _: b"/k", lambda _: etcd_client.kv.get("/k")):
        lease = etcd_client.leases.grant(60)
        etcd_client.kv.put("/k", "v", lease=lease)
        etcd.expire(as_argument(lease))
        assert etcd_client.kv.get("/k") is None
    with pytest.raises(LookupError, match="there is no lease 12345"):
        etcd.expire(12345)

    async def scenario(client):
        held = await client.lock("jobs")
        assert isinstance(held, aio.Lock)
        etcd.expire(held)
        assert await held.wait_lost(timeout=60)

    run_with_aio_client(scenario)


def test_the_lock_of_another_program_expires_by_its_key(etcd, etcd_client):
    held, waiting = etcd_client.lock("jobs/cleanup", ttl=20), etcd_client.candidacy("jobs/cleanup", "me")
    below = etcd_client.lock("jobs/cleanup/part", ttl=40)
    etcd.expire(etcd_client.key("locks", "jobs/cleanup"))
    assert held.wait_lost(timeout=60)
    assert below.is_held()
    waiting.resign()


def test_a_cluster_continues_without_its_leader(etcd_cluster):
    first = etcd_cluster.leader()
    with Client(etcd_cluster.endpoint) as client:
        client.kv.put("/k", "v")
        etcd_cluster.freeze(first)
        second = etcd_cluster.leader()
        assert first != second
        assert client.kv.get("/k", timeout=60).value == b"v"
        etcd_cluster.stop(second)
        with pytest.raises(EtcdError):
            client.kv.get("/k", timeout=1)
        etcd_cluster.start(second)
        assert client.kv.get("/k", timeout=60).value == b"v"


def test_without_an_etcd_only_tests_that_use_it_fail_and_say_how_to_get_one(run_pytest):
    code, output = run_pytest(
        """
import sys

def test_that_needs_none():
    assert not {"gocore_etcd._native", "gocore_etcd.testing"} & set(sys.modules)

def test_it(etcd):
    pass
""",
        ETCD_BIN="",
        PATH="",
    )
    assert code == 1
    assert "1 passed, 1 error" in output
    assert "there is no etcd on the PATH: install one" in output
    assert "Traceback" not in output


def test_it_reports_why_an_etcd_does_not_start(tmp_path, monkeypatch):
    broken = tmp_path / "etcd"
    broken.write_text("#!/bin/sh\necho 'the disk is full' >&2; exit 1\n")
    broken.chmod(0o755)
    for program, why in {
        "/none/etcd": "/none/etcd is not an executable",
        str(broken): "exited: the disk is full",
    }.items():
        monkeypatch.setenv("ETCD_BIN", program)
        with pytest.raises(RuntimeError, match=why):
            Etcd()


def _is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):  # it has ended before the file was opened, or read
        return False


@pytest.mark.skipif(sys.platform != "linux", reason="looks into /proc")
@pytest.mark.parametrize("killed", ["tests", "supervisor"])
def test_etcd_exits_with_the_process_of_the_tests_even_if_that_is_killed(until, killed):
    # The supervisor is the process between the tests and etcd.
    # A forked child still has the pipes, and the thread that has started etcd has ended.
    program = """
import os, threading, time
from gocore_etcd.testing import Etcd

def start():
    global etcd
    etcd = Etcd()

thread = threading.Thread(target=start)
thread.start()
thread.join()
child = os.fork()
if child == 0:
    time.sleep(300)
    os._exit(0)
(member,) = etcd._members.values()
print(child, member._process.pid, member._directory, flush=True)
time.sleep(300)
"""
    with subprocess.Popen(
        [sys.executable, "-W", "ignore", "-c", program], stdout=subprocess.PIPE, text=True
    ) as process:
        child, supervisor, directory = process.stdout.readline().split()
        etcd = int(Path(f"/proc/{supervisor}/task/{supervisor}/children").read_text())
        assert _is_running(etcd)
        os.kill(process.pid if killed == "tests" else int(supervisor), signal.SIGKILL)
        until(lambda: not _is_running(etcd))
        if killed == "tests":
            until(lambda: not Path(directory).exists())
        process.kill()
        os.kill(int(child), signal.SIGKILL)
    shutil.rmtree(directory, ignore_errors=True)


def test_wrong_arguments_are_refused(etcd, etcd_client):
    with etcd_client.candidacy("k", "me") as candidacy:
        for wrong in (None, 1.5, candidacy, Descriptor("a", "1", "h:1")):
            with pytest.raises(TypeError, match=f"not {type(wrong).__name__}"):
                etcd.expire(wrong)
    with pytest.raises(ValueError, match="no member has the endpoint h:1"):
        etcd.stop("h:1")
    with pytest.raises(ValueError, match="members must be 1 or more"):
        Etcd(0)


def test_it_can_be_used_without_pytest():
    with Etcd() as etcd:
        assert etcd.endpoints == [etcd.endpoint]
        etcd.restart()
        etcd.compact()
    with pytest.raises(RuntimeError, match="etcd does not run"):
        etcd.compact()
