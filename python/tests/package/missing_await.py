"""A mistake that type checkers must report, and what they must accept.

``cargo xtask check`` runs mypy, which fails if there is no mistake to ignore.
"""

import asyncio

from gocore_etcd import aio


async def unlock_without_await(client: aio.Client) -> None:
    await client.lock("k").unlock()  # type: ignore[attr-defined]


async def create_tasks(endpoint: str) -> aio.Lock:
    client = await asyncio.create_task(aio.Client(endpoint))
    return await asyncio.create_task(client.lock("k"))
