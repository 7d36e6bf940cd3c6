"""The program of ``cargo xtask bench --failures`` for the Python packages: ``failures.py PACKAGE SETTINGS``.

``xtask/bench/src/failures/program.rs`` describes the settings, commands and events. Each class uses its package as
the documents of that package show.
"""

from __future__ import annotations

import asyncio
import importlib
import json
import sys
from contextlib import AsyncExitStack
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine

HOST = "127.0.0.1"
LOCK = "job"
KEY = "/go-core/key"
SERVICE = "/go-core/services/api/"
# The seconds between the renewals of a package that leaves them to its user.
RENEWAL_INTERVAL = 1


@dataclass
class Settings:
    """How to connect. Times are in seconds."""

    port: int
    ttl: int
    timeout: int | None = None
    user: str | None = None
    password: str | None = None
    ca: str | None = None


def emit(event: str, **fields: str) -> None:
    """Print an event."""
    print(json.dumps({"event": event, **fields}), flush=True)


class Program:
    """What the programs for all packages share. Each command is a method."""

    def __init__(self, module: str, settings: Settings) -> None:
        """Import the package."""
        self.package: Any = importlib.import_module(module)
        self.settings = settings
        self.client: Any = None
        self.held: Any = None
        # The `with` blocks of the connection and of the lock, which stay open between commands.
        self.connection = AsyncExitStack()
        self.lock_block = AsyncExitStack()
        self.tasks: list[asyncio.Task[None]] = []

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Run this beside the commands, and report its error."""

        async def report_error() -> None:
            try:
                await work
            except Exception as error:  # noqa: BLE001
                emit("error", message=repr(error))

        self.tasks.append(asyncio.create_task(report_error()))

    async def renew(self) -> None:
        """Do nothing: the package renews its lock itself, or has no call for that."""

    async def watch(self) -> None:
        """Report the keys that change below SERVICE."""

        async def report() -> None:
            async for key in self.changed_keys():
                emit("changed", id=key.removeprefix(SERVICE))
            emit("error", message="the watch has ended")

        self.spawn(report())

    def changed_keys(self) -> AsyncIterator[str]:
        """Watch SERVICE."""
        raise NotImplementedError


class GocoreEtcd(Program):
    """gocore_etcd, with its asyncio interface."""

    async def connect(self) -> None:
        """Connect."""
        settings = self.settings
        client = self.package.Client(f"{HOST}:{settings.port}", username=settings.user, password=settings.password)
        self.client = await self.connection.enter_async_context(client)

    async def lock(self) -> None:
        """Enter the block of the lock."""
        self.held = await self.lock_block.enter_async_context(self.client.lock(LOCK, ttl=self.settings.ttl))
        self.held.on_lost(lambda: emit("lost"))

    async def unlock(self) -> None:
        """Release the lock."""
        await self.held.unlock(timeout=self.settings.timeout)

    async def get(self) -> None:
        """Read a key."""
        await self.client.kv.get(KEY)

    async def register(self) -> None:
        """Register an instance."""
        from gocore_etcd import Descriptor  # noqa: PLC0415

        self.held = await self.client.register(Descriptor("api", "api-1", "10.0.0.5:8080"), ttl=self.settings.ttl)

    async def changed_keys(self) -> AsyncIterator[str]:
        """Watch SERVICE."""
        from gocore_etcd import Changes, Put, Range, Snapshot  # noqa: PLC0415

        async with self.client.kv.watch(Range.prefix(SERVICE)) as watch:
            async for update in watch:
                if isinstance(update, Snapshot):
                    for kv in update.kvs:
                        yield kv.key.decode()
                elif isinstance(update, Changes):
                    for change in update.changes:
                        if isinstance(change, Put):
                            yield change.kv.key.decode()

    async def close(self) -> None:
        """Close the client."""
        await self.client.close()


class Etcd3(Program):
    """etcd3 and its fork etcd-sdk-python. Their user renews locks and leases, and asks whether a lock is held."""

    @staticmethod
    def call(function: Callable[..., Any], *args: Any, **keywords: Any) -> Awaitable[Any]:
        """Make a call of the package, which blocks."""
        return asyncio.to_thread(function, *args, **keywords)

    @staticmethod
    def encode(text: str) -> str | bytes:
        """Return a key or a value as the package takes it."""
        return text

    async def connect(self) -> None:
        """Connect."""
        settings = self.settings
        login = {"user": settings.user, "password": settings.password, "ca_cert": settings.ca}
        self.client = self.package.client(HOST, settings.port, timeout=settings.timeout, **login)

    async def lock(self) -> None:
        """Enter the block of the lock."""
        self.held = await self.call(self.client.lock(LOCK, ttl=self.settings.ttl).__enter__)

    async def renew(self) -> None:
        """Renew the lock, until it is lost or a call fails."""

        async def renew_while_held() -> None:
            while await self.call(self.held.is_acquired):
                await self.call(self.held.refresh)
                await asyncio.sleep(RENEWAL_INTERVAL)
            emit("not_acquired")

        self.spawn(renew_while_held())

    async def unlock(self) -> None:
        """Release the lock."""
        await self.call(self.held.release)

    async def get(self) -> None:
        """Read a key."""
        await self.call(self.client.get, self.encode(KEY))

    async def register(self) -> None:
        """Put a key with a lease, and renew that, also after errors."""

        async def renew_for_ever() -> None:
            while True:
                await asyncio.sleep(RENEWAL_INTERVAL)
                try:
                    await self.call(lease.refresh)
                except Exception as error:  # noqa: BLE001
                    emit("error", message=repr(error))

        lease = await self.call(self.client.lease, self.settings.ttl)
        await self.call(self.client.put, self.encode(SERVICE + "api-1"), self.encode("10.0.0.5:8080"), lease=lease)
        self.spawn(renew_for_ever())

    async def changed_keys(self) -> AsyncIterator[str]:
        """Watch SERVICE."""
        events, _cancel = await self.call(self.client.watch_prefix, SERVICE)
        while event := await self.call(next, events, None):
            yield self.key_of(event).decode()

    @staticmethod
    def key_of(event: Any) -> bytes:
        """Return the key of a watch event."""
        return event.key

    async def close(self) -> None:
        """Close the client."""
        await self.call(self.client.close)


class Etcd3gw(Etcd3):
    """etcd3gw, which has the calls of etcd3 and uses etcd's HTTP gateway."""

    async def connect(self) -> None:
        """Connect."""
        self.client = self.package.client(HOST, self.settings.port, timeout=self.settings.timeout)

    @staticmethod
    def key_of(event: Any) -> bytes:
        """Return the key of a watch event."""
        return event["kv"]["key"]

    async def close(self) -> None:
        """Tell that the package has no such call."""
        raise NotImplementedError


