"""Programs exit quickly and without a crash, and release everything that they can in etcd.

``GOCORE_ETCD_EXITS`` is the number of programs to run. By default each scenario runs once; with ``GOCORE_ETCD_ALL``,
100 programs run.
"""

import itertools
import os
import re
import signal
import subprocess
import textwrap
import time

import pytest

from support.exit_programs import CLOSING_SCENARIOS, SCENARIO_PRELUDE, SCENARIOS, SCENARIOS_WITHOUT_STDERR
from support.helpers import without_version_warning

MAX_SECONDS = 30.0
"""How long the interpreter may take after its last non-daemon thread has ended, in seconds."""

EXITS = int(os.environ.get("GOCORE_ETCD_EXITS", 100 if "GOCORE_ETCD_ALL" in os.environ else len(SCENARIOS)))


@pytest.mark.parametrize("name", list(itertools.islice(itertools.cycle(SCENARIOS), EXITS)))
def test_programs_exit_quickly_and_without_a_crash(script, name):
    code, out, err = script.run(
        textwrap.dedent(SCENARIO_PRELUDE) + textwrap.dedent(SCENARIOS[name]), "-X", "faulthandler"
    )
    ended = time.monotonic()
    done = re.search(r"done ([\d.]+)", out)
    assert code == 0, err
    assert done is not None, err
    if name.startswith("non-daemon"):
        assert "worked" in out, err
    if name in SCENARIOS_WITHOUT_STDERR:
        assert not err
    assert ended - float(done[1]) <= MAX_SECONDS, err


def test_a_daemon_thread_that_starts_to_wait_for_the_dispatcher_at_the_end_never_returns(script):
    # `going_over` is set when the daemon thread is about to hand its call to the dispatcher, the thread that delivers
    # the results of calls.
    code, _, err = script.run(
        """
        import logging, threading, time
        import gocore_etcd
        from gocore_etcd._internal.waiting import dispatch
        logging.getLogger("gocore_etcd").addHandler(logging.NullHandler())
        client = gocore_etcd.Client(ENDPOINT, prefix=PREFIX)
        held = client.lock("k", ttl=30)
        going_over, post = threading.Event(), dispatch.ProcessState.post
        def wait_for_the_end(process, operation, waiter):
            going_over.set()
            while not dispatch.is_exiting():
                time.sleep(0.001)
            post(process, operation, waiter)
        dispatch.ProcessState.post = wait_for_the_end
        threading.Thread(target=client.lock, args=["k"], daemon=True).start()
        going_over.wait()
        """,
    )
    assert (code, err) == (0, "")


@pytest.mark.parametrize("flags", [["-W", "error"], ["-X", "dev"]])
def test_exit_releases_what_is_held_and_warns_of_unclosed_clients(script, other_client, flags):
    code, _, err = script.run(
        """
        import gocore_etcd
        from gocore_etcd._internal.client import lifetime
        lifetime.EXIT_TIMEOUT = 30
        client = gocore_etcd.Client(ENDPOINT, prefix=PREFIX)
        lock = client.lock("k", ttl=60)
        client.register(gocore_etcd.Descriptor("billing", "1", "here"), ttl=60)
        """,
        *flags,
    )
    assert code == 0
    assert re.search(r"unclosed <gocore_etcd\.Client .* open>", err)
    assert other_client.discover("billing") == []
    lock = other_client.try_lock("k")
    assert lock is not None, "it was free when the program had ended"
    lock.unlock()


def test_atexit_functions_can_make_calls_until_the_clients_are_closed(script):
    code, out, err = script.run(
        """
        import atexit
        client = None
        def late():
            try:
                client.kv.get("/none")
            except gocore_etcd.ClosedError as error:
                print("late", type(error).__name__)
            try:
                gocore_etcd.Client(ENDPOINT)
            except gocore_etcd.ClosedError as error:
                print("new", type(error).__name__)
        # Registered before the package's own, so it runs after it.
        atexit.register(late)
        import gocore_etcd
        client = gocore_etcd.Client(ENDPOINT, prefix=PREFIX)
        atexit.register(lambda: print("early", client.kv.get("/none")))
        """,
    )
    assert (code, out.split()) == (0, ["early", "None", "late", "ClosedError", "new", "ClosedError"]), err


