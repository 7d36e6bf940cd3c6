"""``gocore_etcd.etcd3`` beside python-etcd3 from PyPI, which runs in an environment of its own."""

import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest

from gocore_etcd import etcd3
from gocore_etcd.testing import Etcd
from support.helpers import watcher_count

ORIGINAL = os.environ.get("GOCORE_ETCD_ORIGINAL_ETCD3")
pytestmark = pytest.mark.skipif(not ORIGINAL, reason="GOCORE_ETCD_ORIGINAL_ETCD3 names no Python with python-etcd3")

LOCK_AGENT = """
import sys, etcd3
assert "gocore_etcd" not in sys.modules
lock = etcd3.client(*sys.argv[1].split(":")).lock("shared", ttl=600)
for line in sys.stdin:
    print(eval(line), flush=True)
"""


def commands(program):
    """Return the commands that run a program with the original and with ours."""
    # The native module of the next import may belong to another interpreter, whose packages are on the path.
    pytest.importorskip("grpc", exc_type=ImportError)
    source = Path(__file__).with_name(program).read_text()
    alias = (Path(__file__).parents[2] / "etcd3_alias.py").read_text()
    return [ORIGINAL, "-c", source], [sys.executable, "-c", alias + source]


def test_calls_return_and_raise_what_those_of_the_original_do(monkeypatch):
    # gRPC does not apply `no_proxy` to a list of addresses.
    for variable in ("grpc_proxy", "https_proxy", "http_proxy"):
        monkeypatch.delenv(variable, raising=False)

    def run(command):
        with Etcd() as etcd:
            done = subprocess.run([*command, etcd.endpoint.split(":")[1]], capture_output=True, text=True, timeout=200)
        assert done.returncode == 0, done.stderr
        return done.stdout.splitlines()

    expected, ours = map(run, commands("tour.py"))
    assert len(expected) > 150
    assert ours == expected


@pytest.mark.parametrize("fault", ["stop", "freeze"])
def test_without_etcd_calls_raise_what_those_of_the_original_do(fault):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with Etcd() as etcd, ExitStack() as stack:
        port, programs = etcd.endpoint.split(":")[1], []
        for command in commands("outage.py"):
            programs.append(stack.enter_context(subprocess.Popen([*command, port], **pipes)))
            stack.callback(programs[-1].kill)
        for program in programs:
            assert program.stdout.readline() == "\n"
        getattr(etcd, fault)()
        for program in programs:
            print(file=program.stdin, flush=True)
        expected, ours = (json.loads(program.stdout.readline()) for program in programs)
    # For these two, the original raises the errors of gRPC, and ours classes that are both.
    for name in ("login", "members"):
        assert {*expected.pop(name), "Etcd3Exception"} < set(ours.pop(name))
    assert ours == expected


@pytest.fixture
def endpoint():
    """A new etcd, which has no watches of other tests."""
    with Etcd() as etcd:
        yield etcd.endpoint


def test_our_lock_and_that_of_the_original_exclude_and_wake_each_other(endpoint, until):
    pipe = subprocess.PIPE
    with (
        ThreadPoolExecutor() as pool,
        subprocess.Popen([ORIGINAL, "-c", LOCK_AGENT, endpoint], stdin=pipe, stdout=pipe, text=True) as agent,
        etcd3.client(*endpoint.split(":")) as etcd,
    ):

        def original(call):
            print(f"lock.{call}", file=agent.stdin, flush=True)
            return agent.stdout.readline().strip()

        def start_waiting(*call):
            until(lambda: watcher_count(endpoint) == 0, "the end of earlier watches")
            waiting = pool.submit(*call)
            until(lambda: watcher_count(endpoint) == 1, "the waiter's watch")
            assert not waiting.done()
            return waiting

        ours = etcd.lock("shared", ttl=600)
        with ours:
            assert (original("acquire(0)"), original("release()"), ours.is_acquired()) == ("False", "False", True)
            waiting = start_waiting(original, "acquire(100)")
        assert waiting.result(60) == "True"

        assert (ours.acquire(0), ours.release(), original("is_acquired()")) == (False, False, "True")
        waiting = start_waiting(ours.acquire, 100)
        assert original("release()") == "True"
        assert waiting.result(60) is True
        assert original("acquire(0)") == "False"