class Aetcd(Etcd3):
    """aetcd, which has the calls of etcd3 for asyncio."""

    @staticmethod
    def call(function: Callable[..., Any], *args: Any, **keywords: Any) -> Awaitable[Any]:
        """Make a call of the package."""
        return function(*args, **keywords)

    @staticmethod
    def encode(text: str) -> bytes:
        """Return a key or a value as the package takes it."""
        return text.encode()

    async def connect(self) -> None:
        """Connect."""
        settings = self.settings
        client = self.package.Client(HOST, settings.port, settings.user, settings.password, settings.timeout)
        self.client = await self.connection.enter_async_context(client)

    async def lock(self) -> None:
        """Enter the block of the lock."""
        self.held = await self.lock_block.enter_async_context(self.client.lock(LOCK.encode(), ttl=self.settings.ttl))

    async def changed_keys(self) -> AsyncIterator[str]:
        """Watch SERVICE."""
        async for event in await self.client.watch_prefix(SERVICE.encode()):
            yield event.kv.key.decode()


class Etcetra(Program):
    """etcetra. Each `with` block has a connection and a login of its own. A lock cannot be renewed."""

    async def connect(self) -> None:
        """Connect."""
        settings = self.settings
        login = settings.user and self.package.types.EtcdCredential(settings.user, settings.password)
        self.etcd = self.package.EtcdClient(self.package.HostPortPair(HOST, settings.port), credentials=login)
        self.client = await self.connection.enter_async_context(self.etcd.connect())

    async def lock(self) -> None:
        """Enter the block of the lock."""
        await self.lock_block.enter_async_context(self.etcd.with_lock(LOCK, ttl=self.settings.ttl))

    async def unlock(self) -> None:
        """Leave the block of the lock. The package has no timeout for that, but asyncio has."""
        await asyncio.wait_for(self.lock_block.aclose(), self.settings.timeout)

    async def get(self) -> None:
        """Read a key, in a block of its own."""
        async with self.etcd.connect() as client:
            await client.get(KEY)

    async def register(self) -> None:
        """Put a key with a lease, and let the package renew that."""
        lease = await self.client.grant_lease(self.settings.ttl)
        await self.client.put(SERVICE + "api-1", "10.0.0.5:8080", lease=lease)
        self.tasks.append(self.client.create_lease_keepalive_task(lease, RENEWAL_INTERVAL))

    async def changed_keys(self) -> AsyncIterator[str]:
        """Watch SERVICE."""
        async for event in self.client.watch_prefix(SERVICE):
            yield event.key

    async def close(self) -> None:
        """Leave both blocks, which is the only way to close their connections."""
        await self.lock_block.aclose()
        await self.connection.aclose()


