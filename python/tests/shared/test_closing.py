"""Closing a client waits for the work under its locks before it releases them."""

import asyncio
import contextlib
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from gocore_etcd import ClosedError, DeadlineExceededError, Descriptor

ABANDONED = "whose work still runs"
SHORT_WAIT = 0.2
"""How long to wait to show that something does not happen, in seconds."""

BLOCKS = {
    "lock": lambda client: client.lock("k"),
    "leadership": lambda client: client.campaign("k", "me"),
    "job": lambda client: client.once("k", due=1e9),
}


@pytest.fixture
def pool():
    with ThreadPoolExecutor(8) as pool:
        yield pool


@contextlib.contextmanager
def working(run, last_step=lambda _: None):
    """Call ``run(work)`` on a thread. The work lasts until the end of the block, and then takes its last step."""
    started, may_end, owners = threading.Event(), threading.Event(), []

    def work(owner):
        owners.append(owner)
        started.set()
        may_end.wait()
        last_step(owner)

    with ThreadPoolExecutor() as pool:
        outcome = pool.submit(run, work)
        try:
            assert started.wait(60)
            yield owners[0], outcome
        finally:
            may_end.set()


def in_block(owner):
    def run(work):
        with owner:
            work(owner)

    return run


@pytest.mark.parametrize("kind", [*BLOCKS, "run_as_leader", "leadership of a candidacy"])
def test_the_owner_is_told_and_keeps_its_key_until_its_work_has_ended(client, other_client, pool, until, kind):
    def run(work):
        if kind in BLOCKS:
            in_block(BLOCKS[kind](client))(work)
        elif kind == "run_as_leader":
            client.run_as_leader("k", "me")(work)()
        else:
            candidacy = client.candidacy("k", "me")
            in_block(until(lambda: candidacy.leadership))(work)

    lost = threading.Event()
    with working(run) as (owner, _):
        owner.on_lost(lost.set)
        closing = pool.submit(client.close)
        assert owner.wait_lost(timeout=60)
        with pytest.raises(ClosedError):
            owner.put("k", "v")
        assert lost.wait(60)
        assert owner.loss_reason == "closed"
        assert [each.token for each in other_client.contenders("k")] == [owner.token]
    closing.result()
    assert not other_client.contenders("k")


def test_waiters_instances_and_plain_handles_leave_during_the_wait(client, other_client, pool, until):
    client.register(Descriptor("billing", "1", "billing.test:80"))
    _plain = client.lock("plain", ttl=600)
    with other_client.lock("taken"), working(in_block(client.lock("k"))):
        pool.submit(client.lock, "taken")
        until(lambda: len(other_client.contenders("taken")) == 2)
        pool.submit(client.close)
        until(lambda: len(other_client.contenders("taken")) == 1)
        until(lambda: not other_client.discover("billing") and not other_client.contenders("plain"))
        assert other_client.contenders("k")


def test_a_timeout_of_zero_waits_for_the_release_as_usual(client, other_client):
    lock = client.lock("k")
    client.close(timeout=0)
    assert not lock.is_held()
    assert not other_client.contenders("k")


@pytest.mark.parametrize(("ttl", "timeout"), [(4, 2), (2, 5)], ids=["half of the timeout", "the lease"])
def test_work_that_outlasts_the_wait_is_named_and_gets_no_result(client, other_client, caplog, until, ttl, timeout):  # noqa: PLR0917
    lost = threading.Event()
    with working(in_block(client.once("k", due=1e9, ttl=ttl))) as (run, outcome):
        run.on_lost(lost.set)
        client.close(timeout=timeout)
        assert lost.wait(60)
        until(lambda: any(ABANDONED in line and run.key in line for line in caplog.messages))
    assert isinstance(outcome.exception(), ClosedError)
    until(lambda: other_client.jobs()[0].state == "interrupted")


