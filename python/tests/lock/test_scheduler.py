"""``Scheduler``: jobs that are declared without a client, and run during a block."""

import asyncio
import contextvars
import gc
import pickle
import sys
import threading

import pytest

from gocore_etcd import Client, ClosedError, InvalidArgumentError, Scheduler, WrongContextError, aio

WAIT_TIMEOUT = 60
LONG = 1_500_000_000
"""A period that does not end during a test, so only requested runs start."""


@pytest.fixture
def jobs():
    return Scheduler()


def states(client):
    return {job.name: job.state for job in client.jobs()}


def write_report(run):
    run.put("report", b"done")


def test_a_pickled_scheduler_runs_its_jobs(jobs, client):
    jobs.job("report", every=LONG)(write_report)
    with pickle.loads(pickle.dumps(jobs)).running(client, wait=WAIT_TIMEOUT):
        client.run_job("report", timeout=WAIT_TIMEOUT)
    assert client.kv.get("report").value == b"done"


def test_the_function_stays_as_it_is_and_a_test_can_give_it_a_run(jobs, client):
    def report(run):
        return run.client

    assert jobs.job("report", cron="@daily")(report) is report
    with client.once("report", due=0) as run:
        assert report(run) is client


def test_a_job_that_could_not_run_is_refused_at_its_declaration(jobs, client):
    jobs.job("report", LONG)(print)
    with pytest.raises(InvalidArgumentError, match="already has"):
        jobs.job("/report", LONG)(print)
    with pytest.raises(InvalidArgumentError, match="wrong hour"):
        jobs.job("other", cron="0 24 * * *")
    with pytest.raises(TypeError, match="day"):
        jobs.job("other", LONG)(lambda run, day: None)
    with jobs.running(client), pytest.raises(WrongContextError, match="before its scheduler runs"):
        jobs.job("other", LONG)(print)
    jobs.job("other", LONG)(print)


def test_the_wrong_kind_of_block_starts_nothing(jobs, client, run_with_aio_client):
    async def scenario(aio_client):
        with pytest.raises(TypeError, match="use `async with`"), jobs.running(aio_client):
            pass
        with pytest.raises(TypeError, match="use `with`"):
            async with jobs.running(client):
                pass
        with pytest.raises(WrongContextError, match=r"aio\.Client"), jobs.running(client):
            pass

    jobs.job("plain", LONG)(print)
    run_with_aio_client(scenario)
    jobs.job("coroutine", LONG)(scenario)
    with pytest.raises(TypeError, match="'coroutine' is `async def`"), jobs.running(client):
        pass
    with pytest.raises(TypeError, match="client must be"):
        jobs.running("127.0.0.1:2379")
    assert client.job_status() == []


@pytest.mark.parametrize(
    ("error", "state", "reason"),
    [
        (SystemExit(), "succeeded", ""),
        (SystemExit(0), "succeeded", ""),
        (SystemExit(2), "failed", "SystemExit"),
        (SystemExit("no disk"), "failed", "SystemExit"),
        (asyncio.CancelledError(), "failed", "CancelledError"),
    ],
    ids=repr,
)
def test_an_exit_ends_only_its_run(jobs, client, error, state, reason):
    @jobs.job("report", LONG)
    def report(_):
        raise error

    with jobs.running(client):
        runs = [client.run_job("report") for _ in range(2)]
    assert [(run.state, run.reason) for run in runs] == [(state, reason)] * 2


def test_the_end_of_the_block_waits_for_its_runs_and_leaves_other_jobs_alone(jobs, client, until):
    began, threads = threading.Event(), []

    @jobs.job("report", LONG)
    def report(run):
        threads.append(threading.current_thread())
        began.set()
        assert not run.wait_lost(timeout=0.3)

    with client.once("other", due=0) as other:
        with pytest.raises(SystemExit), jobs.running(client, wait=WAIT_TIMEOUT):
            client.request_run("report")
            assert began.wait(WAIT_TIMEOUT)
            sys.exit()
        assert other.is_held()
    assert states(client) == {"other": "succeeded", "report": "succeeded"}
    assert not threads[0].is_alive()
    until(lambda: not client.job_status()[-1].hosts)
    with jobs.running(client):
        assert client.run_job("report").attempt == 2


