"""Watches as iterators. Those with handlers are in test_watch_handlers.py."""

import gc
import queue
import threading
import time

import pytest

from gocore_etcd import (
    Changes,
    ClosedError,
    Connected,
    DeadlineExceededError,
    Delete,
    DeleteWithPrev,
    InvalidArgumentError,
    KeyValue,
    Op,
    Put,
    PutWithPrev,
    Range,
    Snapshot,
)
from support.async_adapter import each_api
from support.helpers import watcher_count
from support.watches import WAIT_TIMEOUT, data_updates, until_connected


@each_api
def test_a_snapshot_comes_first_and_then_every_change_in_order(client, watched_range):
    kv, a, b = client.kv, client.key("w", "a"), client.key("w", "b")
    first = kv.put(a, b"1")
    with kv.watch(watched_range) as watch:
        seen = data_updates(watch)
        snapshot = next(seen)
        assert isinstance(snapshot, Snapshot)
        assert snapshot.kvs == (KeyValue(a.encode(), b"1", first, first, 1, 0),)
        assert snapshot.revision >= first
        second = kv.put(b, b"2")
        kv.put(client.key("elsewhere"), b"")
        third = kv.txn(then=[Op.delete(a)]).revision
        fourth = kv.txn(then=[Op.put(b, b"3"), Op.put(a, b"4")]).revision
        assert next(seen) == Changes(second, (Put(KeyValue(b.encode(), b"2", second, second, 1, 0)),), False)
        assert next(seen) == Changes(third, (Delete(a.encode(), third),), False)
        both = next(seen)
        assert both.revision == fourth
        assert {(each.key, each.revision) for each in both.changes} == {(a.encode(), fourth), (b.encode(), fourth)}


@each_api
def test_a_watch_of_one_key_can_start_at_a_revision_and_yield_previous_values(client):
    key = client.key("k")
    revisions = [client.kv.put(key, str(number)) for number in range(3)]
    client.kv.put(client.key("k", "below"), b"")
    client.kv.delete(key)
    with client.kv.watch(key, start_revision=revisions[1]) as watch:
        seen = [next(data_updates(watch)).changes[0] for _ in range(3)]
        assert [type(each) for each in seen] == [Put, Put, Delete]
    with client.kv.watch(key, start_revision=revisions[0], prev_kv=True) as watch:
        created, written, _, deleted = (next(data_updates(watch)).changes[0] for _ in range(4))
    assert (type(created), created.prev_kv) == (PutWithPrev, None)
    assert (written.kv.value, written.prev_kv.value) == (b"1", b"0")
    assert (type(deleted), deleted.key, deleted.prev_kv.value) == (DeleteWithPrev, key.encode(), b"2")


def test_values_are_not_tracked_by_the_garbage_collector(client):
    kv, key = client.kv, client.key("k")
    kv.put(key, b"1")
    with kv.watch(key) as watch:
        seen = data_updates(watch)
        found = [kv.get(key), *kv.list(Range.key(key)).kvs, *next(seen).kvs]
        kv.put(key, b"2")
        found += next(seen).changes
        kv.delete(key)
        found += next(seen).changes
    assert [type(each) for each in found] == [KeyValue, KeyValue, KeyValue, Put, Delete]
    assert not any(gc.is_tracked(each) for each in found)
    # Untracking an object is only allowed if its class has the flag Py_TPFLAGS_HAVE_GC, which pyo3 decides.
    assert all(type(each).__flags__ & (1 << 14) for each in found)


