"""Closing a client waits for the work under its locks before it releases them."""

import asyncio
import contextlib
import contextvars
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

from gocore_etcd import Client, ClosedError, DeadlineExceededError, Descriptor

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


def in_empty_context(pool, *call):
    """Make a call on the pool without the caller's context, which a new thread of free-threaded Python inherits."""
    return pool.submit(contextvars.Context().run, *call).result()


def connect_like(client):
    return Client([each["address"] for each in client.status()["endpoints"]], prefix=client.prefix + "-other")


def swallow_in_another_job(client):
    with connect_like(client) as other, other.once("other", due=1e9):
        swallow(client.kv.get, "k")


def swallow_of_another_client(client):
    other = connect_like(client)
    other.close()
    swallow(other.kv.get, "k")


LAST_STEPS = {
    "nothing": ("succeeded", lambda _client, run, _pool: repr(run)),
    "finish": ("succeeded", lambda _client, run, _pool: run.finish()),
    "raises": ("failed", lambda *_: 1 / 0),
    "is_held": ("interrupted", lambda _client, run, _pool: run.is_held()),
    "wait_lost": ("interrupted", lambda _client, run, _pool: run.wait_lost()),
    "remaining": ("interrupted", lambda _client, run, _pool: run.remaining()),
    "catches Closed": ("interrupted", lambda client, *_: swallow(client.kv.get, "k")),
    "is_held in a helper": ("interrupted", lambda _client, run, pool: pool.submit(run.is_held).result()),
    "put in a helper": ("interrupted", lambda _client, run, pool: pool.submit(swallow, run.put, "k", "v").result()),
    "a helper catches Closed": (
        "interrupted",
        lambda client, _run, pool: pool.submit(swallow, client.kv.get, "k").result(),
    ),
    "a helper catches Closed before a request": (
        "interrupted",
        lambda client, _run, pool: pool.submit(swallow, client.kv.watch, "k").result(),
    ),
    "a helper with a job of its own catches Closed": (
        "succeeded",
        lambda client, _run, pool: in_empty_context(pool, swallow_in_another_job, client),
    ),
    "a helper catches Closed of another client": (
        "succeeded",
        lambda client, _run, pool: in_empty_context(pool, swallow_of_another_client, client),
    ),
    "Closed of a helper": ("interrupted", lambda client, _run, pool: pool.submit(client.kv.get, "k").result()),
}


@pytest.mark.parametrize("step", LAST_STEPS)
def test_a_job_that_ends_during_the_wait_has_its_result_unless_it_saw_the_close(client, other_client, pool, step):
    state, last_step = LAST_STEPS[step]
    unrelated = client.lock("unrelated")
    with working(in_block(client.once("k", due=1e9)), lambda run: last_step(client, run, pool)) as (_, outcome):
        closing = pool.submit(client.close)
        assert unrelated.wait_lost(timeout=60)
        swallow(client.kv.get, "what the main thread sees does not count")
    closing.result()
    assert other_client.jobs()[0].state == state
    assert (outcome.exception() is None) == (state == "succeeded")


def test_a_closed_error_in_a_pool_interrupts_a_job_that_has_not_started_its_thread(client, other_client, pool):
    unrelated = client.lock("unrelated")
    with ThreadPoolExecutor(1) as shared:

        def first_job(work):
            with client.once("first", due=1e9) as run:
                shared.submit(lambda: None).result()  # starts the thread, which may inherit this context
                work(run)

        second_job = in_block(client.once("second", due=1e9))
        with working(first_job), working(second_job, lambda _: shared.submit(swallow, client.kv.get, "k").result()):
            closing = pool.submit(client.close)
            assert unrelated.wait_lost(timeout=60)
    closing.result()
    assert [job.state for job in other_client.jobs()] == ["interrupted", "interrupted"]


def test_the_closed_errors_that_the_library_handles_itself_interrupt_no_job(client, other_client, pool, until):
    unrelated, candidacy = client.lock("unrelated"), client.candidacy("candidacy", "me")
    subscription = client.kv.watch("k", lambda _: None)
    states = pool.submit(list, candidacy)
    with working(in_block(client.once("k", due=1e9))):
        with working(lambda work: client.run_as_leader("leader", "me")(work)()):
            closing = pool.submit(client.close)
            assert unrelated.wait_lost(timeout=60)
        states.result()
        until(lambda: subscription._cancelled)
    closing.result()
    assert other_client.jobs()[0].state == "succeeded"


# The state of the job, and a function that prepares what another thread calls while the client closes.
BYSTANDERS = {
    "watch": ("succeeded", lambda client: partial(list, client.kv.watch("k"))),
    "observe": ("succeeded", lambda client: partial(list, client.observe("taken"))),
    "campaign": ("succeeded", lambda client: partial(client.campaign, "taken", "me")),
    "campaign once": ("succeeded", lambda client: partial(client.campaign, "taken", "me", timeout=0)),
    "run_as_leader": ("succeeded", lambda client: client.run_as_leader("taken", "me")(lambda _: None)),
    "resign": ("succeeded", lambda client: client.campaign("free", "me").resign),
    "unlock": ("interrupted", lambda client: client.lock("free").unlock),
    "once": ("interrupted", lambda client: partial(client.once, "other", due=1e9)),
}


@pytest.mark.parametrize("call", BYSTANDERS)
def test_a_thread_that_only_watches_or_campaigns_interrupts_no_job(client, other_client, pool, call):
    state, prepare = BYSTANDERS[call]
    unrelated, bystander = client.lock("unrelated"), prepare(client)
    with other_client.campaign("taken", "other"), working(in_block(client.once("k", due=1e9))):
        closing = pool.submit(client.close)
        assert unrelated.wait_lost(timeout=60)
        with pytest.raises(ClosedError):
            in_empty_context(pool, bystander)
    closing.result()
    assert [job.state for job in other_client.jobs()] == [state]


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


def test_the_handler_of_an_unrelated_lock_interrupts_no_job(client, other_client, pool):
    told = threading.Event()
    with working(in_block(client.lock("other"))) as (lock, _), working(in_block(client.once("k", due=1e9))):
        lock.on_lost(told.set)
        closing = pool.submit(client.close)
        assert told.wait(60)
    closing.result()
    assert other_client.jobs()[0].state == "succeeded"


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
    assert [job.state for job in other_client.jobs()] == (["succeeded"] if kind == "job" else [])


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
