"""Watches. They report every change once and in order, also after a lost connection."""

from __future__ import annotations

import itertools
import os
from collections import deque
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, Generic, Self, TypeAlias, TypeVar

from gocore_etcd import Key, Range

from ._callbacks import Callbacks
from ._connection import Connected
from ._stream import Stream, WatchResponse

if TYPE_CHECKING:
    from .events import Event

__all__ = ["Cancel", "WatchIterator", "WatchResponse", "Watches"]

T = TypeVar("T")
Cancel: TypeAlias = Callable[[], None]

_DEFAULT_TIMEOUT = 8
"""In seconds, as for a request."""


class WatchIterator(Generic[T]):
    """The responses or the events of a watch. It ends when the watch is cancelled or its client is closed."""

    def __init__(self, stream: Stream, split: Callable[[WatchResponse], Iterable[T]]) -> None:
        self._stream, self._split = stream, split
        self._ready: deque[T] = deque()

    def next(self, timeout: float | None = None) -> T | None:
        """Return the next one, or None at the end. Raise WatchTimedOut after ``timeout`` seconds without one."""
        if not self._ready and (response := self._stream.next(timeout)):
            self._ready.extend(self._split(response))
        return self._ready.popleft() if self._ready and not self._stream.is_cancelled else None

    def close(self) -> None:
        """Cancel the watch. Any thread may call this."""
        self._stream.cancel()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        if (item := self.next()) is None:
            raise StopIteration
        return item


class Watches(Connected):
    """The part of a client that watches keys."""

    timeout: float | None

    def __init__(self) -> None:
        self._watch_ids = itertools.count()
        self._callbacks: dict[int, Callbacks] = {}
        """By process, because a forked child has neither the watches nor their thread."""

    def watch_response(self, key: Key, **options: Any) -> tuple[WatchIterator[WatchResponse], Cancel]:
        """Watch a key from now on. Return an iterator over the responses, and a function that cancels the watch.

        The options of all watches are ``range_end``, ``start_revision``, ``filters``, ``prev_kv``, and
        ``progress_notify``, which has no effect. The iterator raises RevisionCompactedError if changes are gone.
        """
        responses = WatchIterator(Stream(self._connection, key, **options), lambda response: [response])
        return responses, responses.close

    def watch(self, key: Key, **options: Any) -> tuple[WatchIterator[Event], Cancel]:
        """Watch a key as :meth:`watch_response` does, with an iterator over single events."""
        events = WatchIterator(Stream(self._connection, key, **options), lambda response: response.events)
        return events, events.close

    def watch_once_response(self, key: Key, timeout: float | None = None, **options: Any) -> WatchResponse:
        """Return the first response of a watch. Raise WatchTimedOut after ``timeout`` seconds without one."""
        responses, cancel = self.watch_response(key, **options)
        try:
            response = responses.next(timeout)
        finally:
            cancel()
        if response is None:
            raise ValueError("the client was closed")
        return response

    def watch_once(self, key: Key, timeout: float | None = None, **options: Any) -> Event:
        """Return the first event of a watch. Raise WatchTimedOut after ``timeout`` seconds without one."""
        return self.watch_once_response(key, timeout, **options).events[0]

    def add_watch_callback(self, key: Key, callback: Callable[[Any], object], *args: Any, **options: Any) -> int:
        """Call ``callback`` with each response of a watch, or with the exception that ends it. Return the watch's id.

        The callbacks of a client run on one daemon thread, in the order of the changes. What they raise is logged. Only
        a watch that catches up can be overtaken: after a ``start_revision``, an outage or 4,096 waiting changes, or for
        about 100 ms if etcd has had a write during this call.
        """
        watch_id, stream = next(self._watch_ids), Stream(self._connection, key, *args, **options)
        # The first update is etcd's confirmation. After a write that overtakes it, the watch would have to catch up.
        stream.wait(self.timeout or _DEFAULT_TIMEOUT)
        self._callbacks.setdefault(os.getpid(), Callbacks()).add(watch_id, stream, callback)
        return watch_id

    def cancel_watch(self, watch_id: int) -> None:
        """End a watch with a callback. A call that has begun may finish. No effect if the watch has ended."""
        if callbacks := self._callbacks.get(os.getpid()):
            callbacks.cancel(watch_id)

    def watch_prefix_response(self, key_prefix: Key, **options: Any) -> tuple[WatchIterator[WatchResponse], Cancel]:
        """Call :meth:`watch_response` for the keys with this prefix."""
        return self.watch_response(key_prefix, **_with_end(key_prefix, options))

    def watch_prefix(self, key_prefix: Key, **options: Any) -> tuple[WatchIterator[Event], Cancel]:
        """Call :meth:`watch` for the keys with this prefix."""
        return self.watch(key_prefix, **_with_end(key_prefix, options))

    def watch_prefix_once_response(
        self, key_prefix: Key, timeout: float | None = None, **options: Any
    ) -> WatchResponse:
        """Call :meth:`watch_once_response` for the keys with this prefix."""
        return self.watch_once_response(key_prefix, timeout, **_with_end(key_prefix, options))

    def watch_prefix_once(self, key_prefix: Key, timeout: float | None = None, **options: Any) -> Event:
        """Call :meth:`watch_once` for the keys with this prefix."""
        return self.watch_once(key_prefix, timeout, **_with_end(key_prefix, options))

    def add_watch_prefix_callback(self, key_prefix: Key, callback: Callable[[Any], object], **options: Any) -> int:
        """Call :meth:`add_watch_callback` for the keys with this prefix."""
        return self.add_watch_callback(key_prefix, callback, **_with_end(key_prefix, options))


def _with_end(prefix: Key, options: dict[str, Any]) -> dict[str, Any]:
    return options | {"range_end": Range.prefix(prefix).end}