def test_the_end_of_the_block_interrupts_a_run_that_outlasts_the_wait(jobs, client):
    began, reasons = threading.Event(), []

    @jobs.job("report", LONG)
    def report(run):
        began.set()
        run.wait_lost()
        reasons.append(run.loss_reason)

    with jobs.running(client, wait=0.01):
        client.request_run("report")
        assert began.wait(WAIT_TIMEOUT)
    assert (reasons, states(client)) == (["stopped"], {"report": "interrupted"})


def test_a_client_may_close_in_the_block_but_not_before(jobs, client, caplog):
    jobs.job("report", LONG)(print)
    with jobs.running(client):
        client.close()
    with pytest.raises(ClosedError), jobs.running(client):
        pass
    assert "no longer scheduled" not in caplog.text


def test_no_job_goes_on_if_the_system_has_no_thread_for_one(jobs, client, monkeypatch, until):
    start, started = threading.Thread.start, []

    def refuse_the_second(thread):
        if thread.name == "job second":
            raise RuntimeError("can't start new thread")
        started.append(thread)
        start(thread)

    jobs.job("first", LONG)(print)
    jobs.job("second", LONG)(print)
    monkeypatch.setattr(threading.Thread, "start", refuse_the_second)
    with pytest.raises(RuntimeError), jobs.running(client):
        pass
    (first,) = (thread for thread in started if thread.name == "job first")
    until(lambda: not first.is_alive())
    jobs.job("third", LONG)(print)


def test_an_async_block_lets_both_kinds_finish_with_their_own_api_and_its_context(jobs, run_with_aio_client):
    tenant, began = contextvars.ContextVar("tenant"), threading.Semaphore(0)

    @jobs.job("plain", LONG)
    def plain(run):
        began.release()
        assert isinstance(run.client, Client)
        assert not run.wait_lost(timeout=0.3)
        with run.client.lock("outbox"):
            run.client.kv.put(run.client.key("done", "plain"), tenant.get())

    @jobs.job("coroutine", LONG)
    async def coroutine(run):
        began.release()
        assert not await run.wait_lost(timeout=0.3)
        await run.client.kv.put(run.client.key("done", "coroutine"), tenant.get())

    async def scenario(client):
        tenant.set("ann")
        async with jobs.running(client, wait=WAIT_TIMEOUT):
            for name in "plain", "coroutine":
                await client.request_run(name)
                assert await asyncio.to_thread(began.acquire, timeout=WAIT_TIMEOUT)
        gc.collect()  # the blocking client must not close the other when it is deleted
        assert [job.state for job in await client.jobs()] == ["succeeded"] * 2
        assert [each.value for each in (await client.kv.list(client.below("done"))).kvs] == [b"ann"] * 2
        assert not [task for task in asyncio.all_tasks() if task.get_name().startswith("job ")]

    run_with_aio_client(scenario)


def test_closing_an_async_client_waits_for_the_locks_of_its_plain_jobs(jobs, run_with_aio_client, other_client):
    began, seen = threading.Event(), []

    @jobs.job("report", LONG)
    def report(run):
        with run.client.lock("outbox") as lock:
            began.set()
            lock.wait_lost()
            seen.append(other_client.try_lock("outbox"))

    async def scenario(client):
        async with jobs.running(client):
            await client.request_run("report")
            assert await asyncio.to_thread(began.wait, WAIT_TIMEOUT)
            await client.close()

    run_with_aio_client(scenario)
    assert (seen, states(other_client)) == ([None], {"report": "interrupted"})


@pytest.mark.parametrize("how", ["the wait runs out", "the end is cancelled", "the time limit"])
def test_an_async_job_is_cancelled_when(jobs, run_with_aio_client, other_client, how):
    async def scenario(client):
        began, was_cancelled = asyncio.Event(), asyncio.Event()

        @jobs.job("report", LONG, time_limit=1 if how == "the time limit" else None)
        async def report(_):
            began.set()
            try:
                await asyncio.Event().wait()
            finally:
                was_cancelled.set()

        async def serve():
            async with jobs.running(client, wait=0.01 if how == "the wait runs out" else 600):
                await client.request_run("report")
                await began.wait()
                if how == "the end is cancelled":
                    asyncio.get_running_loop().call_soon(task.cancel)

        task = asyncio.create_task(serve())
        await was_cancelled.wait()
        await asyncio.wait([task])
        assert task.cancelled() == (how == "the end is cancelled")
        await (await client.lock("report")).unlock()

    run_with_aio_client(scenario)
    assert states(other_client) == {"report": "failed" if how == "the time limit" else "interrupted"}


