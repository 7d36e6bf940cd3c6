"""lock.py for asyncio: ``python lock_async.py [ENDPOINT]...``."""

import asyncio
import sys

from gocore_etcd.aio import Client, Lock


async def main() -> None:
    """Acquire the lock, work, and release it."""
    async with Client(sys.argv[1:] or ["127.0.0.1:2379"]) as client:
        print("waiting for the lock", flush=True)
        async with client.lock("jobs/report", ttl=10) as lock:
            print(f"holding {lock.key} with fencing token {lock.token}", flush=True)
            revision = await work(client, lock)
            print(f"the report was written at revision {revision}")
        # If the lock was lost, leaving the block has raised LostError.
        print("unlocked")


async def work(client: Client, lock: Lock) -> int:
    """Work for a second, but stop if the lock is lost, because the next owner may start at any moment.

    etcd refuses the write if another client owns the lock by the time it arrives.
    """
    await lock.wait_lost(timeout=1)
    return await lock.put(client.key("reports", "last"), b"all is well")


if __name__ == "__main__":
    asyncio.run(main())
