"""The blocking watch: an iterator over updates."""

from __future__ import annotations

from time import monotonic
from typing import TYPE_CHECKING, Self, TypeVar

from ._errors import ClosedError
from ._internal.handlers.handlers import THREAD_RUNNER, Subscription
from ._internal.waiting import dispatch
from ._internal.waiting.call import run_sync
from ._internal.waiting.events import NO_EVENT
from ._internal.watch import WatchBase, check_no_on_error
from ._time import DEFAULT, NANOS_PER_SECOND, Timeout, wait_timeout_ns

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import TracebackType

    from ._internal.handlers.handlers import OnError
    from ._internal.waiting.events import Events

E = TypeVar("E")


class Watch(WatchBase[E]):
    """An iterator over updates. As a context manager it is closed at the end.

    Iterating waits for the next update without a timeout, even while etcd is unavailable. Permanent
    errors, such as a missing permission, are raised once; the watch continues, so iterate again. The iteration ends
    when any thread closes the watch. It raises ClosedError when the client was closed, and CompactedError when a
    lossless watch has ended. If threads share a watch, each update goes to one of them.

    Ctrl-C, or an exception of another signal handler, ends the wait. The watch can then be continued. No update is lost
    by that in a ``for`` loop or in :meth:`next`. (The built-in ``next(watch)`` can lose one, if the signal comes after
    it has the update and before it returns.)

    The watch also ends when it is no longer referenced.
    """

    def next(self, *, timeout: Timeout = DEFAULT) -> E:
        """Wait for the next update.

        Args:
            timeout: seconds; no timeout by default. 0 only checks.

        Raises:
            DeadlineExceededError: there was no update within the timeout.
            ClosedError: the watch or its client was closed.
            PermissionDeniedError: and other permanent errors. They are raised once, and the watch
                keeps trying.

        """
        nanos = wait_timeout_ns(self._events.op, timeout)
        return self._next(None if nanos is None or nanos < 0 else monotonic() + nanos / NANOS_PER_SECOND)

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> E:
        try:
            return self._next(None)
        except ClosedError:
            if self._events.is_closed:
                raise StopIteration from None
            raise

    def __enter__(self) -> Self:
        self._check_open()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()

    def _next(self, deadline: float | None) -> E:
        dispatch.check_may_block(self._events.op)
        while (event := self._events.pop()) is NO_EVENT:
            if not self._events.fill():
                run_sync(self._events.ready(None if deadline is None else deadline - monotonic()))
        return event


def iterate_or_subscribe(
    events: Events[E], handler: Callable[[E], object] | None, on_error: OnError | None = None
) -> Watch[E] | Subscription:
    """Return an iterator over the events, or call the handler with each."""
    if handler is not None:
        return Subscription(events, handler, THREAD_RUNNER, on_error).begin()
    check_no_on_error(on_error)
    return Watch(events)


def subscribe(events: Events[E], handler: Callable[[E], object]) -> Subscription:
    """Call the handler with each event on a daemon thread."""
    return Subscription(events, handler, THREAD_RUNNER).begin()
