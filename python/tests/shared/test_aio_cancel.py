"""Cancelling tasks that acquire or release something leaves nothing in etcd."""

import asyncio

import pytest

from gocore_etcd import Descriptor
from gocore_etcd._internal.shared import call_async
from support.helpers import RUN_ALL

CALLS = {
    "locks": (lambda client: client.lock("k", ttl=60), "unlock"),
    "elections": (lambda client: client.campaign("k", "me", ttl=60), "resign"),
    "services": (lambda client: client.register(Descriptor("k", "1", "here:1"), ttl=60), "deregister"),
}
"""Where each of them writes its key, how it is acquired, and how it is released."""

MOMENTS = 60 if RUN_ALL else 12


@pytest.fixture
def count(client):
    """Return how many of them there are in etcd."""
    return lambda where: client.kv.list(client.below(where, "k")).count


async def acquire(client, where):
    return await CALLS[where][0](client)


@pytest.mark.parametrize("where", ["locks", "elections", "work"])
def test_a_cancelled_task_leaves_the_queue(run_with_aio_client, other_client, count, until, where):
    async def scenario(client):
        call = acquire(client, where) if where in CALLS else client.run_as_leader("k", "me")(pytest.fail)()
        waiting = asyncio.create_task(call)
        await asyncio.to_thread(until, lambda: count(queue) == 2)
        waiting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await waiting
        await asyncio.to_thread(until, lambda: count(queue) == 1)

    queue = where if where in CALLS else "elections"
    with CALLS[queue][0](other_client):
        run_with_aio_client(scenario)


@pytest.mark.parametrize("where", CALLS)
def test_a_task_that_is_cancelled_at_any_moment_leaves_nothing(run_with_aio_client, count, until, where):
    async def scenario(client):
        for moment in range(MOMENTS):
            acquiring = asyncio.create_task(acquire(client, where))
            await asyncio.sleep(moment * 0.018 / MOMENTS)
            acquiring.cancel()
            await asyncio.wait([acquiring])
            assert acquiring.cancelled() or await getattr(acquiring.result(), CALLS[where][1])() is None
            # `acquiring` still refers to the cancelled task, and so to its traceback. It must be released anyway.
            await asyncio.to_thread(until, lambda: not count(where))
            del acquiring

    run_with_aio_client(scenario)


def test_a_lock_acquired_at_the_moment_of_a_cancellation_is_released(run_with_aio_client, count, until, monkeypatch):
    async def scenario(client):
        deliver = call_async._Mailbox.deliver

        def deliver_and_cancel(mailbox):
            deliver(mailbox)
            taking.cancel()

        taking = asyncio.create_task(acquire(client, "locks"))
        monkeypatch.setattr(call_async._Mailbox, "deliver", deliver_and_cancel)
        await asyncio.wait([taking])
        monkeypatch.undo()
        assert taking.cancelled()
        await asyncio.to_thread(until, lambda: not count("locks"))

    run_with_aio_client(scenario)


@pytest.mark.parametrize("where", CALLS)
def test_cancelling_a_release_keeps_nothing(run_with_aio_client, count, until, where):
    async def scenario(client):
        held = await acquire(client, where)
        releasing = asyncio.create_task(getattr(held, CALLS[where][1])())
        await asyncio.sleep(0)
        releasing.cancel()
        await asyncio.wait([releasing])
        await asyncio.to_thread(until, lambda: not count(where))

    run_with_aio_client(scenario)
