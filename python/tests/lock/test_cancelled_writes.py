"""Guarded writes that asyncio cancels. tests/tests/kv/late_writes.rs shows that a raised fence stops them."""

import asyncio
import time

import pytest

from gocore_etcd import Op, aio
from support.helpers import Proxy


@pytest.mark.parametrize("call", ["put", "txn"])
def test_the_write_right_after_a_cancelled_one_raises_its_fence(call, endpoint, prefix, until):
    proxy = Proxy(endpoint)

    async def scenario():
        async with aio.Client(proxy.endpoint, prefix=prefix) as client:
            lock, key = await client.lock("report", ttl=600), client.key("text")

            async def write(value):
                if call == "put":
                    return await lock.put(key, value)
                return (await client.kv.txn(then=[Op.put(key, value)], guard=lock)).revision

            before = await write("answered")
            proxy.pause_at(b"cancelled value")
            cancelled = asyncio.create_task(write("cancelled value"))
            await asyncio.to_thread(until, proxy.is_paused)
            # Other work of the loop: the cancelled task runs again only after the next write was sent.
            asyncio.get_running_loop().call_soon(time.sleep, 0.05)
            cancelled.cancel()
            asyncio.get_running_loop().call_later(0.1, proxy.resume)
            after = await write("later")
            assert cancelled.cancelled()
            sessions = await client.kv.list(client.below(".gocore", "sessions"))
            assert len([fence for fence in sessions.kvs if before < fence.mod_revision == after]) == 1
            assert (await client.kv.get(key)).value == b"later"

    asyncio.run(scenario())
