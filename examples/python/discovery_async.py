"""discovery.py for asyncio: ``python discovery_async.py [ENDPOINT]...``."""

import asyncio
import signal
import sys

from gocore_etcd import ServiceEventType
from gocore_etcd.aio import Client


async def main() -> None:
    """Run until the last instance is gone, or until SIGTERM."""
    # A real program goes on: the list can be briefly empty after an outage.
    following = asyncio.ensure_future(follow())
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, following.cancel)
    await asyncio.wait([following])
    if not following.cancelled():
        following.result()


async def follow() -> None:
    """Find an instance, then follow all changes."""
    async with Client(sys.argv[1:] or ["127.0.0.1:2379"]) as client, client.service_view("billing") as view:
        # A local list that is kept up to date. Reading it sends no request.
        print("waiting for an instance", flush=True)
        await view.wait_synced(min_instances=1)
        if instance := view.pick():
            print(f"a request would go to {instance.address}", flush=True)

        # The changes, one by one. The current instances come first.
        instance_count = 0
        async with client.watch_service("billing") as events:
            async for event in events:
                print(f"{event.type.capitalize()} {event.info.id} at {event.info.address}", flush=True)
                match event.type:
                    case ServiceEventType.ADDED:
                        instance_count += 1
                    case ServiceEventType.REMOVED:
                        instance_count -= 1
                if instance_count == 0:
                    break


if __name__ == "__main__":
    asyncio.run(main())
