"""What is special to asyncio: clients and calls that are awaited or entered, tasks, and several event loops.

What it shares with the blocking API is tested together, with ``each_api``.
"""

import asyncio
import gc
import inspect
import threading

import pytest

import gocore_etcd
from gocore_etcd import Client, ClosedError, WrongContextError, aio
from gocore_etcd._internal.waiting import call_async


def test_a_client_connects_when_it_is_awaited_or_entered(endpoint):
    async def scenario():
        client = aio.Client(endpoint)
        with pytest.raises(WrongContextError, match="await"):
            client.key("a")
        with pytest.raises(WrongContextError, match="await"):
            await client.try_lock("a")
        assert await client is client
        async with client:
            assert client.prefix == "/go-core"
        with pytest.raises(gocore_etcd.ClosedError):
            await client.kv.get("/k")
        await client.close()

    asyncio.run(scenario())


def test_tasks_that_connect_a_client_at_the_same_time_share_the_connection(endpoint, prefix):
    async def scenario():
        client = aio.Client(endpoint, prefix=prefix)

        async def take_lock(number):
            return await (await client).lock(str(number), ttl=10)

        locks = await asyncio.gather(*(take_lock(number) for number in range(8)))
        assert await asyncio.create_task(client) is client
        await client.close()
        assert not any(lock.is_held() for lock in locks)

    asyncio.run(scenario())


def test_closing_while_it_connects_leaves_nothing_open(endpoint):
    async def scenario():
        client = aio.Client(endpoint)

        async def connect():
            await client

        connecting = [asyncio.create_task(connect()) for _ in range(2)]
        # A task, so that it runs in the same turn of the loop as the others, before any of them has connected.
        await asyncio.create_task(client.close())
        for each in connecting:
            with pytest.raises(ClosedError):
                await each
        with pytest.raises(ClosedError):
            await client
        assert client._handle is None
        assert "closed" in repr(client)

    asyncio.run(scenario())


def test_a_timeout_around_a_lost_lock_stays_a_timeout(run_with_aio_client, delete_owner_key):
    async def scenario(client):
        with pytest.raises(TimeoutError) as caught:
            async with asyncio.timeout(None) as deadline:
                async with client.lock("k", ttl=10) as lock:
                    await asyncio.to_thread(delete_owner_key, lock)
                    deadline.reschedule(asyncio.get_running_loop().time())
                    await asyncio.sleep(600)
        assert not isinstance(caught.value, gocore_etcd.EtcdError)
        assert "lost" in caught.value.__context__.__notes__[0]

    run_with_aio_client(scenario)


def test_a_call_that_is_not_awaited_warns(run_with_aio_client):
    async def scenario(client):
        with pytest.warns(RuntimeWarning, match="never awaited or entered"):
            client.lock("k")
            gc.collect()
        pending = client.lock("k", ttl=60)
        with pytest.raises(AttributeError, match="await it"):
            pending.is_held()
        await (await pending).unlock()
        with pytest.raises(RuntimeError, match="already"):
            await pending

    run_with_aio_client(scenario)


CALLS = {
    "lock": lambda client: client.lock("task", ttl=60),
    "connect": lambda client: aio.Client(client._settings.endpoints),
}
"""A call of each kind whose result can be awaited but comes from no ``async def``."""


@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
def test_a_task_can_be_created_from_every_call(run_with_aio_client, call):
    async def close(held):
        async with held:
            pass

    async def scenario(client):
        async with asyncio.TaskGroup() as group:
            task = group.create_task(call(client), name="mine")
            assert "mine" in repr(task)
        await close(task.result())
        await close(await asyncio.create_task(call(client)))
        (held,) = await asyncio.gather(call(client))
        await close(held)
        await close(await asyncio.wait_for(call(client), 60))
        loop = asyncio.get_running_loop()
        await close(await asyncio.to_thread(asyncio.run_coroutine_threadsafe(call(client), loop).result))

    run_with_aio_client(scenario)


@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
@pytest.mark.parametrize("turns", [0, 1])
def test_a_task_that_is_cancelled_at_the_start_causes_no_warning(run_with_aio_client, call, turns):
    async def scenario(client):
        task = asyncio.create_task(call(client))
        for _ in range(turns):
            await asyncio.sleep(0)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        del task
        gc.collect()

    run_with_aio_client(scenario)


