"""What is special to watches in asyncio: cancellation, and event loops that end, are busy or are blocked."""

import asyncio
import contextvars
import gc
import itertools
import random
import select
import time
import weakref

import pytest

import gocore_etcd
from gocore_etcd import Changes, Connected, Snapshot, aio
from gocore_etcd._internal.waiting.call_async import _mailbox
from support.watches import loop_until, write_while_the_loop_is_blocked


async def until_connected(watch):
    while await watch.next(timeout=60) != Connected(True):
        pass


async def next_data_update(watch):
    """Return the next update that is not about the connection, because a stall may be taken for an outage."""
    while isinstance(update := await anext(watch), Connected):
        pass
    return update


def test_cancelling_anext_at_any_moment_loses_no_update(run_with_aio_client, watched_range):
    async def scenario(client):
        cancelled, values, write_count = 0, [], None
        watch = client.kv.watch(watched_range)
        assert isinstance(await anext(watch), Snapshot)

        async def write():
            nonlocal write_count
            for number in itertools.count():
                await client.kv.put(client.key("w", "a"), b"%d" % number)
                if number >= 100 and cancelled > 100:
                    write_count = number + 1
                    return

        writing = asyncio.create_task(write())
        while write_count is None or len(values) < write_count:
            try:
                timeout = random.choice([0, 0.00005, 0.0003, 0.001])  # noqa: S311
                update = await asyncio.wait_for(anext(watch), timeout)
            except TimeoutError:
                cancelled += 1
                continue
            if isinstance(update, Changes):
                values.append(int(update.changes[0].kv.value))
        await writing
        assert values == list(range(write_count))
        watch.close()

    run_with_aio_client(scenario)


async def waiting_task(coroutine):
    """Start a task, and return it when it waits for an answer."""
    task = asyncio.ensure_future(coroutine)
    await loop_until(lambda: _mailbox("test")._waiting)
    return task


@pytest.mark.parametrize("is_delivered", [False, True])
def test_cancelling_a_task_that_is_about_to_be_woken_loses_no_update(
    run_with_aio_client, client, watched_range, is_delivered
):
    async def scenario(ours):
        watch, mailbox = ours.kv.watch(watched_range), _mailbox("test")
        assert isinstance(await anext(watch), Snapshot)
        await until_connected(watch)
        waiting = await waiting_task(next_data_update(watch))
        # The loop is blocked until the update has arrived, so that it finds both the wake-up and the cancellation.
        write_while_the_loop_is_blocked(client, 1)
        assert select.select([mailbox._inbox], [], [], 60)[0]
        if is_delivered:
            mailbox.deliver()
        waiting.cancel()
        await asyncio.wait([waiting])
        assert waiting.cancelled()
        assert (await next_data_update(watch)).changes[0].key == client.key("w", "0").encode()
        watch.close()

    run_with_aio_client(scenario)


def test_a_watch_can_be_closed_from_another_thread(run_with_aio_client):
    async def scenario(client):
        watch = client.kv.watch("/none")
        await until_connected(watch)
        waiting = await waiting_task(next_data_update(watch))
        await asyncio.to_thread(watch.close)
        with pytest.raises(StopAsyncIteration):
            await waiting

    run_with_aio_client(scenario)


def test_a_busy_iteration_lets_other_tasks_run(run_with_aio_client, client, watched_range):
    async def scenario(ours):
        watch = ours.kv.watch(watched_range)
        assert isinstance(await anext(watch), Snapshot)
        await ours.kv.put(ours.key("w", "begin"), b"")
        while not isinstance(await anext(watch), Changes):
            pass
        write_while_the_loop_is_blocked(client, 600)
        loop_iterations = 0

        async def tick():
            nonlocal loop_iterations
            while True:
                loop_iterations += 1
                await asyncio.sleep(0)

        ticking = asyncio.create_task(tick())
        for _ in range(600):
            await anext(watch)
        ticking.cancel()
        watch.close()
        assert loop_iterations >= 600 // gocore_etcd.aio.watch.UPDATES_PER_TURN

    run_with_aio_client(scenario)


def test_a_watch_outlives_the_loops_it_is_used_in(endpoint, prefix, client):
    async def connected():
        return await aio.Client(endpoint, prefix=prefix)

    ours = asyncio.run(connected())
    watch = ours.kv.watch(client.key("k"))

    async def take():
        return await asyncio.wait_for(next_data_update(watch), 60)

    async def give_up():
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(next_data_update(watch), 0.01)

    assert isinstance(asyncio.run(take()), Snapshot)
    for _ in range(20):
        asyncio.run(give_up())
        revision = client.kv.put(client.key("k"), b"")
        assert asyncio.run(take()).revision == revision
    watch.close()
    asyncio.run(ours.close())


