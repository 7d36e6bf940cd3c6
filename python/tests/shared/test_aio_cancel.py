"""Cancelling tasks that acquire or release something leaves nothing in etcd."""

import asyncio

import pytest

from gocore_etcd import Descriptor
from gocore_etcd._internal.waiting import call_async
from support.helpers import RUN_SLOW_TESTS

CALLS = {
    "locks": (lambda client: client.lock("k", ttl=60), "unlock"),
    "elections": (lambda client: client.campaign("k", "me", ttl=60), "resign"),
    "services": (lambda client: client.register(Descriptor("k", "1", "here:1"), ttl=60), "deregister"),
}
"""By the directory of its key in etcd: how to acquire a lock, leadership or registration, and its release method."""

CANCEL_MOMENTS = 60 if RUN_SLOW_TESTS else 12


@pytest.fixture
def count(client):
    """Return a function that counts the keys of the name "k" in a directory."""
    return lambda directory: client.kv.list(client.below(directory, "k")).count


async def acquire(client, directory):
    return await CALLS[directory][0](client)


# "work" stands for `run_as_leader`, which waits in the queue of an election.
@pytest.mark.parametrize("directory", ["locks", "elections", "work"])
def test_a_cancelled_task_leaves_the_queue(run_with_aio_client, other_client, count, until, directory):
    async def scenario(client):
        call = acquire(client, directory) if directory in CALLS else client.run_as_leader("k", "me")(pytest.fail)()
        waiting = asyncio.create_task(call)
        await asyncio.to_thread(until, lambda: count(queue) == 2)
        waiting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await waiting
        await asyncio.to_thread(until, lambda: count(queue) == 1)

    queue = directory if directory in CALLS else "elections"
    with CALLS[queue][0](other_client):
        run_with_aio_client(scenario)


@pytest.mark.parametrize("directory", CALLS)
def test_a_task_that_is_cancelled_at_any_moment_leaves_nothing(run_with_aio_client, count, until, directory):
    async def scenario(client):
        for moment in range(CANCEL_MOMENTS):
            acquiring = asyncio.create_task(acquire(client, directory))
            await asyncio.sleep(moment * 0.018 / CANCEL_MOMENTS)
            acquiring.cancel()
            await asyncio.wait([acquiring])
            assert acquiring.cancelled() or await getattr(acquiring.result(), CALLS[directory][1])() is None
            # `acquiring` still refers to the cancelled task, and so to its traceback. The key must still be deleted.
            await asyncio.to_thread(until, lambda: not count(directory))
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


@pytest.mark.parametrize("directory", CALLS)
def test_cancelling_a_release_keeps_nothing(run_with_aio_client, count, until, directory):
    async def scenario(client):
        held = await acquire(client, directory)
        releasing = asyncio.create_task(getattr(held, CALLS[directory][1])())
        await asyncio.sleep(0)
        releasing.cancel()
        await asyncio.wait([releasing])
        await asyncio.to_thread(until, lambda: not count(directory))

    run_with_aio_client(scenario)
