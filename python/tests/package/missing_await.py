"""Mistakes that type checkers must report, and what they must accept.

``cargo xtask check`` runs mypy, which fails if there is no mistake to ignore.
"""

import asyncio

from pydantic import BaseModel

from gocore_etcd import Client, Run, Scheduler, Subscription, _native, aio, config
from gocore_etcd._internal.waiting.call import Call, unchanged_result


async def unlock_without_await(client: aio.Client) -> None:
    await client.lock("k").unlock()  # type: ignore[attr-defined]


async def create_tasks(endpoint: str) -> aio.Lock:
    client = await asyncio.create_task(aio.Client(endpoint))
    return await asyncio.create_task(client.lock("k"))


async def start_watch_in_a_task(client: aio.Client) -> Subscription:
    return await asyncio.create_task(client.kv.watch("k", print, snapshot=False))


def guard_with_a_run(client: Client, run: Run) -> None:
    client.kv.txn(guard=run)


async def guard_with_an_async_run(client: aio.Client, run: aio.Run) -> None:
    await client.kv.txn(guard=run)


async def jobs_of_both_kinds(jobs: Scheduler, client: aio.Client) -> None:
    @jobs.job("plain", 60)
    def plain(run: Run) -> int:
        return run.client.kv.put("k", "")

    @jobs.job("coroutine", 60)
    async def coroutine(run: aio.Run) -> int:
        return await run.client.kv.put("k", "")

    @jobs.job("wrong", 60)  # type: ignore[type-var]
    def plain_with_the_run_of_asyncio(_run: aio.Run) -> None: ...

    async with jobs.running(client):
        await client.run_on_schedule("plain", 60)(plain)()
        await client.run_on_schedule("coroutine", 60)(coroutine)()
    with jobs.running(client):  # type: ignore[attr-defined]
        pass


def renew_that_lists_leases(client: _native.Client) -> Call[float]:
    return Call("leases.renew", lambda: _native.leases_list(client, None), unchanged_result)  # type: ignore[misc]


class Settings(BaseModel):
    host: str


def pydantic_class_or_instance_as_defaults() -> tuple[Settings, Settings]:
    return config.Manager("shop", Settings).get(), config.Manager("shop", Settings(host="a")).get()
