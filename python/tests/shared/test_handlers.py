"""The threads that run handlers: how many there are, and what happens when the system provides no more."""

import queue
import threading
import time
from functools import partial

import pytest

from gocore_etcd import Descriptor, Leading, RegistrationState, Snapshot, config
from gocore_etcd._internal.handlers import handlers
from gocore_etcd._internal.handlers import pool as _pool
from gocore_etcd._internal.waiting import call, dispatch
from support.helpers import interrupt_points


@pytest.fixture
def thread_shortage(monkeypatch):
    """An event. While it is set, no further thread for handlers can be started. There is none before the test
    either."""
    thread_shortage, start = threading.Event(), threading.Thread.start

    def start_unless_shortage(thread):
        if thread_shortage.is_set() and thread.name == "gocore-etcd-handler":
            raise RuntimeError("can't start new thread")
        start(thread)

    monkeypatch.setattr(threading.Thread, "start", start_unless_shortage)
    monkeypatch.setattr(_pool, "_current", _pool.Pool())
    return thread_shortage


@pytest.fixture
def busy_handler(client, thread_shortage):
    """An event that ends a handler. Until then, the handler occupies the only thread."""
    runs, ends = threading.Event(), threading.Event()

    def handler(_leader):
        runs.set()
        ends.wait(60)

    with client.observe("busy", handler):
        assert runs.wait(60)
        thread_shortage.set()
        yield ends
        ends.set()


def test_a_handler_without_a_thread_runs_when_another_has_ended(client, busy_handler, caplog, until):
    received = queue.SimpleQueue()
    with client.observe("k", received.put):
        until(lambda: "can't start new thread" in caplog.text, "the error")
        assert [record.levelname for record in caplog.records if record.name == "gocore_etcd"] == ["ERROR"]
        assert received.empty()
        busy_handler.set()
        assert received.get(timeout=60) is None
        with client.campaign("k", "me") as leadership:
            assert received.get(timeout=60).token == leadership.token


def test_a_handler_without_a_thread_gets_one_when_the_next_handler_does(
    client, thread_shortage, busy_handler, caplog, until
):
    late, later = queue.SimpleQueue(), queue.SimpleQueue()
    with client.observe("k", late.put):
        until(lambda: "can't start new thread" in caplog.text, "the error")
        thread_shortage.clear()
        with client.observe("l", later.put):
            assert late.get(timeout=60) is later.get(timeout=60) is None
    assert not busy_handler.is_set()


def test_a_slow_handler_delays_no_other_after_threads_were_scarce(client, thread_shortage, busy_handler, caplog, until):
    with client.observe("k", lambda _leader: busy_handler.wait(60)):
        until(lambda: "can't start new thread" in caplog.text, "the error")
        thread_shortage.clear()
        received = queue.SimpleQueue()
        with client.observe("l", received.put):
            assert received.get(timeout=60) is None


@pytest.mark.parametrize("is_loss", [False, True])
def test_a_handler_gets_its_thread_when_the_shortage_ends(
    client, thread_shortage, busy_handler, caplog, until, *, delete_owner_key, is_loss
):
    lock, has_run = client.lock("k"), threading.Event()
    with (lock.on_lost if is_loss else partial(client.observe, "k"))(lambda *_: has_run.set()):
        delete_owner_key(lock)
        until(lambda: "can't start new thread" in caplog.text, "the error")
        thread_shortage.clear()
        assert has_run.wait(30)
        until(lambda: dispatch.process_state().retry is None, "the end of the attempts")
    assert not busy_handler.is_set()


def test_a_subscription_is_refused_if_no_thread_can_be_started(client, thread_shortage):
    received = queue.SimpleQueue()
    thread_shortage.set()
    with pytest.raises(RuntimeError, match="can't start new thread"):
        client.observe("k", received.put)
    thread_shortage.clear()
    with client.observe("k", received.put):
        assert received.get(timeout=60) is None


async def async_handler(*_):
    """Run in an event loop."""


@pytest.mark.parametrize(("handler", "why"), [(5, "callable, not int"), (async_handler, "a plain function")])
def test_a_handler_that_cannot_run_is_refused(client, handler, why):
    settings = config.Manager("app", {})
    with client.lock("k") as lock, client.lease(10) as lease:
        for subscribe in (
            lock.on_lost,
            lease.on_lost,
            partial(client.kv.watch, "/k"),
            partial(client.observe, "k"),
            settings.on_change,
            settings.on_error,
        ):
            with pytest.raises(TypeError, match=f"handler must be {why}"):
                subscribe(handler)


def test_an_interrupted_start_leaves_no_subscription(client, call_with_interrupt, until):
    startup_code = (handlers.Subscription.begin, handlers.Subscription._wait, handlers.THREAD_RUNNER.start)
    startup_code = {each.__code__ for each in startup_code}
    received, interrupts, waiters_before = [[]], [], set(dispatch._state.waiting)
    for step in interrupt_points():
        subscription, interrupt = call_with_interrupt(
            lambda: client.observe("k", received[-1].append), step, lambda code: code in startup_code
        )
        if subscription is not None:
            break
        received.append([])
        # The interrupt keeps its traceback, which refers to the unfinished subscription.
        interrupts.append(interrupt)
    assert step > 20, "it was interrupted in the middle"
    counts = [len(each) for each in received]
    with subscription, client.campaign("k", "me") as leadership:
        while not received[-1] or getattr(received[-1][-1], "token", 0) != leadership.token:
            time.sleep(0.001)
        # Any other handler would also be called within this time.
        time.sleep(0.1)
    # Not checked for the last bytecodes, which return the subscription to the caller: no signal handler can run there.
    assert [len(each) for each in received[:-4]] == counts[:-4]
    until(lambda: len(set(dispatch._state.waiting) - waiters_before) <= 3, "the end of all others that wait")