@pytest.mark.parametrize("scenario", CLOSING_SCENARIOS)
def test_exit_waits_for_clients_that_are_being_closed(script, proxied, other_client, scenario):
    _, proxy = proxied
    head = f"""
        import atexit, os, threading, time
        from gocore_etcd import Client
        from gocore_etcd._internal.client import lifetime
        PROXY, lifetime.EXIT_TIMEOUT = {proxy.endpoint!r}, 30
        def hold():
            print("held", flush=True)
            sys.stdin.readline()
        atexit.register(print, "ending", flush=True)
    """
    with script.start(textwrap.dedent(head) + textwrap.dedent(CLOSING_SCENARIOS[scenario])) as process:
        assert process.stdout.readline() == "held\n"
        proxy.pause()
        print(file=process.stdin, flush=True)
        while process.stdout.readline() != "ending\n":
            assert process.poll() is None
        with pytest.raises(subprocess.TimeoutExpired):
            process.wait(0.3)
        proxy.resume()
        assert (process.wait(60), without_version_warning(process.stderr.read())) == (0, "")
    lock = other_client.try_lock("k")
    assert lock is not None, "it was free when the program had ended"
    lock.unlock()


PRINT_THREADS_AT_EXIT = """
import atexit
# Registered before the package's own, so it runs after it.
atexit.register(lambda: print("alive", [thread.name for thread in threads if thread.is_alive()]))
from gocore_etcd import Client
from gocore_etcd._internal.client import lifetime
from gocore_etcd._internal.waiting import dispatch
client = Client(ENDPOINT, prefix=PREFIX)
threads = lifetime._clients.dispatcher_thread, lifetime._clients.log._thread
"""

RAISE_CTRL_C_AT_EXIT = """
class Interrupted:
    def __init__(self, queue):
        self._queue = queue
    def __getattr__(self, name):
        return getattr(self._queue, name)
    def abandon_waiters(self):
        self._queue.abandon_waiters()
        raise KeyboardInterrupt
dispatch._state.queue = Interrupted(dispatch._state.queue)
"""


@pytest.mark.parametrize(
    ("source", "flags", "message"),
    [(RAISE_CTRL_C_AT_EXIT, [], "KeyboardInterrupt"), ("", ["-W", "error"], "unclosed")],
)
def test_a_second_ctrl_c_or_a_warning_at_exit_leaves_no_thread_behind(script, source, flags, message):
    code, out, err = script.run(PRINT_THREADS_AT_EXIT + source, *flags)
    assert (code, out) == (0, "alive []\n")
    assert message in err


def test_ctrl_c_at_exit_leaves_no_thread_behind(script, proxied):
    _, proxy = proxied
    source = f"""
lifetime.EXIT_TIMEOUT = 30
held_up = Client({proxy.endpoint!r}, prefix=PREFIX)
lock = held_up.lock("k", ttl=60)
print("held", flush=True)
sys.stdin.readline()
atexit.register(print, "ending", flush=True)
"""
    with script.start(PRINT_THREADS_AT_EXIT + source) as process:
        assert process.stdout.readline() == "held\n"
        proxy.pause()
        print(file=process.stdin, flush=True)
        assert process.stdout.readline() == "ending\n"
        with pytest.raises(subprocess.TimeoutExpired):
            process.wait(0.5)
        process.send_signal(signal.SIGINT)
        out, err = process.communicate(timeout=60)
        assert (process.returncode, out) == (0, "alive []\n")
        assert "KeyboardInterrupt" in err