def test_a_lock_whose_work_outlasts_the_wait_is_kept_even_at_exit(script, other_client):
    code, stdout, stderr = script.run(f"""{PROGRAM}
plain = client.lock("plain", ttl=600)
plain.on_lost(lambda: print("a plain handle is released"))
hold(lock := client.lock("k", ttl=600))
client.close()
ended.set()
client.close()
""")
    assert (code, stdout) == (0, ""), stderr
    assert other_client.contenders("k")
    assert not other_client.contenders("plain")


def test_closing_waits_for_the_block_of_a_daemon_thread(client, other_client):
    started, seen = threading.Event(), []

    def work():
        with contextlib.suppress(ClosedError), client.lock("k") as lock:
            started.set()
            lock.wait_lost()
            time.sleep(SHORT_WAIT)
            seen.extend(each.token == lock.token for each in other_client.contenders("k"))

    threading.Thread(target=work, daemon=True).start()
    assert started.wait(60)
    client.close()
    assert seen == [True]
    assert not other_client.contenders("k")


def swallow(call, *args):
    with contextlib.suppress(ClosedError):
        call(*args)


def then_finish(step):
    return lambda client, run, pool: (step(client, run, pool), run.finish())


def wait_for_handler(_client, run, _pool):
    told = threading.Event()
    run.on_lost(told.set)
    assert told.wait(60)


LAST_STEPS = {
    "nothing": ("interrupted", lambda *_: None),
    "raises": ("interrupted", lambda *_: 1 / 0),
    "finish": ("succeeded", then_finish(lambda _client, run, _pool: repr(run))),
    "fail": ("failed", lambda _client, run, _pool: run.fail("no disk")),
    "catches Closed": ("succeeded", then_finish(lambda client, *_: swallow(client.kv.get, "k"))),
    "is_held": ("interrupted", then_finish(lambda _client, run, _pool: run.is_held())),
    "is_held in a helper": ("interrupted", then_finish(lambda _client, run, pool: pool.submit(run.is_held).result())),
    "wait_lost": ("interrupted", then_finish(lambda _client, run, _pool: run.wait_lost())),
    "remaining": ("interrupted", then_finish(lambda _client, run, _pool: run.remaining())),
    "loss_reason": ("interrupted", then_finish(lambda _client, run, _pool: run.loss_reason)),
    "on_lost": ("interrupted", then_finish(wait_for_handler)),
    "put": ("interrupted", then_finish(lambda _client, run, _pool: swallow(run.put, "k", "v"))),
}


@pytest.mark.parametrize("step", LAST_STEPS)
def test_only_an_explicit_result_counts_and_not_after_the_run_has_reported_the_stop(client, other_client, pool, step):
    state, last_step = LAST_STEPS[step]
    unrelated = client.lock("unrelated")
    with working(in_block(client.once("k", due=1e9)), lambda run: last_step(client, run, pool)) as (_, outcome):
        closing = pool.submit(client.close)
        assert unrelated.wait_lost(timeout=60)
    closing.result()
    assert other_client.jobs()[0].state == state
    assert (outcome.exception() is None) == (state != "interrupted")


def test_one_warning_names_a_run_that_closing_interrupts(client, pool, caplog, until):
    unrelated = client.lock("unrelated")
    with working(in_block(client.once("merge", due=1e9))):
        closing = pool.submit(client.close)
        assert unrelated.wait_lost(timeout=60)
    closing.result()
    until(lambda: "merge" in caplog.text)
    time.sleep(SHORT_WAIT)
    (warning,) = (line for line in caplog.messages if "merge" in line)
    assert "stop_jobs" in warning


NOT_AWAITED = {
    "the caller": "with suppress(ClosedError), client.lock('k'): client.close()",
    "a signal handler": "signal.signal(signal.SIGTERM, lambda *_: client.close())\n"
    "with suppress(ClosedError), client.lock('k'): signal.raise_signal(signal.SIGTERM)",
    "the calling task": "asyncio.run(close_in_block())",
    "a daemon thread at the exit": "hold(client.lock('k'), daemon=True); sys.exit()",
    "a daemon thread in atexit": "hold(client.lock('k'), daemon=True); atexit.register(client.close); sys.exit()",
    "the exit": "lock = client.lock('k').__enter__()",
    "a released lock": "hold(lock := client.lock('k')); lock.unlock(); client.close()",
    "a lost lock": "hold(lock := client.lock('k')); client.kv.delete(client.below('locks'))\n"
    "lock.wait_lost(); client.close()",
}

