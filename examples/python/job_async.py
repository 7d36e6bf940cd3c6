"""The example job.py for asyncio.

``python job_async.py [ENDPOINT]...`` (default: 127.0.0.1:2379). Run it again: within the same hour, it does nothing.
"""

import asyncio
import sys

from gocore_etcd.aio import Client


async def main() -> None:
    """Export, unless another host has started this hour's export."""
    async with Client(sys.argv[1:] or ["127.0.0.1:2379"]) as client:
        # The right to do this hour's run of the job, or None if a client has already started it.
        run = await client.once("export-asyncio", every=3600)
        if run is None:
            print("this hour's export was started before")
            return
        # At most 3 clients hold the lock at once. Its contenders are those that hold it or wait for it.
        async with run, client.lock("exports", ttl=10, limit=3):
            print(f"exporting as one of {sum(each.holds for each in await client.contenders('exports'))}")
            await run.put(client.key("exports", "last"), b"done")
        print("finished")


if __name__ == "__main__":
    asyncio.run(main())
