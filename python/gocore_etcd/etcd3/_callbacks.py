"""The thread that runs the callbacks of a client's watches, in the order of the changes."""

from __future__ import annotations

import heapq
import logging
import threading
from contextlib import suppress
from contextvars import Context
from operator import itemgetter
from typing import TYPE_CHECKING, Any

from gocore_etcd import ClosedError
from gocore_etcd._internal.process.failure_text import substitute_traceback
from gocore_etcd._internal.process.threads import OneShotEvent, RLock
from gocore_etcd._internal.waiting import dispatch

from ._stream import Item, Stream, WatchResponse

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from gocore_etcd._native import Answer

_READ_AHEAD = 100
"""How many responses of each watch a round takes. Each round visits all watches, so it should serve many responses."""

_log = logging.getLogger("gocore_etcd.etcd3.watch")


class _Watch(dispatch.Waiter):
    """A watch with its callback."""

    def __init__(self, stream: Stream, callback: Callable[[Any], object], wake: Callable[[], None]) -> None:
        self.stream, self._callback, self._wake = stream, callback, wake
        self._is_waiting = False

    def wake_when_ready(self) -> None:
        if not self._is_waiting:
            self._is_waiting = True
            try:
                dispatch.state_unless_exiting("kv.watch").post(self.stream.ready().start(), self)
            except ClosedError:
                self.stream.cancel()
                self._wake()

    def complete(self, _answer: Answer) -> None:
        self._is_waiting = False
        self._wake()

    def until(self, revision: int) -> Iterator[tuple[int, _Watch, Item]]:
        """Take the items up to a revision."""
        while self.stream.read_ahead(1) and (its := _revision(self.stream.arrived[0])) <= revision:
            yield its, self, self.stream.arrived.popleft()

    def call(self, item: Item) -> None:
        try:
            if not self.stream.is_cancelled:
                self._callback(item)
        except BaseException:  # noqa: BLE001 - SystemExit too, because the other watches need this thread
            if (substitute := substitute_traceback()) is None:
                _log.exception("the callback of a watch raised")
            else:
                _log.error("the callback of a watch raised\n%s", substitute)


class Callbacks:
    """The watches with callbacks of one client in one process. Their daemon thread ends with the last of them."""

    def __init__(self) -> None:
        self._process = dispatch.process_state()
        self._lock = RLock()
        self._watches: dict[int, _Watch] = {}
        self._has_thread = False
        self._woken = OneShotEvent()

    def add(self, watch_id: int, stream: Stream, callback: Callable[[Any], object]) -> None:
        """Pass the items of a stream to a callback."""
        with self._lock:
            if not self._has_thread:
                Context().run(threading.Thread(target=self._run, name="etcd3-watch", daemon=True).start)
                self._has_thread = True
            self._watches[watch_id] = _Watch(stream, callback, self._wake)
        self._wake()

    def cancel(self, watch_id: int) -> None:
        """End a watch, if there is one with this id."""
        if watch := self._watches.get(watch_id):
            watch.stream.cancel()
            self._wake()

    def _wake(self) -> None:
        # The event is a lock that each wait takes again. It may be free already.
        with suppress(RuntimeError):
            self._woken.set()

    def _run(self) -> None:
        # A callback may have forked.
        while self._process is dispatch.process_state() and (watches := self._open_watches()):
            # Changes arrive in the order of their revisions. So when one was seen, a later look at any watch finds
            # those before it, while the same look may have passed that watch too early.
            newest = [_revision(each.stream.arrived[-1]) for each in watches if each.stream.read_ahead(_READ_AHEAD)]
            if newest:
                revision = max(newest)
                for _, watch, item in heapq.merge(*(each.until(revision) for each in watches), key=itemgetter(0)):
                    watch.call(item)
            elif not any(each.stream.has_ended for each in watches):
                for each in watches:
                    each.wake_when_ready()
                self._woken.wait(next(filter(None, (each.stream.check_outage() for each in watches)), -1))

    def _open_watches(self) -> list[_Watch]:
        with self._lock:
            for watch_id, watch in list(self._watches.items()):
                if watch.stream.is_cancelled or (watch.stream.has_ended and not watch.stream.arrived):
                    del self._watches[watch_id]
            self._has_thread = bool(self._watches)
            return list(self._watches.values())


def _revision(item: Item) -> int:
    """Return the position of an item. An error has none, and follows the responses of its watch at once."""
    return item.header.revision if isinstance(item, WatchResponse) else 0
