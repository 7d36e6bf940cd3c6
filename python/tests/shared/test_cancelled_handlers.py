"""An async handler whose task counts as cancelled, which ends its subscription."""

import asyncio
import contextlib
import sys

import pytest

from gocore_etcd import Connected, Snapshot
from gocore_etcd._internal.handlers import handlers_async
from support.task_groups import survive_failed_task_group
from support.watches import loop_until


@pytest.mark.parametrize("has_own_task", [False, True])
def test_after_a_failed_task_group_and_a_timeout_a_subscription_goes_on_or_a_warning_says_why_not(
    run_with_aio_client, caplog, monkeypatch, has_own_task
):
    monkeypatch.setattr(handlers_async, "WARNING_DELAY", 0)

    def warnings():
        return [message for message in caplog.messages if "TaskGroup" in message]

    async def scenario(client):
        later_updates = []

        async def handler(update):
            if isinstance(update, Connected):
                return
            if not isinstance(update, Snapshot):
                later_updates.append(update)
                return
            await client.kv.put(client.key("k"), b"1")
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(None) as deadline:
                    group = survive_failed_task_group()
                    await (asyncio.create_task(group) if has_own_task else group)
                    deadline.reschedule(0)
                    await asyncio.Event().wait()

        with client.kv.watch(client.key("k"), handler):
            await asyncio.wait_for(loop_until(lambda: later_updates or warnings()), 60)
        goes_on = has_own_task or sys.version_info >= (3, 13)
        assert (bool(later_updates), len(warnings())) == (goes_on, 0 if goes_on else 1)

    run_with_aio_client(scenario)


def test_a_loop_that_ends_during_a_handler_logs_nothing(run_with_aio_client, caplog):
    async def scenario(client):
        has_begun = asyncio.Event()

        async def handler(update):
            if isinstance(update, Snapshot):
                has_begun.set()
                await asyncio.Event().wait()

        client.kv.watch(client.key("k"), handler)
        await has_begun.wait()

    run_with_aio_client(scenario)
    assert caplog.messages == []