def test_an_event_that_follows_soon_reaches_a_handler_without_the_dispatcher(client, monkeypatch, until):
    pool, received, posted, post = _pool.Pool(), queue.SimpleQueue(), [], dispatch.ProcessState.post

    def record_post(state, operation, waiter):
        # The dispatcher, the thread that passes results from Rust to their waiters, also serves slow requests.
        if not isinstance(waiter, call.LockWaiter):
            posted.append(waiter)
        post(state, operation, waiter)

    monkeypatch.setattr(_pool, "_current", pool)
    monkeypatch.setattr(_pool, "NEXT_EVENT_WAIT_NS", 3600 * 10**9)
    monkeypatch.setattr(dispatch.ProcessState, "post", record_post)
    with client.kv.watch(client.key("k"), received.put):
        assert isinstance(received.get(timeout=60), Snapshot)
        for _ in range(3):
            revision = client.kv.put(client.key("k"), b"")
            while getattr(received.get(timeout=60), "revision", 0) < revision:
                pass
        assert len(posted) == 1, "only for the first"
    until(lambda: pool._waiting_threads == 0, "the end of the wait, when the subscription ends")


def test_at_most_four_threads_wait_for_events_that_follow_soon(client, monkeypatch, until):
    pool = _pool.Pool()
    monkeypatch.setattr(_pool, "_current", pool)
    monkeypatch.setattr(_pool, "NEXT_EVENT_WAIT_NS", 3600 * 10**9)
    received = [queue.SimpleQueue() for _ in range(6)]
    subscriptions = [client.kv.watch(client.key("k"), each.put) for each in received]
    until(lambda: pool._waiting_threads == 4 and pool._idle >= 1, "the return of the other threads")
    revision = client.kv.put(client.key("k"), b"")
    for each in received:
        while getattr(each.get(timeout=60), "revision", 0) < revision:
            pass
    for each in subscriptions:
        each.cancel()
    until(lambda: pool._waiting_threads == 0, "the end of the waits")


@pytest.fixture
def full_pool(monkeypatch):
    """A pool that does not grow. Its threads are blocked until the end of the test, and further jobs are queued."""
    monkeypatch.setattr(_pool, "STALL_TIMEOUT", 3600)
    monkeypatch.setattr(_pool, "_current", pool := _pool.Pool())
    end = threading.Event()
    for _ in range(1000):
        pool.submit(end.wait)
    yield pool
    end.set()


def test_a_burst_of_handlers_starts_a_few_dozen_threads(full_pool):
    assert full_pool._threads == _pool.MAX_EAGER_THREADS


def test_a_loss_is_reported_while_other_handlers_are_queued(client, full_pool, delete_owner_key):
    lost, states = threading.Event(), queue.SimpleQueue()
    lock = client.lock("k")
    lock.on_lost(lost.set)
    delete_owner_key(lock)
    assert lost.wait(60)
    with client.candidacy("k", "me", handler=states.put):
        while not isinstance(states.get(timeout=60), Leading):
            pass


def test_a_health_check_runs_while_other_handlers_are_queued(client, full_pool):
    instance = Descriptor("billing", "billing-1", "10.0.0.5:8080")
    with client.register(instance, check=lambda: True, check_timeout=30, timeout=60) as registration:
        assert registration.state is RegistrationState.REGISTERED


def test_threads_are_added_while_all_handlers_are_blocked():
    pool, count = _pool.Pool(), 2 * _pool.MAX_EAGER_THREADS
    all_running = threading.Barrier(count + 1, timeout=60)
    for _ in range(count):
        pool.submit(all_running.wait)
    all_running.wait()
    with pool._lock:
        assert pool._threads == count


def test_the_threads_of_a_burst_end_although_single_jobs_keep_coming(monkeypatch, until):
    monkeypatch.setattr(_pool, "IDLE_TIMEOUT", 1.0)
    pool, burst = _pool.Pool(), 8
    all_running, ran_on = threading.Barrier(burst + 1, timeout=60), queue.SimpleQueue()

    def wait_for_the_others():
        ran_on.put(threading.current_thread())
        all_running.wait()

    def most_have_ended_after_another_job():
        done = threading.Event()
        pool.submit(done.set)
        assert done.wait(60)
        return sum(thread.is_alive() for thread in threads) <= 2

    try:
        for _ in range(burst):
            pool.submit(wait_for_the_others)
        all_running.wait()
        threads = [ran_on.get_nowait() for _ in range(burst)]
        until(most_have_ended_after_another_job, "the end of the idle threads")
    finally:
        pool.stop(60)
