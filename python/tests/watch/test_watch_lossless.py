"""Watches that lose no change, and watches that start from now."""

import asyncio
import json
import pickle
import queue
import time

import pytest

from gocore_etcd import Changes, Client, CompactedError, Op, aio
from gocore_etcd.testing import Etcd
from support.async_adapter import each_api
from support.watches import WAIT_TIMEOUT, put_many


def next_changes(watch):
    while not isinstance(update := watch.next(timeout=WAIT_TIMEOUT), Changes):
        pass
    assert not update.coalesced
    return update


@each_api
def test_a_lossless_watch_has_every_change_after_a_break(client, watched_range):
    start = client.kv.put(client.key("other"), b"") + 1
    with client.kv.watch(watched_range, start_revision=start, lossless=True) as watch:
        put_many(client, revisions=60)
        time.sleep(1)  # then a consumer counts as slow
        assert sum(len(next_changes(watch).changes) for _ in range(60)) == 6000


def test_a_handler_that_keeps_working_gets_every_change_of_a_replay(client, watched_range):
    start = client.kv.put(client.key("other"), b"") + 1
    put_many(client, revisions=400)
    received = queue.SimpleQueue()

    def handler(update):
        time.sleep(0.005)
        if isinstance(update, Changes):
            received.put(len(update.changes) if not update.coalesced else 0)

    with client.kv.watch(watched_range, handler, start_revision=start):
        for _ in range(400):
            assert received.get(timeout=WAIT_TIMEOUT) == 100


def test_a_lossless_watch_ends_with_the_compact_revision():
    with Etcd() as etcd, Client(etcd.endpoint) as client:
        first, _, last = (client.kv.put("k", b"") for _ in range(3))
        client.cluster.compact(last)
        with client.kv.watch("k", start_revision=first, lossless=True) as watch:
            for _ in range(2):
                with pytest.raises(CompactedError) as raised:
                    next_changes(watch)
                assert pickle.loads(pickle.dumps(raised.value)).compact_revision == last
        errors = queue.SimpleQueue()
        with client.kv.watch("k", lambda _: None, start_revision=first, lossless=True, on_error=errors.put):
            assert errors.get(timeout=WAIT_TIMEOUT).compact_revision == last
        with pytest.raises(TypeError, match="on_error needs a handler"):
            client.kv.watch("k", on_error=errors.put)


def test_a_watch_without_a_snapshot_starts_from_now(other_client):
    key = other_client.key("now")
    for _ in range(10):
        with other_client.kv.watch(key, snapshot=False) as watch:
            written = other_client.kv.put(key, b"")
            assert next_changes(watch).revision == written


def test_in_asyncio_a_watch_from_now_is_awaited_or_entered(endpoint, other_client):
    key = other_client.key("now")

    async def main():
        async with aio.Client(endpoint) as client, client.kv.watch(key, snapshot=False) as entered:
            awaited, handled = await client.kv.watch(key, snapshot=False), asyncio.Queue()
            with await client.kv.watch(key, handled.put, snapshot=False):
                written = await client.kv.put(key, b"")
                for take in (entered.next, awaited.next, handled.get):
                    while not hasattr(update := await asyncio.wait_for(take(), WAIT_TIMEOUT), "revision"):
                        pass
                    assert (type(update), update.revision) == (Changes, written)

    other_client.kv.put(key, b"")
    asyncio.run(main())


def move_instances(client, ports):
    for port in ports:
        records = ({"id": str(number), "name": "shop", "address": f"h:{port}"} for number in range(100))
        client.kv.txn(then=[Op.put(client.key("services", "shop", each["id"]), json.dumps(each)) for each in records])


def test_a_service_can_be_watched_without_loss(client):
    move_instances(client, [0])
    with client.watch_service("shop", lossless=True) as events:
        assert events.next(timeout=WAIT_TIMEOUT).info.address == "h:0"
        move_instances(client, range(1, 61))
        time.sleep(1)  # then a consumer counts as slow
        for number in range(1, 6100):
            assert events.next(timeout=WAIT_TIMEOUT).info.address == f"h:{number // 100}"


# Not with `each_api`, which switches threads for each call. Without the GIL, that takes minutes on a busy machine.
def test_a_service_can_be_watched_without_loss_with_asyncio(run_with_aio_client, other_client):
    async def scenario(client):
        async with client.watch_service("shop", lossless=True) as events:
            assert (await events.next(timeout=WAIT_TIMEOUT)).info.address == "h:0"
            await asyncio.to_thread(move_instances, other_client, range(1, 61))
            await asyncio.sleep(1)  # then a consumer counts as slow
            for number in range(1, 6100):
                assert (await events.next(timeout=WAIT_TIMEOUT)).info.address == f"h:{number // 100}"

    move_instances(other_client, [0])
    run_with_aio_client(scenario)


@each_api
def test_lossless_must_be_a_bool_for_a_service(client):
    with pytest.raises(TypeError, match="lossless must be bool"):
        client.watch_service("shop", lossless="yes")
