"""The asyncio client. Each feature, such as locks or leases, adds its methods in a file of its own."""

from __future__ import annotations

import asyncio
from collections import abc
from functools import partial
from typing import TYPE_CHECKING, Any, Self

from gocore_etcd._errors import DeadlineExceededError
from gocore_etcd._internal.client.block_exit import BlockExit
from gocore_etcd._internal.process.forked_task import let_exit
from gocore_etcd._internal.waiting import dispatch
from gocore_etcd._internal.waiting.call_async import run_async
from gocore_etcd._time import DEFAULT, Timeout

from .candidacy import WithCandidacies
from .cluster import WithCluster
from .config_source import WithConfigSources
from .discovery import WithDiscovery
from .election import WithElections
from .job import WithJobs
from .kv import WithKv
from .lease import WithLeases
from .lock import WithLocks
from .registry import WithRegistry

if TYPE_CHECKING:
    from collections.abc import Coroutine, Generator
    from types import TracebackType

    class _Coroutine(Coroutine[Any, Any, "Client"]):
        """Tells type checkers that a task can be created from a client."""

        def send(self, value: Any, /) -> Any: ...
        def throw(self, *error: Any) -> Any: ...
else:
    _Coroutine = object


class Client(
    WithKv,
    WithLeases,
    WithLocks,
    WithJobs,
    WithElections,
    WithCandidacies,
    WithRegistry,
    WithDiscovery,
    WithConfigSources,
    WithCluster,
    _Coroutine,
):
    """A client of an etcd cluster for asyncio, as :class:`gocore_etcd.Client`. ``await`` or ``async with`` connects it.

    >>> async def main():
    ...     client = await Client(endpoint)
    ...     async with client.lock("jobs/cleanup", ttl=10) as lock:
    ...         revision = await lock.put(client.key("cleanup", "last-run"), b"now")
    ...     found = await client.kv.get(client.key("cleanup", "last-run"))
    ...     await client.close()
    ...     return found.value
    >>> asyncio.run(main())
    b'now'

    The arguments and errors are those of :class:`gocore_etcd.Client`.
    """

    def _finish_init(self) -> None:
        self._connecting: dict[asyncio.Task[Any] | None, Coroutine[Any, Any, Client]] = {}
        """For each task that was created from this client, the coroutine that connects it."""

    def __await__(self) -> Generator[Any, None, Self]:
        return self._connect().__await__()

    async def __aenter__(self) -> Self:
        return await self._connect()

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._is_from_parent_process():
            let_exit(error)
        else:
            with BlockExit(self._time_waited_in_outage, error) as timeout:
                await self._close(timeout)

    async def close(self, *, timeout: Timeout = DEFAULT) -> None:  # type: ignore[override]
        """Release everything and close the client, as :meth:`gocore_etcd.Client.close`.

        If cancelled, closing continues in the background. Another call waits for it, and so does program exit.

        To limit the call, pass a ``timeout``. ``asyncio.wait_for`` does not shorten the wait for running work, so it
        can time out before anything is released.
        """
        await self._close(timeout)

    async def _close(self, timeout: Timeout) -> None:
        if self._closed or dispatch.is_exiting():
            return
        if self._handle is None:
            self._closing = self._closed = True
            return
        try:
            await run_async(self._close_call(timeout))
        except DeadlineExceededError:
            self._mark_closed()
            raise

    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> Any:
            # A task calls these two methods of its coroutine. They are not meant for users, so `dir` does not list
            # them.
            if name in {"send", "throw"}:
                return partial(self._resume_connecting, name)
            return object.__getattribute__(self, name)

    def _resume_connecting(self, method: str, *args: object) -> Any:
        # Several tasks may connect the same client, as with `await`.
        task = asyncio.current_task()
        connecting = self._connecting.pop(task, None)
        if connecting is None:
            connecting = self._connect()
        result = getattr(connecting, method)(*args)  # raises if connecting has ended
        self._connecting[task] = connecting
        return result

    async def _connect(self) -> Self:
        if self._handle is None:
            self._check_not_closed("client.connect")
            handle = await run_async(self._connect_call())
            # Another task may have connected or closed the client in the meantime. Then this handle is not used. It
            # closes in the background when it is deleted, so this frame, to which a traceback may refer, must not keep
            # it.
            if self._handle is None and not self._closing:
                self._set_native_client(handle)
            del handle
            self._check_not_closed("client.connect")
        return self


# `asyncio` creates tasks only from instances of `abc.Coroutine`.
abc.Coroutine.register(Client)