@each_api
def test_invalid_arguments_are_refused_by_name(client):
    for error, match, arguments in [
        (InvalidArgumentError, r"kv\.watch.*key", {"key": ""}),
        (InvalidArgumentError, "end", {"key": Range.between("b", "a")}),
        (TypeError, "key must be", {"key": 7}),
        (TypeError, "handler must be callable", {"handler": "handler"}),
        (InvalidArgumentError, "start_revision: must not be negative", {"start_revision": -1}),
        (TypeError, "start_revision must be int, not str", {"start_revision": "1"}),
        (TypeError, "prev_kv must be bool, not int", {"prev_kv": 1}),
    ]:
        with pytest.raises(error, match=match):
            client.kv.watch(**{"key": "/k", **arguments})
    with client.kv.watch("/k") as watch, pytest.raises(InvalidArgumentError, match="timeout"):
        watch.next(timeout=-1)


@each_api
def test_next_waits_for_an_update_until_its_timeout(client, watched_range):
    with client.kv.watch(watched_range) as watch:
        assert isinstance(watch.next(), Snapshot)
        until_connected(watch)
        with pytest.raises(DeadlineExceededError, match=r"kv\.watch"):
            while isinstance(watch.next(timeout=0), Connected):
                pass
        began = time.monotonic()
        with pytest.raises(TimeoutError):
            while isinstance(watch.next(timeout=0.1), Connected):
                began = time.monotonic()
        assert time.monotonic() - began >= 0.1
        client.kv.put(client.key("w", "a"), b"")
        while isinstance(update := watch.next(timeout=None), Connected):
            pass
        assert isinstance(update, Changes)


@each_api
def test_closing_a_watch_ends_every_wait_for_it_and_nothing_else(client, watched_range):
    watch, ended = client.kv.watch(watched_range), queue.SimpleQueue()

    def iterate():
        for _ in watch:
            pass
        ended.put("iteration")

    def call_next():
        with pytest.raises(ClosedError):
            while True:
                watch.next()
        ended.put("next")

    threads = [threading.Thread(target=each) for each in (iterate, call_next, iterate)]
    for thread in threads:
        thread.start()
    time.sleep(0.1)
    assert ended.empty()
    with watch:
        pass
    assert sorted(ended.get(timeout=WAIT_TIMEOUT) for _ in threads) == ["iteration", "iteration", "next"]
    for thread in threads:
        thread.join(WAIT_TIMEOUT)
        assert not thread.is_alive()
    assert list(watch) == []
    watch.close()
    with pytest.raises(ClosedError), watch:
        pytest.fail("the body runs with a closed watch")
    assert "closed" in repr(watch)
    assert client.kv.get("/none") is None


@each_api
def test_threads_or_tasks_share_a_watch_and_each_update_goes_to_one(client, watched_range):
    watch, seen = client.kv.watch(watched_range), queue.SimpleQueue()
    assert isinstance(next(watch), Snapshot)

    def iterate():
        for update in data_updates(watch):
            seen.put(update.revision)

    threads = [threading.Thread(target=iterate) for _ in range(4)]
    for thread in threads:
        thread.start()
    revisions = [client.kv.put(client.key("w", str(number)), b"") for number in range(60)]
    assert sorted(seen.get(timeout=WAIT_TIMEOUT) for _ in revisions) == revisions
    watch.close()
    for thread in threads:
        thread.join(WAIT_TIMEOUT)
        assert not thread.is_alive()
    assert seen.empty()


@each_api
def test_watches_observers_and_views_end_when_unreferenced_and_subscriptions_when_cancelled(api, etcd, until):
    with api.Client(etcd.endpoint) as client:
        subscription = client.kv.watch("/k", lambda _: None)
        for begin, wait in (
            (lambda: client.kv.watch("/k"), next),
            (lambda: client.observe("k"), next),
            (lambda: client.service_view("k"), lambda view: view.wait_synced()),
        ):
            until(lambda: watcher_count(etcd.endpoint) == 1)
            watching = begin()
            wait(watching)
            until(lambda: watcher_count(etcd.endpoint) == 2)
            del watching
            gc.collect()
        until(lambda: watcher_count(etcd.endpoint) == 1)
        subscription.cancel()
        until(lambda: watcher_count(etcd.endpoint) == 0)
