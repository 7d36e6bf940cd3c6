"""The benchmark process for the asyncio client: ``worker_async.py ENDPOINT``. The protocol is in worker.c."""

from __future__ import annotations

import asyncio
import sys
import time
from typing import TYPE_CHECKING

from protocol import CONCURRENT_GETS, KEY, commands, prefix, print_durations, repeat

from gocore_etcd import Changes, Range, Snapshot, aio

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from gocore_etcd import WatchUpdate
    from gocore_etcd.aio import Watch


async def cpu_time_for_changes(watch: Watch[WatchUpdate], wanted: int) -> int:
    """Wait for this many changes, and return the processor time used meanwhile."""
    seen, start = 0, time.process_time_ns()
    while seen < wanted:
        update = await anext(watch)
        if isinstance(update, Changes):
            seen += len(update.changes)
    return time.process_time_ns() - start


async def main() -> None:
    """Run the commands. Waiting for the next command blocks the event loop, so nothing else runs meanwhile."""
    async with aio.Client([sys.argv[1]]) as client:
        kv, watch = client.kv, None

        async def lock() -> None:
            await (await client.lock("async", ttl=60)).unlock()

        operations: dict[str, Callable[[], Awaitable[object]]] = {"get": lambda: kv.get(KEY), "lock": lock}
        for command, number in commands():
            durations_ns: list[int] = []
            until = time.perf_counter_ns() + number * 1_000_000
            if command == "watch":
                watch = kv.watch(Range.prefix(prefix(number)))
                while not isinstance(await anext(watch), Snapshot):
                    pass
            elif command == "events" and watch is not None:
                durations_ns = [await cpu_time_for_changes(watch, number)]
            elif command == "gets":
                await asyncio.gather(*(repeat(operations["get"], until, durations_ns) for _ in range(CONCURRENT_GETS)))
            else:
                await repeat(operations[command], until, durations_ns)
            print_durations(durations_ns)


asyncio.run(main())