class EtcdClientPy(Etcetra):
    """etcd-client-py, which has the calls of etcetra, with bytes."""

    async def connect(self) -> None:
        """Connect."""
        settings = self.settings
        options = self.package.ConnectOptions()
        if settings.user:
            options = options.with_user(settings.user, settings.password)
        self.etcd = self.package.Client([f"http://{HOST}:{settings.port}"], connect_options=options)
        self.client = await self.connection.enter_async_context(self.etcd.connect())

    async def lock(self) -> None:
        """Enter the block of the lock."""
        options = self.package.EtcdLockOption(lock_name=LOCK.encode(), ttl=self.settings.ttl)
        await self.lock_block.enter_async_context(self.etcd.with_lock(options))

    async def get(self) -> None:
        """Read a key, in a block of its own."""
        async with self.etcd.connect() as client:
            await client.get(KEY.encode())

    async def register(self) -> None:
        """Tell that the package cannot put a key with a lease."""
        raise NotImplementedError

    async def changed_keys(self) -> AsyncIterator[str]:
        """Watch SERVICE."""
        async for event in self.client.watch_prefix(SERVICE.encode()):
            yield bytes(event.key).decode()


# For each package, its program and its module.
PROGRAMS: dict[str, tuple[type[Program], str]] = {
    "gocore_etcd": (GocoreEtcd, "gocore_etcd.aio"),
    "etcd3": (Etcd3, "etcd3"),
    "etcd-sdk-python": (Etcd3, "pyetcd"),
    "etcd3gw": (Etcd3gw, "etcd3gw"),
    "aetcd": (Aetcd, "aetcd"),
    "etcetra": (Etcetra, "etcetra"),
    "etcd-client-py": (EtcdClientPy, "etcd_client"),
}


async def main() -> None:
    """Execute the commands, one after the other."""
    program_type, module = PROGRAMS[sys.argv[1]]
    program = program_type(module, Settings(**json.loads(sys.argv[2])))
    while line := await asyncio.to_thread(sys.stdin.readline):
        command = getattr(program, json.loads(line)["do"])
        try:
            await command()
        except NotImplementedError:
            emit("unsupported")
        except Exception as error:  # noqa: BLE001
            emit("failed", message=repr(error))
        else:
            emit("done")


asyncio.run(main())