def test_a_block_starts_and_ends_while_etcd_is_unavailable(jobs, etcd):
    async def main():
        async with aio.Client(etcd.endpoint, lazy=True) as client, jobs.running(client, wait=600):
            await asyncio.sleep(0)

    jobs.job("report", 0.1)(print)
    etcd.freeze()
    with Client(etcd.endpoint, lazy=True) as client, jobs.running(client, wait=600):
        pass
    asyncio.run(main())


PROGRAM = f"""
import os, subprocess, threading, time
from gocore_etcd import Client, Scheduler
jobs = Scheduler()
declare = jobs.job("report", {LONG})
"""


def test_a_forked_child_neither_stops_the_jobs_nor_ends_a_run(script):
    code, out, err = script.run(
        f"""{PROGRAM}
@declare
def report(run):
    if os.fork() == 0:
        sys.exit()
    os.wait()
    run.put("/still", "held")

with Client(ENDPOINT, prefix=PREFIX) as client, jobs.running(client):
    if os.fork() == 0:
        jobs.job("child", {LONG})(lambda run: None)
        with Client(ENDPOINT, prefix=PREFIX + "/child") as own, jobs.running(own):
            print(own.run_job("child").state, flush=True)
        sys.exit()
    assert os.wait()[1] == 0
    print(client.run_job("report").state)
""",
        "-W",
        "ignore",
    )
    assert (code, out.split(), err) == (0, ["succeeded"] * 2, "")


def test_a_plain_job_finishes_although_an_exit_cancels_all_tasks(script, other_client):
    code, _, err = script.run(f"""{PROGRAM}
import asyncio, signal
from gocore_etcd import aio

@declare
def report(run):
    os.kill(os.getpid(), signal.SIGTERM)
    run.wait_lost(timeout=0.5)

async def main():
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, sys.exit)
    async with aio.Client(ENDPOINT, prefix=PREFIX) as client, jobs.running(client, wait=600):
        await client.request_run("report")
        await asyncio.Event().wait()

asyncio.run(main())
""")
    assert (code, states(other_client)) == (0, {"report": "succeeded"}), err


def test_under_gevent_a_job_is_a_greenlet_that_can_start_a_process(script, require_package):
    require_package("gevent")
    code, out, err = script.run(
        f"""from gevent import monkey; monkey.patch_all()
{PROGRAM}
began = threading.Event()

@declare
def report(run):
    began.set()
    time.sleep(0.3)
    sys.exit(subprocess.call(["true"]))

with Client(ENDPOINT, prefix=PREFIX) as client:
    with jobs.running(client, wait=600):
        client.request_run("report")
        began.wait()
    print(client.jobs()[0].state)
""",
        "-W",
        "ignore",
    )
    assert (code, out, err) == (0, "succeeded\n", "")


def test_a_cancelled_scope_of_anyio_lets_the_runs_finish(jobs, run_with_aio_client, require_package, other_client):
    require_package("anyio")
    import anyio

    async def scenario(client):
        began, ending = asyncio.Event(), asyncio.Event()

        @jobs.job("report", every=LONG)
        async def report(_):
            began.set()
            await ending.wait()
            # The scope repeats its cancellation in each iteration of the loop.
            await client.kv.put(client.key("report"), "done")

        async def serve(task_status):
            async with jobs.running(client, wait=WAIT_TIMEOUT):
                task_status.started()
                try:
                    await anyio.sleep_forever()
                finally:
                    ending.set()

        async with anyio.create_task_group() as group:
            await group.start(serve)
            await client.request_run("report")
            await began.wait()
            group.cancel_scope.cancel()

    run_with_aio_client(scenario)
    assert states(other_client) == {"report": "succeeded"}
