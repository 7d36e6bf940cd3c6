"""``run_on_schedule`` in asyncio, where the work has a task of its own."""

import asyncio
import contextlib

import pytest

LONG = 1_500_000_000
"""A period that does not end during a test. After a run for the due time 0, its first multiple is a missed one."""


@pytest.fixture
def until_state(other_client, until):
    other_client.once("report", due=0).finish()

    def find(state):
        return next((job for job in other_client.jobs() if job.due.year > 1970 and job.state == state), None)

    return lambda state: asyncio.to_thread(until, lambda: find(state))


def test_a_failure_ends_no_loop(run_with_aio_client):
    async def scenario(client):
        dues = asyncio.Queue()

        @client.run_on_schedule("report", every=0.2)
        async def report(run, error):
            dues.put_nowait(run.due)
            raise error

        call = asyncio.create_task(report(KeyError))
        assert await dues.get() < await dues.get() < await dues.get()
        await client.close()
        assert await call is None

    run_with_aio_client(scenario)


def test_work_that_returns_has_succeeded(run_with_aio_client, until_state):
    async def scenario(client):
        @client.run_on_schedule("report", every=LONG)
        async def report(run):
            await run.put(client.key("done"), b"")

        call = asyncio.create_task(report())
        await until_state("succeeded")
        assert await client.kv.get(client.key("done"))
        call.cancel()
        with pytest.raises(asyncio.CancelledError):
            await call

    run_with_aio_client(scenario)


@pytest.mark.parametrize("how", ["close", "loss", "cancel"])
def test_work_that_swallows_its_cancellation_is_interrupted(run_with_aio_client, until_state, delete_owner_key, how):
    async def scenario(client):
        runs, has_returned = asyncio.Queue(), asyncio.Event()

        @client.run_on_schedule("report", every=LONG)
        async def report(run):
            runs.put_nowait(run)
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            has_returned.set()

        call = asyncio.create_task(report())
        run = await runs.get()
        if how == "loss":
            await asyncio.to_thread(delete_owner_key, run)
            await has_returned.wait()
        elif how == "cancel":
            call.cancel()
            await asyncio.wait([call])
        await client.close()
        assert call.cancelled() if how == "cancel" else await call is None
        assert has_returned.is_set()
        assert (await until_state("interrupted")).token == run.token

    run_with_aio_client(scenario)


def test_a_cancellation_from_inside_the_work_is_a_failure(run_with_aio_client, until_state):
    async def scenario(client):
        @client.run_on_schedule("report", every=LONG)
        async def report(_):
            part = asyncio.create_task(asyncio.Event().wait())
            part.cancel()
            await part

        call = asyncio.create_task(report())
        assert (await until_state("failed")).reason == "CancelledError"
        await client.close()
        assert await call is None

    run_with_aio_client(scenario)
