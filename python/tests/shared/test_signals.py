"""Ctrl-C while a blocking call waits in the main thread."""

import contextlib
import os
import signal
import sys
import threading
import time
from types import SimpleNamespace

import pytest

from gocore_etcd import EtcdError, MalformedError
from gocore_etcd._internal.client import kept_owners
from gocore_etcd._internal.process import threads
from gocore_etcd._internal.waiting import call
from support.helpers import RUN_SLOW_TESTS

INTERRUPT_ROUNDS = 30 if RUN_SLOW_TESTS else 12
MAX_CTRL_C_LATENCY = 10.0
"""How soon Ctrl-C must be noticed, in seconds. The machine may be busy."""


def _sigint_timer(delay, signal_times):
    """Create a timer that sends SIGINT to this process from another thread."""
    started = threading.Lock()
    started.acquire()

    def send():
        started.acquire()
        time.sleep(delay)
        signal_times.append(time.monotonic())
        os.kill(os.getpid(), signal.SIGINT)

    # The thread starts now: a signal during `Thread.start` can make it hang.
    thread = threading.Thread(target=send, daemon=True)
    thread.start()
    return SimpleNamespace(start=started.release, join=thread.join)


BLOCKING_CALLS = {
    "lock": lambda client: client.lock("k", ttl=30),
    "watch": lambda client: list(client.kv.watch("/k")),
    "campaign": lambda client: client.campaign("k", "me", ttl=30),
    "work": lambda client: client.run_as_leader("k", "me", ttl=30)(lambda _: pytest.fail("it does not lead"))(),
}


@pytest.mark.parametrize("wait", BLOCKING_CALLS.values(), ids=BLOCKING_CALLS)
def test_a_wait_notices_ctrl_c_and_leaves_nothing_in_etcd(  # noqa: PLR0917
    client, other_client, lock_queue, election_queue, until, wait
):
    latencies = []
    with other_client.lock("k", ttl=30), other_client.campaign("k", "other", ttl=30):
        for delay in (0.01, 0.1, 0.1):
            signal_times = []
            timer = _sigint_timer(delay, signal_times)
            with pytest.raises(KeyboardInterrupt) as caught:
                timer.start()
                wait(client)
            latencies.append(time.monotonic() - signal_times[0])
            timer.join()
            # This must happen although `caught` refers to the traceback, and so to the frame that waited.
            until(lambda: len(lock_queue("k")) == len(election_queue("k")) == 1)
            del caught
    assert max(latencies) < MAX_CTRL_C_LATENCY
    assert client.kv.get("/none") is None


def test_ctrl_c_ends_the_leader_s_work_and_resigns(client, election_queue):
    timer = _sigint_timer(0.1, [])

    @client.run_as_leader("k", "me", ttl=30)
    def work(leadership):
        timer.start()
        leadership.wait_lost()

    with pytest.raises(KeyboardInterrupt):
        work()
    timer.join()
    assert election_queue("k") == []


def test_ctrl_c_ends_the_wait_for_a_close_and_another_call_waits_for_it(proxied, other_client):
    client, proxy = proxied
    kept = client.lock("kept", ttl=60)
    proxy.pause()
    timer = _sigint_timer(0.1, [])
    with pytest.raises(KeyboardInterrupt):
        timer.start()
        client.close()
    timer.join()
    proxy.resume()
    client.close()
    assert not kept.is_held()
    free = other_client.try_lock("kept")
    assert free is not None, "it was released"
    free.unlock()


def test_a_call_that_ctrl_c_ends_at_any_moment_holds_no_lock(client, other_client):
    for moment in range(INTERRUPT_ROUNDS):
        timer, held = _sigint_timer(moment * 0.012 / INTERRUPT_ROUNDS, []), []
        with contextlib.suppress(KeyboardInterrupt):
            timer.start()
            held += [client.lock("k", ttl=30)]  # no call, after which the signal could come
            held[0].unlock()
            time.sleep(30)  # until the signal comes
        timer.join()
        for lock in held:
            lock.unlock()
    other_client.lock("k", timeout=60).unlock()


def test_ctrl_c_while_the_client_begins_to_keep_a_lock_releases_it(client, other_client, monkeypatch):
    def interrupted(*_):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(kept_owners._Entry, "__init__", interrupted)
        with pytest.raises(KeyboardInterrupt) as caught:
            client.lock("k", ttl=600)
    other_client.lock("k", timeout=60).unlock()
    assert caught.tb, "the frames are still there"


def test_ctrl_c_while_free_threaded_python_starts_a_thread_leaks_no_lease(client, until):
    never_started = []

    def interrupted_start(target, _name):
        never_started.append(target)
        raise KeyboardInterrupt

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(threads, "IS_FREE_THREADED", True)
        patch.setattr(threads, "start", interrupted_start)
        with pytest.raises(KeyboardInterrupt):
            client.lease(2)
    until(lambda: not client.status()["leases"])


def test_ctrl_c_just_after_a_long_wait_was_answered_leaks_no_lock(client, other_client, until):
    held = other_client.lock("k")

    def interrupted_wait(waiter):
        patch.undo()
        held.unlock()
        waiter.wait()
        # The references are the waiter's and the argument.
        until(lambda: sys.getrefcount(waiter.answer) == 2, "the dispatcher has dropped the answer")
        raise KeyboardInterrupt

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(call.LockWaiter, "wait", interrupted_wait)
        with pytest.raises(KeyboardInterrupt):
            client.lock("k")
    # A single wait, because the answers to repeated reads could wake the dispatcher.
    other_client.lock("k", timeout=20).unlock()


def test_a_signal_handler_can_make_calls(client):
    seen = []

    def handler(_signal, _frame):
        seen.append(client.kv.get("/none"))

    before = signal.signal(signal.SIGALRM, handler)
    try:
        signal.setitimer(signal.ITIMER_REAL, 0.05)
        lock = client.lock("k", ttl=10)
        assert not lock.wait_lost(timeout=0.3)
        lock.unlock()
    finally:
        signal.signal(signal.SIGALRM, before)
    assert seen == [None]


@pytest.mark.parametrize("at", ["as it is made", "as it is copied"])
def test_ctrl_c_while_an_error_is_raised_does_not_replace_it(client, monkeypatch, at):
    client.kv.put(client.key("elections", "k", "foreign"), b"\xff")
    signals = [signal.SIGINT] if at == "as it is made" else [signal.SIGINT, None]

    def interrupted(error, *args, **kwargs):
        if signals and (number := signals.pop()):
            signal.raise_signal(number)
        EtcdError.__init__(error, *args, **kwargs)

    monkeypatch.setattr(MalformedError, "__init__", interrupted)
    with client.observe("k") as leaders:
        with pytest.raises(KeyboardInterrupt):
            leaders.next(timeout=60)
        with pytest.raises(MalformedError, match="foreign"):
            leaders.next(timeout=60)


def test_a_wait_notices_a_signal_that_another_thread_has_received(client, other_client, until):
    main = threading.main_thread().ident

    def interrupt_this_thread():
        until(lambda: sys._current_frames()[main].f_code is threads.OneShotEvent.wait.__code__, "the wait")
        signal.pthread_kill(threading.get_ident(), signal.SIGINT)

    with other_client.lock("k"):
        sender = threading.Thread(target=interrupt_this_thread)
        with pytest.raises(KeyboardInterrupt):
            sender.start()
            started = time.monotonic()
            client.lock("k", timeout=3 * MAX_CTRL_C_LATENCY)
        assert time.monotonic() - started < 3 * MAX_CTRL_C_LATENCY, "it was noticed only at the timeout"
        sender.join()
