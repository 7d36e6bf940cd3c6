"""The library's threads and calls leave the signals of the process to the main thread, which alone handles them."""

import os
import select
import signal
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from support.helpers import RUN_SLOW_TESTS

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="looks into /proc")

SLEEPING = """
import os, signal, threading, time
from gocore_etcd import Client, Descriptor

client = Client(ENDPOINT, prefix=PREFIX)
{code}
signal.signal(signal.SIGTERM, lambda *_: os.write(1, b"."))
os.write(1, b".")
time.sleep(1000)
"""

CALLS_IN_A_LOOP = """
def work():
    while True:
        client.kv.get("/none")

worker = threading.Thread(target=work, daemon=True)
worker.start()
"""


class Sleeper:
    """A program whose main thread sleeps, and prints a dot for each SIGTERM."""

    def __init__(self, process, until):
        self.process, self._until = process, until

    def expect_dot(self):
        assert select.select([self.process.stdout], [], [], 60)[0], "the handler has not run"
        assert os.read(self.process.stdout.fileno(), 1) == b"."
        # Python itself overlooks a signal that comes just before it sleeps.
        waits_in = Path(f"/proc/{self.process.pid}/wchan")
        self._until(lambda: "nanosleep" in waits_in.read_text(), "the sleep")


@pytest.fixture
def sleeping(script, until):
    @contextmanager
    def sleeping(code):
        with script.start(SLEEPING.format(code=code), process_group=0) as process:
            try:
                sleeper = Sleeper(process, until)
                sleeper.expect_dot()
                yield sleeper
            finally:
                process.kill()

    return sleeping


def test_a_sleeping_program_gets_sigterm_although_another_thread_makes_calls(sleeping):
    with sleeping(CALLS_IN_A_LOOP) as sleeper:
        for _ in range(3000 if RUN_SLOW_TESTS else 300):
            sleeper.process.terminate()
            sleeper.expect_dot()


def test_a_call_on_another_thread_never_changes_its_signal_mask(script):
    # Each unblocking could take a signal. Unlike the test above, this one fails on a busy machine too.
    code, out, err = script.run(
        """
import re, threading, time
from pathlib import Path
from gocore_etcd import Client

client = Client(ENDPOINT, prefix=PREFIX)
mask = lambda thread: re.search("SigBlk.*", Path(f"/proc/self/task/{thread.native_id}/status").read_text())[0]
has_begun, is_done, seen = threading.Event(), threading.Event(), set()

def work():
    while not is_done.is_set():
        client.kv.get("/none")
        has_begun.set()

worker = threading.Thread(target=work)
worker.start()
has_begun.wait()
for _ in range(1000):
    seen.add(mask(worker))
    time.sleep(0.0001)
is_done.set()
worker.join()
print(seen == {mask(threading.main_thread())})
"""
    )
    assert (code, out) == (0, "True\n"), err


def test_a_suspended_program_gets_sigterm_when_it_continues(sleeping):
    with sleeping("lock = client.lock('a', ttl=300)") as sleeper:
        for _ in range(20):
            sleeper.process.send_signal(signal.SIGSTOP)
            os.waitpid(sleeper.process.pid, os.WUNTRACED)
            sleeper.process.terminate()
            sleeper.process.send_signal(signal.SIGCONT)
            sleeper.expect_dot()


def test_handlers_and_their_processes_have_the_signal_mask_of_the_program(script):
    code, out, err = script.run(
        """
        import logging, queue, signal, subprocess, threading
        from gocore_etcd import Client, Descriptor

        def mask_of_child():
            return subprocess.check_output(["grep", "SigBlk", "/proc/self/status"])

        def probe(name):
            return lambda *_: results.put((name, mask_of_child())) or True

        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR2])
        results, seen, handler = queue.Queue(), {}, logging.Handler()
        handler.emit = lambda _: threading.current_thread().name == "gocore-etcd-log" and probe("log")()
        logging.getLogger("gocore_etcd").addHandler(handler)
        with Client(ENDPOINT, prefix=PREFIX) as client:
            together = threading.Barrier(3)  # so that the dispatcher must start threads
            for number in range(3):
                client.kv.watch(client.key("k"), lambda _, name=number: (together.wait(), probe(name)()))
            # The address causes a warning.
            instance = client.register(Descriptor("shop", "shop-1", "0.0.0.0:80"), check=probe("check"))
            lock = client.lock("report")
            lock.on_lost(probe("lost"))
            client.kv.delete(client.below("locks"))
            while len(seen) < 6:
                seen.update([results.get()])
        print([name for name, mask in seen.items() if mask != mask_of_child()])
        """
    )
    assert (code, out) == (0, "[]\n"), err


def test_a_new_handler_thread_leaves_a_pending_signal_to_the_main_thread(script):
    code, out, err = script.run(
        """
        import os, signal, threading
        from gocore_etcd._internal.process import signal_mask

        def dispatch():
            has_blocked.set()
            is_pending.wait()
            threading.Thread(target=signal_mask.with_signals(has_run.set)).start()

        has_blocked, is_pending, has_run = (threading.Event() for _ in range(3))
        signal_mask.MAX_PAUSES = 10**9
        signal.signal(signal.SIGTERM, lambda *_: None)
        threading.Thread(target=signal_mask.without_signals(dispatch)).start()
        has_blocked.wait()
        # This stands for a main thread that has not got a processor yet.
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        os.kill(os.getpid(), signal.SIGTERM)
        is_pending.set()
        has_run.wait(0.3)
        print(signal.SIGTERM in signal.sigpending())
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGTERM])
        has_run.wait()
        """
    )
    assert (code, out) == (0, "True\n"), err
