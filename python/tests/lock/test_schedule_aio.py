"""``run_on_schedule`` in asyncio, where the work has a task or a thread of its own."""

import asyncio
import contextlib
import sys
import threading

import pytest

from gocore_etcd import EtcdError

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


@pytest.mark.parametrize("how", ["close", "loss", "cancel", "stop"])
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
        elif how == "stop":
            assert not await client.stop_jobs(0)
            await call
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


def test_work_that_closing_has_cancelled_cannot_finish_its_run(run_with_aio_client, until_state):
    async def scenario(client):
        is_working = asyncio.Event()

        @client.run_on_schedule("report", every=LONG)
        async def report(run):
            is_working.set()
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            with contextlib.suppress(EtcdError):
                await run.finish()

        call = asyncio.create_task(report())
        await is_working.wait()
        await client.close()
        await call
        await until_state("interrupted")

    run_with_aio_client(scenario)


def test_a_plain_function_blocks_in_a_thread_and_its_exit_ends_only_the_run(run_with_aio_client, until_state):
    async def scenario(client):
        @client.run_on_schedule("report", every=LONG)
        def report(run, value):
            run.put(client.key("done"), value)
            sys.exit(0)

        call = asyncio.create_task(report("yes"))
        await until_state("succeeded")
        assert (await client.kv.get(client.key("done"))).value == b"yes"
        assert not call.done()
        assert await client.stop_jobs(60)
        await call

    run_with_aio_client(scenario)


def test_a_plain_function_keeps_its_lock_when_the_call_is_cancelled(run_with_aio_client, until_state):
    began, told, may_end = threading.Event(), threading.Event(), threading.Event()

    async def scenario(client):
        @client.run_on_schedule("report", every=LONG)
        def report(run):
            run.on_lost(told.set)
            began.set()
            may_end.wait(60)

        call = asyncio.create_task(report())
        assert await asyncio.to_thread(began.wait, 60)
        call.cancel()
        await asyncio.wait([call])
        assert await asyncio.to_thread(told.wait, 60)
        assert await client.try_lock("report") is None
        may_end.set()
        await until_state("interrupted")

    run_with_aio_client(scenario)


def test_a_run_fails_if_the_system_has_no_thread_for_it(run_with_aio_client, until_state, monkeypatch):
    start = threading.Thread.start

    def refuse_jobs(thread):
        if thread.name.startswith("job "):
            raise RuntimeError("can't start new thread")
        start(thread)

    async def scenario(client):
        call = asyncio.create_task(client.run_on_schedule("report", every=LONG)(lambda _: None)())
        assert (await until_state("failed")).reason == "RuntimeError"
        assert not call.done()
        await client.close()
        await call

    monkeypatch.setattr(threading.Thread, "start", refuse_jobs)
    run_with_aio_client(scenario)
