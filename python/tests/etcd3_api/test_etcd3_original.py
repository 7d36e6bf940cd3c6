"""``gocore_etcd.etcd3`` beside python-etcd3 from PyPI, which runs in an environment of its own."""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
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


def test_calls_return_and_raise_what_those_of_the_original_do():
    # The native module of the next import may belong to another interpreter, whose packages are on the path.
    pytest.importorskip("grpc", exc_type=ImportError)
    tour = Path(__file__).with_name("tour.py").read_text()
    alias = (Path(__file__).parents[2] / "etcd3_alias.py").read_text()

    def run(python, source):
        with Etcd() as etcd:
            command = [python, "-c", source, etcd.endpoint.split(":")[1]]
            done = subprocess.run(command, capture_output=True, text=True, timeout=200)
        assert done.returncode == 0, done.stderr
        return done.stdout.splitlines()

    expected = run(ORIGINAL, tour)
    assert len(expected) > 150
    assert run(sys.executable, alias + tour) == expected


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
