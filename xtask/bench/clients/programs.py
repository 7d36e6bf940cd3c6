"""One side of a comparison with another Python package. src/sizes.rs describes the arguments and the protocol."""

# ruff: noqa: PLC0415 - each environment has only one of the packages

from __future__ import annotations

import asyncio
import resource
import subprocess
import sys
import threading
from typing import TYPE_CHECKING, Any

from protocol import KEY, SelfTimed, serve

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    Call = Callable[[], object]

LARGE_KEY = "/bench/large"
WATCHES = 200
SETTINGS = """\
from dataclasses import dataclass, field
@dataclass
class Settings:
    tenants: dict = field(default_factory=dict)
"""


def children_time_ns() -> int:
    """Return the processor time of the child processes that have ended."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return round((used.ru_utime + used.ru_stime) * 1e9)


def run_program(code: str) -> SelfTimed:
    """Measure the processor time of a whole program."""

    def measure() -> int:
        before = children_time_ns()
        subprocess.run([sys.executable, "-c", code], check=True)  # noqa: S603
        return children_time_ns() - before

    return SelfTimed(measure)


def run_async_program(imports: str, client: str) -> SelfTimed:
    """Measure a program that gets a key with asyncio."""
    return run_program(f"import asyncio\n{imports}\nasync def main():\n async with {client}\nasyncio.run(main())")


class Operations:
    """Each public method prepares an operation, and returns the call that is measured."""

    def __init__(self, endpoint: str, folder: str, size: int) -> None:
        self._file = f"{folder}/size-{size}.yaml"
        self._address = endpoint.removeprefix("http://")
        self._host, port = self._address.split(":")
        self._port = int(port)
        self._service = f"/go-core/services/size-{size}/"
        self._loop = asyncio.new_event_loop()

    def program(self) -> SelfTimed:
        """Connect, get a key and exit."""
        return run_program(f"from gocore_etcd import Client\nwith Client({self._address!r}) as c: c.kv.get({KEY!r})")

    def program_asyncio(self) -> SelfTimed:
        """Do the same with asyncio."""
        client = f"Client({self._address!r}) as c: await c.kv.get({KEY!r})"
        return run_async_program("from gocore_etcd.aio import Client", client)

    def program_etcd_client(self) -> SelfTimed:
        """Do the same with etcd-client-py."""
        client = f"Client(['http://{self._address}']).connect() as c: await c.get({KEY!r})"
        return run_async_program("from etcd_client import Client", client)

    def program_file(self) -> SelfTimed:
        """Read a file into a dataclass and exit."""
        return run_program(
            f"{SETTINGS}from gocore_etcd import config\nconfig.Manager('shop', Settings, path={self._file!r}).read()"
        )

    def program_pyyaml(self) -> SelfTimed:
        """Do the same with PyYAML."""
        return run_program(f"{SETTINGS}import yaml\nSettings(**yaml.load(open({self._file!r}), yaml.CSafeLoader))")

    def get_asyncio(self) -> Call:
        """Get a large value."""
        client = self._ours()
        return self._in_loop(lambda: client.kv.get(LARGE_KEY))

    def get_etcetra(self) -> Call:
        """Do the same with etcetra."""
        client = self._etcetra()
        return self._in_loop(lambda: client.get(LARGE_KEY))

    def events_asyncio(self) -> Call:
        """Watch the service with a handler."""
        from gocore_etcd import Connected, Range

        client, connected = self._ours(), asyncio.Event()

        async def start() -> None:
            client.kv.watch(Range.prefix(self._service), lambda update: type(update) is Connected and connected.set())
            await connected.wait()

        self._loop.run_until_complete(start())
        return self._keep_running(client)

    def events_etcetra(self) -> Call:
        """Watch the service with etcetra."""
        client = self._etcetra()

        async def follow() -> None:
            async for _ in client.watch_prefix(self._service):
                pass

        return self._keep_running(self._loop.create_task(follow()))

    def events_our_etcd3(self) -> Call:
        """Watch the service and other keys with callbacks."""
        from gocore_etcd import etcd3

        return self._watch_many(etcd3.client(self._host, self._port))

    def events_etcd3(self) -> Call:
        """Do the same with python-etcd3."""
        import etcd3

        return self._watch_many(etcd3.client(self._host, self._port))

    def _watch_many(self, client: Any) -> Call:
        for prefix in (self._service, *(f"/bench/quiet/{number}/" for number in range(1, WATCHES))):
            client.add_watch_prefix_callback(prefix, lambda _response: None)
        return lambda: client

    def _ours(self) -> Any:
        from gocore_etcd.aio import Client

        return self._enter(lambda: Client(self._address))

    def _etcetra(self) -> Any:
        from etcetra import EtcdClient, HostPortPair

        return self._enter(lambda: EtcdClient(HostPortPair(self._host, self._port)).connect())

    def _enter(self, connect: Callable[[], Any]) -> Any:
        async def enter() -> Any:
            self._connection = connect()
            return await self._connection.__aenter__()

        return self._loop.run_until_complete(enter())

    def _in_loop(self, call: Callable[[], Awaitable[object]]) -> Call:
        async def run() -> None:
            await call()

        return lambda: self._loop.run_until_complete(run())

    def _keep_running(self, kept: object) -> Call:
        threading.Thread(target=self._loop.run_forever, daemon=True).start()
        return lambda: kept


def main() -> None:
    """Run the commands."""
    endpoint, folder, operation, size = sys.argv[1:]
    serve(getattr(Operations(endpoint, folder, int(size)), operation))


main()