def test_handlers_run_in_the_loop_one_at_a_time_and_in_order(run_with_aio_client, watched_range, caplog):
    async def scenario(client):
        loop, sync_seen, async_seen, running = asyncio.get_running_loop(), [], [], 0

        def handler(update):
            assert asyncio.get_running_loop() is loop
            if isinstance(update, Connected):
                return
            sync_seen.append(update)
            raise ZeroDivisionError

        async def async_handler(update):
            nonlocal running
            if isinstance(update, Connected):
                return
            running += 1
            assert running == 1
            await asyncio.sleep(random.choice([0, 0.001]))  # noqa: S311
            await client.kv.get("/none")
            running -= 1
            async_seen.append(update)
            if len(async_seen) % 3 == 0:
                raise ZeroDivisionError
            if len(async_seen) % 3 == 1:
                raise asyncio.CancelledError

        async def blocked(_update):
            await asyncio.sleep(600)

        client.kv.watch(watched_range, blocked)
        with client.kv.watch(watched_range, handler), client.kv.watch(watched_range, async_handler):
            await loop_until(lambda: len(sync_seen) == len(async_seen) == 1)
            revisions = [await client.kv.put(client.key("w", "a"), b"") for _ in range(32)]
            await loop_until(lambda: len(sync_seen) == len(async_seen) == 33)
        for seen in (sync_seen, async_seen):
            assert isinstance(seen[0], Snapshot)
            assert [update.revision for update in seen if isinstance(update, Changes)] == revisions
        logged = [record.exc_info[0] for record in caplog.records if record.exc_info]
        assert logged.count(ZeroDivisionError) == 33 + 11
        assert logged.count(asyncio.CancelledError) == 11

    run_with_aio_client(scenario)


def test_a_plain_handler_has_a_task_and_what_it_returns_is_awaited_before_the_next_event(
    run_with_aio_client, client, watched_range
):
    async def scenario(ours):
        variable, steps = contextvars.ContextVar("variable", default="unset"), []

        async def finish(number):
            await asyncio.sleep(0)
            steps.append(("finished", number, variable.get()))

        def handler(update):
            if isinstance(update, Connected):
                steps.append(("connected", asyncio.current_task() is not None, variable.get()))
            if not isinstance(update, Changes):
                return None
            variable.set("the handler's")
            steps.append("called")
            return finish(steps.count("called"))

        variable.set("the caller's")
        with ours.kv.watch(watched_range, handler):
            await loop_until(lambda: steps)
            write_while_the_loop_is_blocked(client, 2)
            await loop_until(lambda: len(steps) == 5)
        finished = [("finished", number, "the handler's") for number in (1, 2)]
        assert steps == [("connected", True, "unset"), "called", finished[0], "called", finished[1]]

    run_with_aio_client(scenario)


def test_a_busy_handler_lets_other_tasks_run(run_with_aio_client, client, watched_range):
    async def scenario(ours):
        handled, loop_iterations = [], 0

        def handler(update):
            handled.append(update)

        subscription = ours.kv.watch(watched_range, handler)
        await loop_until(lambda: Connected(True) in handled)
        write_while_the_loop_is_blocked(client, 200)
        while sum(isinstance(update, Changes) for update in handled) < 200:
            loop_iterations += 1
            await asyncio.sleep(0)
        subscription.cancel()
        assert loop_iterations >= 200 // gocore_etcd._internal.handlers.handlers_async.MAX_EVENTS_PER_TURN

    run_with_aio_client(scenario)


def test_a_subscription_ends_with_its_loop(endpoint, prefix, until):
    subscriptions = []

    async def scenario(client):
        client = client or await aio.Client(endpoint, prefix=prefix)
        connected = asyncio.Event()

        async def handler(update):
            if update == Connected(True):
                connected.set()
            await asyncio.sleep(600 if isinstance(update, Changes) else 0)

        subscriptions.append(weakref.ref(client.kv.watch(client.key("k"), handler)))
        await connected.wait()
        return client

    client = None
    for _ in range(5):
        client = asyncio.run(scenario(client))
    until(lambda: gc.collect() is not None and not any(each() for each in subscriptions), "the end of all of them")
    asyncio.run(client.close())


def test_the_end_of_a_loop_cancels_a_waiting_handler(endpoint, prefix):
    ended = []

    async def scenario():
        async with aio.Client(endpoint, prefix=prefix) as client:
            reached = asyncio.Event()

            async def handler(_):
                reached.set()
                try:
                    await asyncio.sleep(600)
                finally:
                    ended.append(True)

            subscription = client.kv.watch("/k", handler)
            await reached.wait()
        return subscription

    began = time.monotonic()
    assert asyncio.run(scenario())._source.is_closed
    assert ended == [True]
    assert time.monotonic() - began < 100


def test_a_handler_needs_a_loop(endpoint):
    async def connected():
        return await aio.Client(endpoint)

    client = asyncio.run(connected())
    with pytest.raises(RuntimeError, match="no running event loop"):
        client.kv.watch("/k", print)
    asyncio.run(client.close())