def test_the_state_of_a_task_can_be_seen(run_with_aio_client, client):
    async def scenario(aio_client):
        waiting = asyncio.create_task(aio_client.lock("k", ttl=60))
        await asyncio.sleep(0)
        assert inspect.getcoroutinestate(waiting.get_coro()) == inspect.CORO_SUSPENDED
        assert "lock" in repr(waiting.get_stack())
        assert "lock" in repr(waiting)
        waiting.cancel()

    with client.lock("k", ttl=30):
        run_with_aio_client(scenario)


def test_a_client_outlives_the_loops_it_is_used_in(endpoint, prefix):
    client = asyncio.run(_connected(endpoint, prefix))
    lock = asyncio.run(_take_lock(client))
    for _ in range(20):
        assert asyncio.run(_get(client, lock)) is None
    threads = [threading.Thread(target=asyncio.run, args=[_get(client, lock)]) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    asyncio.run(lock.unlock())
    asyncio.run(client.close())


async def _connected(endpoint, prefix):
    return await aio.Client(endpoint, prefix=prefix)


async def _take_lock(client):
    return await client.lock("k", ttl=30)


async def _get(client, lock):
    assert lock.is_held()
    return await client.kv.get("/none")


def test_calls_timeouts_and_events_work_in_uvloop(endpoint, prefix):
    uvloop = pytest.importorskip("uvloop")

    async def scenario():
        async with aio.Client(endpoint, prefix=prefix) as client, client.lock("k", ttl=30):
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(0.1):
                    await client.lock("k", ttl=30)
            assert isinstance(asyncio.get_running_loop(), uvloop.Loop)
            async with client.kv.watch("/k") as watch:
                await anext(watch)
                await client.kv.put("/k", "1")
                while not isinstance(await anext(watch), gocore_etcd.Changes):
                    pass

    uvloop.run(scenario())


@pytest.mark.filterwarnings("ignore:coroutine:RuntimeWarning")
def test_a_blocking_call_in_a_running_loop_is_refused_with_the_alternatives(run_with_aio_client, client, endpoint):
    advice = r"notebook: use `await gocore_etcd\.aio\.Client\(\.\.\.\)`, or `await asyncio\.to_thread\(\.\.\.\)`"

    async def scenario(_):
        watch = client.kv.watch("/none")
        for call in (
            lambda: Client(endpoint),
            lambda: client.kv.get("/k"),
            lambda: client.lock("k"),
            client.run_as_leader("k", "me")(lambda _: None),
            lambda: next(watch),
            lambda: watch.next(timeout=0),
            gocore_etcd.config.Manager("app", {}, source=client.config_source("app")).read,
            client.close,
        ):
            with pytest.raises(WrongContextError, match=advice):
                call()
        assert await asyncio.to_thread(client.kv.get, "/none") is None

    run_with_aio_client(scenario)
    assert client.kv.get("/none") is None, "a close that was refused closes nothing"


def test_a_handler_whose_event_comes_in_the_last_turn_of_the_loop_causes_no_warning(client, caplog):
    async def never_started():
        raise AssertionError

    def last_turn():
        # A mailbox holds the pending calls of one event loop, and runs its handlers as tasks.
        call_async._mailbox("test").run(never_started())
        loop.stop()

    loop = asyncio.new_event_loop()
    loop.call_soon(last_turn)
    loop.run_forever()
    loop.close()
    gc.collect()
    assert "destroyed" not in caplog.text


def test_handlers_run_if_there_is_no_current_task(run_with_aio_client, monkeypatch):
    async def scenario(client):
        # nest_asyncio has this effect on Python 3.14.
        monkeypatch.setattr(asyncio, "current_task", lambda _loop=None: None)
        updates = asyncio.Queue()
        client.kv.watch(client.key("k"), updates.put_nowait)
        revision = await client.kv.put(client.key("k"), "v")
        async with asyncio.timeout(60):
            while getattr(await updates.get(), "revision", 0) < revision:
                pass

    run_with_aio_client(scenario)