PROGRAM = """
import asyncio, atexit, signal, sys, threading
from contextlib import suppress
from gocore_etcd import Client, ClosedError, aio

def hold(lock, daemon=False):
    def work():
        with suppress(ClosedError), lock:
            started.set()
            ended.wait()
    threading.Thread(target=work, daemon=daemon).start()
    started.wait()

async def close_in_block():
    with suppress(ClosedError):
        async with aio.Client(ENDPOINT, prefix=PREFIX) as client, client.lock("k"):
            await client.close()

client, started, ended = Client(ENDPOINT, prefix=PREFIX), threading.Event(), threading.Event()
"""


@pytest.mark.parametrize("case", NOT_AWAITED)
def test_closing_does_not_wait_for(script, other_client, case):
    code, _, stderr = script.run(f"{PROGRAM}{NOT_AWAITED[case]}\nended.set()")
    assert code == 0, stderr
    assert ABANDONED not in stderr
    assert not other_client.contenders("k")


@pytest.mark.parametrize("handler_of", ["the run", "a lock in it", "a lock around it"])
def test_a_job_that_on_lost_stops_is_no_success_and_frees_its_locks(client, other_client, pool, handler_of):
    works, stop = threading.Event(), threading.Event()

    def wait_for_stop(owner, name):
        if name == handler_of:
            owner.on_lost(stop.set)
        works.set()
        assert stop.wait(60)

    def work():
        with contextlib.suppress(ClosedError), client.lock("outer") as outer:
            if handler_of == "a lock around it":
                outer.on_lost(stop.set)
            with client.once("k", due=1e9) as run:
                if handler_of == "a lock in it":
                    with contextlib.suppress(ClosedError), client.lock("inner") as inner:
                        wait_for_stop(inner, "a lock in it")
                else:
                    wait_for_stop(run, "the run")

    outcome = pool.submit(work)
    assert works.wait(60)
    client.close()
    outcome.result()
    assert other_client.jobs()[0].state == "interrupted"
    assert not other_client.contenders("outer") + other_client.contenders("inner")


def test_the_handler_of_another_lock_does_not_keep_finish_from_counting(client, other_client, pool):
    told, run = threading.Event(), client.once("k", due=1e9)
    with working(in_block(client.lock("other"))) as (lock, _), working(in_block(run), lambda _: run.finish()):
        lock.on_lost(told.set)
        closing = pool.submit(client.close)
        assert told.wait(60)
    closing.result()
    assert other_client.jobs()[0].state == "succeeded"


def test_the_handler_of_a_lock_around_a_run_keeps_finish_from_counting(client, other_client, pool):
    began, told = threading.Event(), threading.Event()

    def work():
        with client.lock("other") as lock, client.once("k", due=1e9) as run:
            lock.on_lost(told.set)
            began.set()
            told.wait(60)
            run.finish()

    working = pool.submit(work)
    assert began.wait(60)
    client.close()
    assert isinstance(working.exception(), ClosedError)
    assert other_client.jobs()[0].state == "interrupted"


def test_on_lost_can_cancel_a_task_so_that_its_lock_is_released(run_with_aio_client, other_client):
    async def scenario(client):
        holds = asyncio.Event()

        async def work():
            async with client.lock("k") as lock:
                lock.on_lost(task.cancel)
                holds.set()
                await asyncio.Event().wait()

        task = asyncio.create_task(work())
        await holds.wait()
        await client.close()
        await asyncio.wait([task])

    run_with_aio_client(scenario)
    assert not other_client.contenders("k")


