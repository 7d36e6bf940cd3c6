"""How a blocking call waits: first in native code, then on a Python lock. Either way it gets its answer once.

The change from the first to the second is the "hand-over". After it, the dispatcher thread delivers the answer.
``post`` does the hand-over: it gives the dispatcher an operation and the waiter for its answer.
"""

import dis
import queue
import sys
import threading
import time
import types

import pytest

import gocore_etcd
from gocore_etcd import _native
from gocore_etcd._internal.held import lock_like, releasable
from gocore_etcd._internal.lock import calls as lock
from gocore_etcd._internal.waiting import call as _call
from gocore_etcd._internal.waiting import dispatch
from support.helpers import RUN_SLOW_TESTS, interrupt_points

WAIT_TIMEOUT = 60
"""How long something immediate may take while the machine is busy with other tests, in seconds."""
TRACED_FILES = {
    each.__file__ for each in (_call, dispatch, gocore_etcd.client, gocore_etcd.lock, lock, lock_like, releasable)
}
TTL = 30 * 10**9
"""In nanoseconds."""
HANDOVERS = 1000 if RUN_SLOW_TESTS else 200
"""How many calls stop waiting in native code at about the time of their answer."""


def _has_interrupted_a_return_of_the_result(interrupt):
    """Only tracing can raise between these last returns. Python runs no signal handler there."""
    trace = interrupt.__traceback__
    while trace.tb_next.tb_next is not None:  # the last frame is the tracing function's
        trace = trace.tb_next
    code = trace.tb_frame.f_code
    return code.co_name in {"run_sync", "lock"} and code.co_code[trace.tb_lasti] == dis.opmap["RETURN_VALUE"]


@pytest.mark.parametrize("native_wait_ns", [_call.NATIVE_WAIT_NS, 0])
def test_an_interrupt_between_any_two_bytecodes_leaves_no_lock(  # noqa: PLR0917
    client, lock_queue, until, monkeypatch, native_wait_ns, call_with_interrupt
):
    monkeypatch.setattr(_call, "NATIVE_WAIT_NS", native_wait_ns)
    for step in interrupt_points():
        # The lock must be released although `interrupt` refers to the traceback, and so to the operation in flight.
        lock, interrupt = call_with_interrupt(
            lambda: client.lock("k", ttl=600), step, lambda code: code.co_filename in TRACED_FILES
        )
        if lock is not None:
            lock.unlock()
            break
        if _has_interrupted_a_return_of_the_result(interrupt):
            break
        with monkeypatch.context() as long_native_wait:
            long_native_wait.setattr(_call, "NATIVE_WAIT_NS", 10**10)
            until(lambda: lock_queue("k") == [])
        del interrupt
    assert step > 60, "it was interrupted in the middle"


def test_a_request_is_answered_without_the_dispatcher(client, monkeypatch):
    # A request times out after 8 s. If this thread were not woken, it would only see the answer after these 60 s.
    monkeypatch.setattr(_call, "NATIVE_WAIT_NS", 60 * 10**9)
    monkeypatch.setattr(_call, "LockWaiter", None)
    began = time.monotonic()
    assert client.kv.get("/none") is None
    assert time.monotonic() - began < 30, "the library's thread wakes this one"


def test_no_answer_is_lost_while_a_wait_is_handed_over(client, monkeypatch):
    seen, handed_over, post = [], [], dispatch.ProcessState.post
    waiting = dict(dispatch._state.waiting)
    key = client.key("k")
    client.kv.put(key, b"v")

    def get():
        began = time.monotonic_ns()
        seen.append(client.kv.get(key).value)
        return time.monotonic_ns() - began

    def recording_post(state, operation, waiter):
        handed_over.append(waiter)
        post(state, operation, waiter)

    def call():
        # Twice the median time of an answer. So some hand-overs happen before the answer, some at the same moment, some
        # after.
        longest = 2 * sorted(get() for _ in range(51))[25]
        monkeypatch.setattr(dispatch.ProcessState, "post", recording_post)
        for number in range(HANDOVERS):
            monkeypatch.setattr(_call, "NATIVE_WAIT_NS", longest * number // HANDOVERS)
            get()

    # On a thread, because a lost answer would block forever.
    thread = threading.Thread(target=call, daemon=True)
    thread.start()
    thread.join(2 * WAIT_TIMEOUT)
    assert seen == [b"v"] * (51 + HANDOVERS)
    assert dispatch._state.waiting == waiting
    assert 0 < len(handed_over) < HANDOVERS, "some were handed over, and others were not"


def test_calls_and_handlers_work_while_another_thread_imports_asyncio(client, monkeypatch):
    monkeypatch.setitem(sys.modules, "asyncio.events", types.ModuleType("asyncio.events"))
    received = queue.SimpleQueue()
    with client.observe("k", received.put):
        assert received.get(timeout=WAIT_TIMEOUT) is None
        with client.campaign("k", "me"):
            assert received.get(timeout=WAIT_TIMEOUT).identity == "me"


EXCLUSIVE = {"shared": False, "limit": None}
"""The options of an ordinary lock."""


def start_operation(start):
    """Start an operation as a blocking call does, but without waiting. Repeat if the answer arrives at once."""
    while dispatch.state_for_blocking_call("test").queue.wait(operation := start(), 0) is not None:
        pass
    return operation


def test_an_answer_that_has_arrived_still_reaches_its_waiter(client, until, lock_queue):
    operation, waiter = (
        start_operation(lambda: _native.lock_acquire(client._handle, None, "k", TTL, **EXCLUSIVE)),
        _call.LockWaiter(),
    )
    until(lambda: len(lock_queue("k")) == 1)
    # By now, the answer to the request that has written this key has arrived.
    client.kv.get("/none")
    dispatch.process_state().post(operation, waiter)
    assert waiter._done.wait(WAIT_TIMEOUT)
    assert isinstance(waiter.answer.take(), _native.Lock)


@pytest.mark.parametrize("releases", [True, False])
def test_an_operation_that_was_not_started_runs_only_if_it_releases_something(client, until, lock_queue, releases):
    with client.lock("k", ttl=30) as lock:
        if releases:
            # As if a signal had interrupted the caller before it could wait.
            lock._native.release(None)
            until(lambda: lock_queue("k") == [])
        else:
            _native.kv_put(client._handle, None, client.key("never").encode(), b"", 0)
            client.kv.get("/none")
            assert client.kv.get(client.key("never")) is None
    assert lock_queue("k") == []


@pytest.mark.parametrize("ends", ["cancelled", "without references", "with an unknown waiter"])
def test_a_lock_without_a_waiter_is_released(client, until, lock_queue, ends):
    operation = start_operation(lambda: _native.lock_acquire(client._handle, None, "k", TTL, **EXCLUSIVE))
    until(lambda: len(lock_queue("k")) == 1)
    # By now, the answer to the request that has written this key has arrived.
    client.kv.get("/none")
    if ends == "cancelled":
        operation.cancel()
    elif ends == "with an unknown waiter":
        dispatch.process_state().queue.post(operation, 12345)
    else:
        del operation
    until(lambda: lock_queue("k") == [])


def test_a_late_answer_reaches_the_waiter(proxied):
    slow, proxy = proxied
    proxy.pause()
    timer = threading.Timer(3 * _call.NATIVE_WAIT_NS / 1e9, proxy.resume)
    timer.start()
    seen = []
    # On a thread, because a lost answer would block forever.
    thread = threading.Thread(target=lambda: seen.append(slow.kv.get("/none")), daemon=True)
    thread.start()
    thread.join(WAIT_TIMEOUT)
    timer.join()
    assert seen == [None]
