"""Mistakes that type checkers must report, and what they must accept.

``cargo xtask check`` runs mypy, which fails if there is no mistake to ignore.
"""

import asyncio

from pydantic import BaseModel

from gocore_etcd import Client, Run, Subscription, _native, aio, config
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


def renew_that_lists_leases(client: _native.Client) -> Call[float]:
    return Call("leases.renew", lambda: _native.leases_list(client, None), unchanged_result)  # type: ignore[misc]


class Settings(BaseModel):
    host: str


def pydantic_class_or_instance_as_defaults() -> tuple[Settings, Settings]:
    return config.Manager("shop", Settings).get(), config.Manager("shop", Settings(host="a")).get()
