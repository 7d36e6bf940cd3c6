"""Handlers of watches, on threads or in an event loop."""

import gc
import queue
import threading
import time

import gocore_etcd
from gocore_etcd import Changes, Client, Connected, Snapshot
from support.async_adapter import each_api
from support.helpers import LocalCopy
from support.watches import WAIT_TIMEOUT, put_many, updates_except_connected


@each_api
def test_a_handler_gets_all_updates_in_order_also_after_it_has_raised(client, watched_range, caplog):
    received = queue.SimpleQueue()

    def handler(update):
        client.kv.get("/none")
        received.put(update)
        raise ZeroDivisionError

    seen = updates_except_connected(received)
    with client.kv.watch(watched_range, handler):
        assert isinstance(next(seen), Snapshot)
        revisions = [client.kv.put(client.key("w", "a"), b"") for _ in range(20)]
        assert [next(seen).revision for _ in revisions] == revisions
    assert ZeroDivisionError in {record.exc_info[0] for record in caplog.records if record.exc_info}


def test_handlers_of_the_blocking_api_run_on_daemon_threads(client):
    threads = queue.SimpleQueue()
    with client.kv.watch("/k", lambda _: threads.put(threading.current_thread())):
        assert threads.get(timeout=WAIT_TIMEOUT).daemon


@each_api
def test_no_call_starts_after_cancel_even_inside_the_handler(client, watched_range):
    received, reached, release = [], threading.Event(), threading.Event()

    def handler(update):
        received.append(update)
        reached.set()
        release.wait(WAIT_TIMEOUT)

    subscription = client.kv.watch(watched_range, handler)
    assert reached.wait(WAIT_TIMEOUT)
    client.kv.put(client.key("w", "a"), b"")
    subscription.cancel()
    subscription.cancel()
    release.set()
    own_updates, assigned, cancelled = [], threading.Event(), threading.Event()
    self_cancelling = client.kv.watch(
        watched_range,
        lambda update: (own_updates.append(update), assigned.wait(), self_cancelling.cancel(), cancelled.set()),
    )
    assigned.set()
    assert cancelled.wait(WAIT_TIMEOUT)
    done = threading.Event()
    with client.kv.watch(watched_range, lambda update: isinstance(update, Changes) and done.set()):
        while not done.is_set():
            client.kv.put(client.key("w", "a"), b"")
    assert len(received) == 1
    assert len(own_updates) == 1


def test_a_slow_handler_delays_no_other_and_catches_up(client, watched_range, until):
    local_copy, release, quick = LocalCopy(), threading.Event(), queue.SimpleQueue()
    last_revision = [None]
    caught_up = threading.Event()

    def slow(update):
        local_copy.update(update)
        if local_copy.revision == last_revision[0]:
            caught_up.set()
        elif local_copy.keys:
            release.wait(300)

    with client.kv.watch(watched_range, slow), client.kv.watch(watched_range, quick.put):
        client.kv.put(client.key("w", "begin"), b"")
        until(lambda: local_copy.keys)
        put_many(client, revisions=60)
        last_revision[0] = client.kv.put(client.key("w", "end"), b"")
        while getattr(quick.get(timeout=WAIT_TIMEOUT), "revision", 0) < last_revision[0]:
            pass
        time.sleep(1)  # then a handler counts as slow
        release.set()
        assert caught_up.wait(WAIT_TIMEOUT)
    local_copy.assert_matches_etcd(client, client.key("w"))
    assert local_copy.coalesced


@each_api
def test_a_handler_can_iterate_and_close_watches(client, watched_range):
    updates_inside = queue.SimpleQueue()

    def handler(update):
        if isinstance(update, Snapshot):
            with client.kv.watch(watched_range) as inner:
                updates_inside.put(next(inner))

    with client.kv.watch(watched_range, handler):
        assert isinstance(updates_inside.get(timeout=WAIT_TIMEOUT), Snapshot)


def test_a_subscription_without_references_continues_until_the_client_is_closed(endpoint, prefix, caplog, until):
    # `_state.waiting` has an entry for each operation of the Rust core whose result Python waits for.
    received, waiting = queue.SimpleQueue(), set(gocore_etcd._internal.waiting.dispatch._state.waiting)
    with Client(endpoint, prefix=prefix) as client:
        client.kv.watch(client.key("k"), received.put)
        gc.collect()
        seen = updates_except_connected(received)
        assert isinstance(next(seen), Snapshot)
        gc.collect()
        assert received.get(timeout=WAIT_TIMEOUT) == Connected(True)
        revision = client.kv.put(client.key("k"), b"")
        assert next(seen).revision == revision
    until(lambda: waiting >= set(gocore_etcd._internal.waiting.dispatch._state.waiting), "the end of the subscription")
    assert received.empty()
    # The loggers for records from the Rust core have longer names.
    assert not [record for record in caplog.records if record.name == "gocore_etcd"]
