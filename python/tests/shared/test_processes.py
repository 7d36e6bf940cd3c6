"""Forked and spawned processes, and calls from many threads."""

import multiprocessing
import textwrap
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import gocore_etcd
from gocore_etcd import Client, WrongContextError

pytestmark = pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")

FORK_WITH_OPEN_HANDLES_SCRIPT = """
import gc, os, queue, threading, warnings
from gocore_etcd import Client, Descriptor, WrongContextError
warnings.simplefilter("ignore")
client = Client(ENDPOINT, prefix=PREFIX)
lock = client.lock("parent", ttl=10)
leadership = client.campaign("parent", "me", ttl=10)
candidacy = client.candidacy("parent", "waiting", ttl=10)
registration = client.register(Descriptor("parent", "1", "here"), ttl=10)
view = client.service_view("parent")
view.wait_synced(1)
leaders = client.observe("parent")
assert next(leaders).token == leadership.token
lease = client.lease(30)
watch, waited = client.kv.watch("/k"), client.kv.watch("/k")
next(watch)
threading.Thread(target=lambda: list(waited)).start()
received = queue.SimpleQueue()
subscription = client.kv.watch("/k", received.put)

stop = threading.Event()
def call():  # the fork may hit any of these calls in the middle
    while not stop.is_set():
        client.kv.get("/none")
threads = [threading.Thread(target=call) for _ in range(3)]
for thread in threads:
    thread.start()

def child():
    global client, lock, leadership, candidacy, leaders, registration, view, lease, watch, waited, subscription
    refused = 0
    for call in (lambda: client.kv.get("/none"), lambda: client.lock("x"), lambda: lock.unlock(), client.close,
                 lambda: lock.put("/k", b""), lambda: lock.wait_lost(),
                 lambda: client.campaign("x", "child"), lambda: client.candidacy("x", "child"),
                 lambda: client.leader("parent"), lambda: client.observe("parent"), lambda: next(leaders),
                 lambda: leadership.identity, lambda: leadership.resign(), lambda: leadership.proclaim("child"),
                 lambda: leadership.leader(), lambda: leadership.observe(), lambda: leadership.put("/k", b""),
                 lambda: candidacy.state, lambda: candidacy.leadership, lambda: next(candidacy),
                 lambda: candidacy.resign(), lambda: client.register(Descriptor("a", "1", "child")),
                 lambda: registration.state, lambda: registration.info, lambda: registration.lease_id,
                 lambda: registration.update(address="child"), lambda: registration.on_state(print),
                 lambda: registration.deregister(), lambda: view.pick(), lambda: view.wait_synced(),
                 lambda: view.on_change(print), lambda: client.discover("parent"), lambda: client.service_view("a"),
                 lambda: next(watch), lambda: next(waited), lambda: client.kv.watch("/k"), lambda: client.lease(30)):
        try:
            call()
        except WrongContextError:
            refused += 1
    assert refused == 37, refused
    assert not lock.is_held() and not leadership.is_leader() and not candidacy.is_leader() and not lease.is_alive()
    assert leadership.key == candidacy.key and leadership.token > lock.token
    assert lock.key.endswith("/parent") and client.prefix == PREFIX
    assert "parent" in repr(registration)
    for each in (view, watch, waited):
        each.close()
    subscription.cancel()
    with Client(ENDPOINT, prefix=PREFIX) as own:
        assert own.try_lock("parent") is None
        own.lock("child", ttl=10).unlock()
        assert own.leader("parent").identity == "me"
    del client, lock, leadership, candidacy, leaders, registration, view, lease, watch, waited, subscription
    gc.collect()

for ends_hard in (True, False, False):
    pid = os.fork()
    if pid == 0:
        code = 1
        try:
            child()
            code = 0
        finally:
            if code or ends_hard:
                os._exit(code)
            stop.set()
            sys.exit(0)
    assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 0
stop.set()
for thread in threads:
    thread.join()
assert lock.is_held() and lease.is_alive()
revision = lock.put("/k", b"", lease=lease)
for take in (watch.next, received.get):
    while getattr(take(timeout=60), "revision", 0) < revision:
        pass
waited.close()
leadership.proclaim("still me")
assert next(leaders).identity == "still me" == client.leader("parent").identity
leadership.resign()
while not candidacy.is_leader():
    candidacy.next(timeout=60)
candidacy.resign()
lock.unlock()
assert view.pick() == registration.info and registration.state == "registered"
client.close()
print("well")
"""


def test_a_forked_child_cannot_use_the_parents_client_but_can_create_one(script):
    code, out, err = script.run(FORK_WITH_OPEN_HANDLES_SCRIPT, "-X", "faulthandler")
    assert (code, out) == (0, "well\n"), err


def test_a_forked_child_cannot_take_the_result_of_the_parents_call(script):
    code, out, err = script.run(
        """
        import gc, os, time, warnings
        from gocore_etcd import Client, WrongContextError, _native
        from gocore_etcd._internal.waiting import dispatch
        warnings.simplefilter("ignore")
        client = Client(ENDPOINT, prefix=PREFIX)
        operation = _native.lock_acquire(client._handle, None, "k", 30 * 10**9, shared=False, limit=None)
        answer = dispatch.state_for_blocking_call("test").queue.wait(operation, 10 * 10**9)
        pid = os.fork()
        if pid == 0:
            try:
                answer.take()
            except WrongContextError:
                del answer, operation
                os._exit(0)
            os._exit(1)
        assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 0
        assert answer.take().is_held()
        client.close()
        print("well")
        """,
    )
    assert (code, out) == (0, "well\n"), err


