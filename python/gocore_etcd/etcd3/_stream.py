"""A watch of gocore_etcd as a source of responses."""

from __future__ import annotations

from collections import deque
from contextlib import suppress
from dataclasses import dataclass
from time import monotonic
from typing import TYPE_CHECKING, TypeAlias

import gocore_etcd
from gocore_etcd import Change, Changes, Connected, Key, KeyValue, Range
from gocore_etcd._internal.kv.calls import WatchOptions
from gocore_etcd._internal.waiting.call import run_sync

from . import etcdrpc
from ._connection import OUTAGE_WARNING_DELAY, Connection, blocking, exception_for
from .events import Event, new_event
from .exceptions import ConnectionTimeoutError, RevisionCompactedError, WatchTimedOut

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gocore_etcd._internal.waiting.call import Call
    from gocore_etcd._native import EventStream


_MAX_REVISIONS = 1000
"""etcd puts at most this many past revisions into one response."""


@dataclass
class WatchResponse:
    """The events of one revision, which the header has.

    Only the changes from before the start of a watch with a ``start_revision`` come together, as etcd sends them.
    """

    __module__ = "gocore_etcd.etcd3.watch"

    header: etcdrpc.ResponseHeader
    events: list[Event]


Item: TypeAlias = WatchResponse | Exception
"""A response, or the error that has ended the watch."""


class Stream:
    """The responses of one watch."""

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
        self._is_connected = True
        self._started_at = 0
        self.arrived: deque[Item] = deque()
        self.has_ended = self.is_cancelled = False
        left_out = set(map(etcdrpc.WatchCreateRequest.FilterType, filters or ()))
        keys = Range.between(key or b"\0", range_end or b"")
        request = etcdrpc.WatchCreateRequest
        options = WatchOptions(
            prev_kv=bool(prev_kv),
            no_put=request.NOPUT in left_out,
            no_delete=request.NODELETE in left_out,
            lossless=True,
            tolerate_proxy=True,
        )
        try:
            with connection.use_for_watch() as client:
                if start_revision:
                    # This also raises the error of an outage. A missing permission is reported by the watch.
                    with suppress(gocore_etcd.PermissionDeniedError):
                        self._started_at = client.kv.list(Range.key(keys.first, count_only=True)).revision
                    self._events = client.kv._watch(keys, start_revision, options)  # noqa: SLF001
                else:
                    self._events = run_sync(client.kv._watch_from_now(keys, options))  # noqa: SLF001
        except ConnectionTimeoutError as error:
            raise WatchTimedOut(*error.args) from error.__cause__

    @property
    def native(self) -> EventStream[object]:
        """What ``EventStream.find_ready`` takes."""
        return self._events._stream  # noqa: SLF001

    def cancel(self) -> None:
        """End the watch. Any thread may call this."""
        self.is_cancelled = True
        self._events.close()

    def read_ahead(self, count: int) -> bool:
        """Fill ``arrived`` with up to ``count`` items, and return whether it has any. Never waits.

        gocore_etcd delivers each revision alone, but python-etcd3 passes on etcd's responses, in which the revisions
        from before the start of the watch come in batches. So these are merged again, as far as they have arrived.
        """
        is_batch_open = False  # whether the last response can take another past revision
        revisions_in_batch = 0
        try:
            while (len(self.arrived) < count or is_batch_open) and not self.has_ended and self._events.fill():
                update = self._events.pop()
                if isinstance(update, Changes) and update.changes:
                    is_past = update.revision <= self._started_at
                    joins_batch = is_past and is_batch_open
                    self._append_or_merge(update, merge=joins_batch)
                    revisions_in_batch = revisions_in_batch + 1 if joins_batch else 1
                    is_batch_open = is_past and revisions_in_batch < _MAX_REVISIONS
                elif isinstance(update, Connected):
                    self._is_connected = update.connected
        except gocore_etcd.EtcdError as error:
            if not isinstance(error, gocore_etcd.ClosedError):
                self.arrived.append(_translated(error))
            self.has_ended = True
            self._events.close()
        return bool(self.arrived)

    def _append_or_merge(self, update: Changes, *, merge: bool) -> None:
        """Append a response to ``arrived``. With ``merge``, it replaces the last one, and begins with its events."""
        events = [_event(change) for change in update.changes]
        if merge and isinstance(last := self.arrived.pop(), WatchResponse):
            events = last.events + events
        self.arrived.append(WatchResponse(etcdrpc.ResponseHeader(update.revision), events))

    def ready(self, seconds: float | None = None) -> Call[None]:
        """Return a call that ends when there may be something to read."""
        return self._events.ready(seconds)

    def wait(self, seconds: float | None) -> bool:
        """Wait for at most ``seconds`` until there may be something to read. Return False if the watch was closed."""
        with blocking(), suppress(gocore_etcd.DeadlineExceededError):
            try:
                run_sync(self.ready(seconds))
            except gocore_etcd.ClosedError:
                return False
        return True

    def check_outage(self) -> float | None:
        """Warn of an outage. Return in how many seconds to check again, or None while the watch is connected."""
        if self._is_connected:
            return None
        self._connection.warn_of_outage()
        return OUTAGE_WARNING_DELAY

    def next(self, timeout: float | None) -> WatchResponse | None:
        """Wait for the next response. Raise the error that ends the watch once, and return None after the end."""
        deadline = None if timeout is None else monotonic() + timeout
        while not self.read_ahead(1):
            left = None if deadline is None else deadline - monotonic()
            if self.has_ended:
                return None
            if left is not None and left <= 0:
                raise WatchTimedOut
            if not self.wait(min((each for each in (left, self.check_outage()) if each is not None), default=None)):
                return None
        item = self.arrived.popleft()
        if isinstance(item, Exception):
            raise item
        return item


def _translated(error: gocore_etcd.EtcdError) -> Exception:
    if isinstance(error, gocore_etcd.CompactedError):
        translated: Exception = RevisionCompactedError(error.compact_revision or 0)
    else:
        translated = exception_for(error)
    translated.__cause__ = error
    return translated


def _event(change: Change) -> Event:
    if isinstance(change, gocore_etcd.Put):
        event = etcdrpc.Event(etcdrpc.Event.PUT, change.kv)
    else:
        event = etcdrpc.Event(etcdrpc.Event.DELETE, KeyValue(change.key, b"", 0, change.revision, 0, 0))
    event.prev_kv = getattr(change, "prev_kv", None) or event.prev_kv
    return new_event(event)
