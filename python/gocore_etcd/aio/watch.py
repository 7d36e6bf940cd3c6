"""The asyncio watch: an asynchronous iterator over updates."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final, Self, TypeVar

from gocore_etcd._errors import ClosedError
from gocore_etcd._internal.handlers.handlers import Subscription
from gocore_etcd._internal.handlers.handlers_async import EVENT_LOOP_RUNNER
from gocore_etcd._internal.waiting.call_async import run_async
from gocore_etcd._internal.waiting.events import NO_EVENT
from gocore_etcd._internal.watch import WatchBase, check_no_on_error
from gocore_etcd._time import DEFAULT, NANOS_PER_SECOND, Timeout, wait_timeout_ns

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import TracebackType

    from gocore_etcd._internal.handlers.handlers import OnError
    from gocore_etcd._internal.waiting.events import Events

E = TypeVar("E")

UPDATES_PER_TURN: Final = 256
"""How many updates are returned at once before other tasks have their turn."""


class Watch(WatchBase[E]):
    """An iterator over updates, as :class:`gocore_etcd.Watch`, for ``async for``.

    Cancelling a task that waits for the next update, for instance with ``asyncio.wait_for``, loses no update. A watch
    is not bound to an event loop.
    """

    _returned = 0
    """How many updates were returned."""

    async def next(self, *, timeout: Timeout = DEFAULT) -> E:
        """Wait for the next update, as :meth:`gocore_etcd.Watch.next`."""
        nanos = wait_timeout_ns(self._events.op, timeout)
        now = asyncio.get_running_loop().time()
        return await self._next(None if nanos is None or nanos < 0 else now + nanos / NANOS_PER_SECOND)

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> E:
        try:
            return await self._next(None)
        except ClosedError:
            if self._events.is_closed:
                raise StopAsyncIteration from None
            raise

    async def __aenter__(self) -> Self:
        self._check_open()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()

    async def _next(self, deadline: float | None) -> E:
        self._returned += 1
        if self._returned % UPDATES_PER_TURN == 0:
            # Let other tasks run, even if there is always another update.
            await asyncio.sleep(0)
        # Nothing is awaited between taking an update and returning it, so a cancellation loses none.
        while (event := self._events.pop()) is NO_EVENT:
            if not self._events.fill():
                left = None if deadline is None else deadline - asyncio.get_running_loop().time()
                await run_async(self._events.ready(left))
        return event


def iterate_or_subscribe(
    events: Events[E], handler: Callable[[E], object] | None, on_error: OnError | None = None
) -> Watch[E] | Subscription:
    """Return an iterator over the events, or call the handler with each."""
    if handler is not None:
        return Subscription(events, handler, EVENT_LOOP_RUNNER, on_error).begin()
    check_no_on_error(on_error)
    return Watch(events)


def subscribe(events: Events[E], handler: Callable[[E], object]) -> Subscription:
    """Call the handler with each event in the running loop."""
    return Subscription(events, handler, EVENT_LOOP_RUNNER).begin()
