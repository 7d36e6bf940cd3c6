"""Watches. They report every change once and in order, also after a lost connection."""

from __future__ import annotations

import itertools
import logging
import os
import threading
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from time import monotonic
from typing import Any, Generic, Self, TypeAlias, TypeVar

import gocore_etcd
from gocore_etcd import Change, Changes, Key, KeyValue, Range

from . import etcdrpc
from ._connection import Connected, Connection, blocking
from .events import Event, new_event
from .exceptions import Etcd3Exception, RevisionCompactedError, RpcError, WatchTimedOut

T = TypeVar("T")
Cancel: TypeAlias = Callable[[], None]

_MAX_EVENTS = 1000
"""A response takes no further revision once it has this many events."""

_log = logging.getLogger(__name__)


@dataclass
class WatchResponse:
    """The events of one or more whole revisions. The header has the last of these."""

    header: etcdrpc.ResponseHeader
    events: list[Event]


class _Stream:
    """A watch of gocore_etcd as a source of responses."""

    def __init__(  # noqa: PLR0917
        self,
        connection: Connection,
        key: Key,
        range_end: Key | None = None,
        start_revision: int | None = None,
        progress_notify: bool = False,  # noqa: ARG002 - gocore_etcd keeps the progress to itself
        filters: Iterable[int] | None = None,
        prev_kv: bool = False,
    ) -> None:
        self._connection = connection  # which is closed when nothing refers to it
        self._failure: gocore_etcd.EtcdError | None = None
        self.is_cancelled = False
        left_out = set(map(etcdrpc.WatchCreateRequest.FilterType, filters or ()))
        with connection.use() as client:
            try:
                self._watch = client.kv.watch(
                    Range.between(key or b"\0", range_end or b""),
                    start_revision=start_revision or 0,
                    prev_kv=bool(prev_kv),
                    no_put=etcdrpc.WatchCreateRequest.NOPUT in left_out,
                    no_delete=etcdrpc.WatchCreateRequest.NODELETE in left_out,
                    lossless=True,
                    snapshot=False,
                )
            except gocore_etcd.DeadlineExceededError as error:
                raise WatchTimedOut(str(error)) from error

    def cancel(self) -> None:
        self.is_cancelled = True
        self._watch.close()

    def next(self, timeout: float | None) -> WatchResponse | None:
        """Wait for changes, and return all that have arrived. None after the end of the watch, which an error is."""
        deadline = None if timeout is None else monotonic() + timeout
        events: list[Event] = []
        with blocking():
            while self._failure is None and len(events) < _MAX_EVENTS:
                wait = 0 if events else None if deadline is None else max(deadline - monotonic(), 0)
                try:
                    update = self._watch.next(timeout=wait)
                except gocore_etcd.DeadlineExceededError:
                    if not events:
                        raise WatchTimedOut from None
                    break
                except gocore_etcd.EtcdError as error:
                    self._failure = error
                else:
                    events += map(_event, update.changes) if isinstance(update, Changes) else ()
            if events:
                return WatchResponse(etcdrpc.ResponseHeader(events[-1].mod_revision), events)
            self._watch.close()
            failure, self._failure = self._failure, None
            if isinstance(failure, gocore_etcd.CompactedError):
                raise RevisionCompactedError(failure.compact_revision or 0) from failure
            if failure is None or isinstance(failure, gocore_etcd.ClosedError):
                return None
            raise failure


def _event(change: Change) -> Event:
    if isinstance(change, gocore_etcd.Put):
        event = etcdrpc.Event(etcdrpc.Event.PUT, change.kv)
    else:
        event = etcdrpc.Event(etcdrpc.Event.DELETE, KeyValue(change.key, b"", 0, change.revision, 0, 0))
    event.prev_kv = getattr(change, "prev_kv", None) or event.prev_kv
    return new_event(event)


class WatchIterator(Generic[T]):
    """The responses or the events of a watch. It ends when the watch is cancelled or its client is closed."""

    def __init__(self, stream: _Stream, split: Callable[[WatchResponse], Iterable[T]]) -> None:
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

    def __init__(self) -> None:
        self._watch_ids = itertools.count()
        self._streams: dict[int, _Stream] = {}
        self._callback_locks: dict[int, threading.Lock] = {}
        """By process, because a fork may leave one locked."""

    def watch_response(self, key: Key, **options: Any) -> tuple[WatchIterator[WatchResponse], Cancel]:
        """Watch a key from now on. Return an iterator over the responses, and a function that cancels the watch.

        The options of all watches are ``range_end``, ``start_revision``, ``filters``, ``prev_kv``, and
        ``progress_notify``, which has no effect. The iterator raises RevisionCompactedError if changes are gone.
        """
        responses = WatchIterator(_Stream(self._connection, key, **options), lambda response: [response])
        return responses, responses.close

    def watch(self, key: Key, **options: Any) -> tuple[WatchIterator[Event], Cancel]:
        """Watch a key as :meth:`watch_response` does, with an iterator over single events."""
        events = WatchIterator(_Stream(self._connection, key, **options), lambda response: response.events)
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

        Each watch has a daemon thread, and the callbacks of a client run one at a time. What they raise is logged.
        """
        watch_id = next(self._watch_ids)
        stream = self._streams[watch_id] = _Stream(self._connection, key, *args, **options)
        name = f"etcd3-watch-{watch_id}"
        threading.Thread(target=self._run_callbacks, args=(watch_id, stream, callback), name=name, daemon=True).start()
        return watch_id

    def cancel_watch(self, watch_id: int) -> None:
        """End a watch with a callback. A call that has begun may finish. No effect if the watch has ended."""
        if stream := self._streams.pop(watch_id, None):
            stream.cancel()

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

    def _run_callbacks(self, watch_id: int, stream: _Stream, callback: Callable[[Any], object]) -> None:
        lock = self._callback_locks.setdefault(os.getpid(), threading.Lock())

        def call(argument: object) -> None:
            try:
                with lock:
                    if not stream.is_cancelled:
                        callback(argument)
            except Exception:  # noqa: BLE001
                _log.exception("the callback of a watch raised")

        try:
            while response := stream.next(None):
                call(response)
        except (Etcd3Exception, RpcError) as error:
            call(error)
        finally:
            self.cancel_watch(watch_id)


def _with_end(prefix: Key, options: dict[str, Any]) -> dict[str, Any]:
    return options | {"range_end": Range.prefix(prefix).end}
