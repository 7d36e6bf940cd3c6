"""The benchmark process for other Python clients of etcd: ``peer.py ENDPOINT PACKAGE``.

See worker.c for the commands and their numbers. The command ``lock`` is not supported.
"""

from __future__ import annotations

import asyncio
import sys
import threading
import time
from typing import TYPE_CHECKING, Any

from protocol import CONCURRENT_GETS, KEY, commands, prefix, print_durations, repeat

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable


async def run_commands(get: Callable[[], Awaitable[object]]) -> None:
    """Run the commands with a package that uses asyncio."""
    for command, number in commands():
        durations_ns: list[int] = []
        until = time.perf_counter_ns() + number * 1_000_000
        at_once = CONCURRENT_GETS if command == "gets" else 1
        await asyncio.gather(*(repeat(get, until, durations_ns) for _ in range(at_once)))
        print_durations(durations_ns)


async def etcetra(host: str, port: int) -> None:
    """Measure the package etcetra."""
    from etcetra import EtcdClient, HostPortPair  # noqa: PLC0415

    async with EtcdClient(HostPortPair(host, port)).connect() as client:
        await run_commands(lambda: client.get(KEY.decode()))


async def etcd_client(host: str, port: int) -> None:
    """Measure the package etcd-client-py."""
    from etcd_client import Client  # noqa: PLC0415

    async with Client([f"http://{host}:{port}"]).connect() as client:
        await run_commands(lambda: client.get(KEY))


async def aetcd(host: str, port: int) -> None:
    """Measure the package aetcd."""
    from aetcd import Client  # noqa: PLC0415

    async with Client(host=host, port=port) as client:
        await run_commands(lambda: client.get(KEY))


def etcd3(host: str, port: int) -> None:
    """Measure the package etcd3, which blocks."""
    import etcd3 as package  # noqa: PLC0415

    client: Any = package.client(host=host, port=port)
    changed = threading.Condition()
    seen = wanted = 0

    def handle(response: Any) -> None:
        nonlocal seen
        with changed:
            seen += len(response.events)
            if seen >= wanted:
                changed.notify_all()

    def have_arrived() -> bool:
        return seen >= wanted

    for command, number in commands():
        durations_ns: list[int] = []
        if command == "watch":
            client.add_watch_prefix_callback(prefix(number), handle)
        elif command == "events":
            start = time.process_time_ns()
            with changed:
                wanted = number
                changed.wait_for(have_arrived)
                seen = 0
            durations_ns = [time.process_time_ns() - start]
        else:
            until = time.perf_counter_ns() + number * 1_000_000
            start = time.perf_counter_ns()
            while start < until:
                client.get(KEY)
                ended = time.perf_counter_ns()
                durations_ns.append(ended - start)
                start = ended
        print_durations(durations_ns)


def main() -> None:
    """Measure the package that the second argument names."""
    host, _, port = sys.argv[1].removeprefix("http://").partition(":")
    if sys.argv[2] == "etcd3":
        etcd3(host, int(port))
    else:
        peers = {"etcetra": etcetra, "etcd-client-py": etcd_client, "aetcd": aetcd}
        asyncio.run(peers[sys.argv[2]](host, int(port)))


main()
