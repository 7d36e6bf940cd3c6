"""How an awaited call gets its answer: the event loop takes it itself, exactly once, whatever happens.

Each loop has a mailbox, which tracks the calls that wait. Its inbox is the native queue of answers, with a file
descriptor that the loop reads.
"""

import asyncio
import gc
import select
from pathlib import Path

import pytest

from gocore_etcd import PermissionDeniedError, aio
from gocore_etcd._internal.waiting import call_async, dispatch
from support.helpers import enable_auth, interrupt_points, request_count

WAIT_TIMEOUT = 60
"""How long something immediate may take while the machine is busy with other tests, in seconds."""
CONCURRENT_GETS = 33
"""The number of gets that start in one turn of the loop: the first is sent at once, the others share a request."""


@pytest.fixture
def loop():
    loop = asyncio.new_event_loop()
    # Ignore the reports about tasks that the tests leave unfinished.
    loop.set_exception_handler(lambda *_: None)
    yield loop
    if not loop.is_closed():
        loop.close()


def test_an_answer_wakes_no_other_python_thread(endpoint, prefix, loop, monkeypatch):
    async def scenario():
        async with aio.Client(endpoint, prefix=prefix) as client:
            async with client.lock("k", ttl=30) as lock:
                await lock.put(client.key("k"), b"v")
            return (await client.kv.get(client.key("k"))).value

    # The library's dispatcher thread would use this method to deliver an answer.
    monkeypatch.setattr(loop, "call_soon_threadsafe", None)
    assert loop.run_until_complete(scenario()) == b"v"


@pytest.mark.usefixtures("needs_combined_gets")
def test_gets_of_one_turn_share_a_request_and_each_has_its_own_answer(etcd, loop):
    def request_counts():
        return [request_count(etcd.endpoint, method) for method in ("Range", "Txn")]

    async def scenario():
        async with aio.Client(etcd.endpoint) as client:
            kv, keys = client.kv, [f"/k{number}" for number in range(CONCURRENT_GETS)]
            for key in keys[1:]:
                await kv.put(key, key.encode())
            before = request_counts()
            found = await asyncio.gather(*(kv.get(key) for key in keys))
            ranges, txns = (after - then for after, then in zip(request_counts(), before, strict=True))
            assert [kv and kv.value for kv in found] == [None, *(key.encode() for key in keys[1:])]
            return ranges, txns

    # Take the minimum, because a request that gets no answer for a second is sent again.
    ranges, txns = min(loop.run_until_complete(scenario()) for _ in range(3))
    # The first get may be answered before the others start. Then the second one is also sent alone.
    assert (ranges in {1, 2}, txns) == (True, 1)


class RecordingInbox:
    """An inbox that records which operations were postponed in order to start together with others."""

    def __init__(self, inbox):
        self._inbox = inbox
        self.postponed = []

    def post(self, operation, number, postpone):
        self.postponed.append(postpone)
        self._inbox.post(operation, number, postpone)

    def __getattr__(self, name):
        return getattr(self._inbox, name)


@pytest.mark.usefixtures("needs_combined_gets")
def test_only_gets_with_others_in_flight_are_postponed_and_answers_keep_their_order(endpoint, prefix, loop, client):
    async def scenario():
        async with aio.Client(endpoint, prefix=prefix) as other:
            mailbox = dispatch._state.mailboxes[id(loop)]()
            inbox = mailbox._inbox = RecordingInbox(mailbox._inbox)
            ended = []

            async def get(number):
                await other.kv.get(f"/{number}")
                ended.append(number)

            waiting = asyncio.ensure_future(_lock(other))
            await asyncio.sleep(0)
            await get(0)
            await asyncio.gather(*map(get, range(1, 8)), other.kv.put(other.key("k"), b""))
            waiting.cancel()
            return inbox.postponed, ended

    with client.lock("k", ttl=60):
        postponed, ended = loop.run_until_complete(scenario())
    assert postponed[:10] == [False, False, False, True, True, True, True, True, True, False]
    # These share a request. The others may be answered before or after them.
    assert [number for number in ended if number > 2] == [3, 4, 5, 6, 7]


async def _lock(client):
    return await client.lock("k", ttl=60)


def test_one_refused_get_does_not_fail_the_others_of_its_request(etcd, loop):
    enable_auth(etcd.endpoint, "few", "secret", "/mine/")

    async def scenario():
        async with aio.Client(etcd.endpoint, username="few", password="secret") as client:
            keys = [f"/mine/{number}" for number in range(8)]
            return await asyncio.gather(*map(client.kv.get, [*keys, "/other"]), return_exceptions=True)

    *found, refused = loop.run_until_complete(scenario())
    assert found == [None] * 8
    assert isinstance(refused, PermissionDeniedError)
    assert refused.key == "/other"