def test_closing_finishes_the_writes_of_tasks_that_have_run(run_with_aio_client, other_client):
    async def scenario(client):
        writes = [asyncio.create_task(client.kv.put(client.key("last", str(n)), "stopped")) for n in range(100)]
        await asyncio.sleep(0)
        await client.close()
        await asyncio.gather(*writes)

    run_with_aio_client(scenario)
    assert len(other_client.kv.list(other_client.below("last")).kvs) == 100


@pytest.mark.parametrize("kind", BLOCKS)
def test_closing_waits_for_the_block_of_another_task(run_with_aio_client, other_client, kind):
    async def scenario(client):
        with contextlib.suppress(ClosedError):
            async with await BLOCKS[kind](client):
                closing = asyncio.create_task(client.close())
                await asyncio.sleep(SHORT_WAIT)
                assert await asyncio.to_thread(other_client.contenders, "k")
        await closing

    run_with_aio_client(scenario)
    assert [job.state for job in other_client.jobs()] == (["interrupted"] if kind == "job" else [])


@pytest.mark.parametrize(("asked", "state"), [(None, "succeeded"), ("run", "interrupted"), ("lock", "interrupted")])
def test_a_task_can_finish_its_run_while_closing_waits(run_with_aio_client, other_client, asked, state):
    async def scenario(client):
        lock = await client.lock("other")
        with contextlib.suppress(ClosedError):
            async with await client.once("k", due=1e9) as run:
                closing = asyncio.create_task(client.close())
                stopped = (run if asked == "run" else lock).wait_lost()
                # What another task learns says nothing about this one.
                await (stopped if asked else asyncio.create_task(stopped))
                await run.finish()
        await closing

    run_with_aio_client(scenario)
    assert other_client.jobs()[0].state == state


async def start_leader(client, clean_up):
    """Return the task of a leader that awaits ``clean_up(leadership)`` when it is cancelled."""
    leads = asyncio.Event()

    @client.run_as_leader("k", "me")
    async def work(leadership):
        try:
            leads.set()
            await asyncio.Event().wait()
        finally:
            await clean_up(leadership)

    task = asyncio.create_task(work())
    await leads.wait()
    return task


@pytest.mark.parametrize("was_cancelled", [False, True])
def test_an_async_leader_cleans_up_before_the_next_one_leads(run_with_aio_client, other_client, caplog, was_cancelled):
    seen = []

    async def clean_up(leadership):
        leadership.on_lost(lambda: seen.append("work that is cancelled needs no other signal"))
        await asyncio.sleep(SHORT_WAIT)
        seen.extend(await asyncio.to_thread(other_client.contenders, "k"))

    async def scenario(client):
        task = await start_leader(client, clean_up)
        if was_cancelled:
            task.cancel()
        await client.close()
        assert len(seen) == 1
        with pytest.raises(asyncio.CancelledError if was_cancelled else ClosedError):
            await task

    run_with_aio_client(scenario)
    assert "could be released" not in caplog.text


@pytest.mark.parametrize("end", ["wait", "loss"])
def test_a_cancelled_leader_is_cancelled_again_after_the(run_with_aio_client, end):
    async def scenario(client):
        task = await start_leader(client, lambda _: asyncio.Event().wait())
        task.cancel()
        if end == "loss":
            await client.kv.delete(client.below("elections"))
        else:
            with contextlib.suppress(DeadlineExceededError):
                await client.close(timeout=0.5)
        await asyncio.wait([task], timeout=60)
        assert task.cancelled()

    run_with_aio_client(scenario)


def test_a_job_that_swallows_the_cancellation_of_its_leader_stays_interrupted(run_with_aio_client, other_client):
    async def scenario(client):
        closing = []

        @client.run_as_leader("leader", "me")
        async def work(_leadership):
            async with await client.once("k", due=1e9):
                closing.append(asyncio.create_task(client.close()))
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.Event().wait()

        with pytest.raises(ClosedError):
            await work()
        await closing[0]

    run_with_aio_client(scenario)
    assert other_client.jobs()[0].state == "interrupted"