_kept_until_exit = []


def _lock_without_unlocking(endpoint, prefix):
    from gocore_etcd._internal.client import lifetime

    lifetime.EXIT_TIMEOUT = 30
    client = Client(endpoint, prefix=prefix)
    _kept_until_exit.extend([client, client.lock("kept", ttl=60)])
    threading.Thread(target=_put_after_delay, args=[client]).start()


def _put_after_delay(client):
    time.sleep(0.2)
    client.kv.put(client.key("late"), b"")


@pytest.mark.parametrize("method", ["fork", "spawn"])
def test_the_exit_of_a_multiprocessing_process_releases_its_locks(client, endpoint, prefix, method):
    process = multiprocessing.get_context(method).Process(target=_lock_without_unlocking, args=(endpoint, prefix))
    process.start()
    process.join()
    assert process.exitcode == 0
    assert client.kv.get(client.key("late")) is not None, "its threads may use their clients until they end"
    lock = client.try_lock("kept")
    assert lock is not None, "it was free when the process had ended"
    lock.unlock()


def test_many_threads_share_a_client(client):
    def has_its_own_answer(number):
        key = client.key("threads", str(number))
        client.kv.put(key, key)
        return client.kv.get(key).value == key.encode()

    with ThreadPoolExecutor(32) as pool:
        assert all(pool.map(has_its_own_answer, range(200)))


def test_a_blocking_call_on_the_dispatchers_thread_is_refused(client):
    seen = []

    class Waiter(gocore_etcd._internal.waiting.dispatch.Waiter):
        def complete(self, _answer):
            try:
                client.kv.get("/none")
            except WrongContextError as error:
                seen.append(error)
            done.set()

    done = threading.Event()
    operation = gocore_etcd._native.kv_get(client._handle, -1, b"/none", 0, False)
    gocore_etcd._internal.waiting.dispatch.process_state().post(operation, Waiter())
    assert done.wait(60)
    assert len(seen) == 1


def test_a_forked_child_ends_when_it_returns_from_a_handler(script):
    code, out, err = script.run(
        """
        import os, queue, signal, warnings
        from gocore_etcd import Client
        warnings.simplefilter("ignore")
        children = queue.SimpleQueue()
        def handler(leader):
            pid = os.fork()
            if pid == 0:
                signal.alarm(20)
            else:
                children.put(pid)
        with Client(ENDPOINT, prefix=PREFIX) as client, client.observe("k", handler):
            print(os.waitstatus_to_exitcode(os.waitpid(children.get(), 0)[1]))
        """,
    )
    assert (code, out, err) == (0, "0\n", "")


FORK_INSIDE_WITH_SCRIPT = """
import asyncio, os, sys, warnings
from gocore_etcd import Client, aio
warnings.simplefilter("ignore")

def blocking():
    with Client(ENDPOINT, prefix=PREFIX) as client, client.lock("k", ttl=10) as lock:
        pid = os.fork()
        if pid == 0:
            sys.exit(3)
        assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 3
        assert lock.is_held()
        lock.put("/k", "still the parent's")

async def asynchronous():
    async with aio.Client(ENDPOINT, prefix=PREFIX) as client, client.lock("k", ttl=10) as lock:
        pid = os.fork()
        if pid == 0:
            sys.exit(4)
        assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 4
        await lock.put("/k", "still the parent's")

blocking()
asyncio.run(asynchronous())
print("well")
"""


def test_a_forked_child_that_leaves_the_parents_with_blocks_releases_nothing(script):
    assert script.run(FORK_INSIDE_WITH_SCRIPT) == (0, "well\n", "")


# billiard is Celery's fork of multiprocessing.
BILLIARD_SCRIPT_PRELUDE = """
import os
from billiard import Process
from billiard.pool import Pool
from gocore_etcd import Client, Descriptor, Range
from gocore_etcd._internal.client import lifetime
lifetime.EXIT_TIMEOUT = 30

def work(number):
    global client, lock
    client = Client(ENDPOINT, prefix=PREFIX)
    client.register(Descriptor("worker", str(number), "10.0.0.5:80"), ttl=300)
    lock = client.lock(f"k{number}", ttl=300)
    return os.getpid()

def ended(pid, code):
    # What the application itself does at the end can still use its clients.
    client.kv.put(client.key("ended", str(pid)), str(code))
"""


def test_the_processes_of_billiard_release_everything_when_they_end(script, client):
    code, out, err = script.run(
        textwrap.dedent(BILLIARD_SCRIPT_PRELUDE)
        + textwrap.dedent(
            """
            process = Process(target=work, args=[1])
            process.start()
            process.join()
            print(process.exitcode)
            with Pool(2, on_process_exit=ended) as pool:
                pids = pool.map(work, [2, 3])
                pool.close()
                pool.join()
            with Client(ENDPOINT, prefix=PREFIX) as other:
                assert {other.kv.get(other.key("ended", str(pid))).value for pid in pids} == {b"0"}
            """
        ),
        "-W",
        "ignore",
    )
    if "No module named 'billiard'" in err:
        pytest.skip("there is no billiard for this Python")
    assert (code, out.split()) == (0, ["0"]), err
    assert client.discover("worker") == []
    assert client.kv.list(client.below("locks")).kvs == []