@pytest.mark.parametrize("interrupted_function", ["deliver", "__call__", "post", "run_async"])
def test_an_interrupt_between_any_two_bytecodes_loses_no_other_answer(
    endpoint, loop, call_with_interrupt, interrupted_function
):
    client = loop.run_until_complete(connect(endpoint))
    for step in interrupt_points():
        gets = [loop.create_task(client.kv.get("/none")) for _ in range(3)]
        all_of_them = loop.create_task(asyncio.wait(gets))
        _, interrupt = call_with_interrupt(
            lambda task=all_of_them: loop.run_until_complete(task),
            step,
            lambda code: code.co_name == interrupted_function and code.co_filename == call_async.__file__,
        )
        # All gets in flight, and a new one, must still be answered.
        loop.run_until_complete(asyncio.wait_for(all_of_them, WAIT_TIMEOUT))
        loop.run_until_complete(asyncio.wait_for(client.kv.get("/none"), WAIT_TIMEOUT))
        # If the interrupt came within a task, that task has raised it.
        failed = [error for each in gets if (error := each.exception()) is not None]
        assert failed in ([], [interrupt])
        mailbox = dispatch._state.mailboxes[id(loop)]()
        assert (mailbox._waiting, mailbox._batchable) == ({}, set())
        del gets, all_of_them, failed
        if interrupt is None:
            break
    assert step > 5, "it was interrupted in the middle"
    loop.run_until_complete(client.close())


@pytest.mark.parametrize("acquired_before_close", [True, False])
def test_a_lock_acquired_for_a_closed_loop_is_released(  # noqa: PLR0917
    endpoint, prefix, loop, client, lock_queue, until, acquired_before_close
):
    held = client.lock("k", ttl=60)
    other = loop.run_until_complete(connect(endpoint, prefix))
    task = loop.create_task(_lock(other))
    # The task needs some turns of the loop until it waits.
    for _ in range(3):
        loop.run_until_complete(asyncio.sleep(0))
    until(lambda: len(lock_queue("k")) == 2)
    if acquired_before_close:
        held.unlock()
        mailbox = dispatch._state.mailboxes[id(loop)]()
        assert select.select([mailbox._inbox.fileno()], [], [], WAIT_TIMEOUT)[0], "the lock is here"
    loop.close()
    if not acquired_before_close:
        held.unlock()
    # This must happen although `task` still exists and waits forever.
    until(lambda: lock_queue("k") == [])
    assert not task.done()
    del task
    asyncio.run(other.close())


def test_program_exit_leaves_no_readable_inbox(endpoint, loop):
    client = loop.run_until_complete(connect(endpoint))
    mailbox = dispatch._state.mailboxes[id(loop)]()
    task = loop.create_task(client.kv.get("/none"))
    # A single turn of the loop, which sends the request. In a second one the answer could already be delivered.
    loop.call_soon(loop.stop)
    loop.run_forever()
    readable, _, _ = select.select([mailbox._inbox.fileno()], [], [], WAIT_TIMEOUT)
    assert readable, "the answer is here"
    mailbox.close()
    assert select.select(readable, [], [], 0)[0] == []
    assert not task.done()
    task.cancel()
    asyncio.run(client.close())


def test_loops_that_come_and_go_leave_nothing_behind(endpoint):
    def descriptors():
        return len(list(Path("/dev/fd").iterdir()))

    client = asyncio.run(connect(endpoint))

    async def get():
        return await client.kv.get("/none")

    gc.collect()
    before, mailboxes = descriptors(), len(dispatch._state.mailboxes)
    for _ in range(20):
        assert asyncio.run(get()) is None
    # The client may have opened a connection in the meantime. Each loop used two descriptors.
    assert descriptors() < before + 20
    assert len(dispatch._state.mailboxes) <= mailboxes
    asyncio.run(client.close())


def test_a_loop_in_a_daemon_thread_is_not_woken_when_the_program_ends(script):
    code, out, err = script.run(
        """
        import asyncio, threading, time
        from gocore_etcd import Client, Range, aio

        async def scenario():
            client = await aio.Client(ENDPOINT, prefix=PREFIX)
            try:
                await client.lock("k", ttl=60)
            except BaseException as error:
                print("woken", error)

        client = Client(ENDPOINT, prefix=PREFIX)
        held = client.lock("k", ttl=60)
        threading.Thread(target=lambda: asyncio.run(scenario()), daemon=True).start()
        while client.kv.list(Range.prefix(client.key("locks", "k"))).count < 2:
            time.sleep(0.01)
        """,
        "-W",
        "ignore",
    )
    assert (code, out) == (0, ""), err


async def connect(endpoint, prefix="/go-core"):
    return await aio.Client(endpoint, prefix=prefix)
