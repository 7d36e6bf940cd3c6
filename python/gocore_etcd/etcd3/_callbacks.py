"""The thread that runs the callbacks of a client's watches, in the order of the changes."""

from __future__ import annotations

import heapq
import logging
import threading
from collections import deque
from contextlib import suppress
from contextvars import Context
from operator import attrgetter, itemgetter
from typing import TYPE_CHECKING, Any

from gocore_etcd import ClosedError
from gocore_etcd._internal.process.failure_text import substitute_traceback
from gocore_etcd._internal.process.threads import OneShotEvent, RLock
from gocore_etcd._internal.waiting import dispatch
from gocore_etcd._native import EventStream

from ._stream import Item, Stream, WatchResponse

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from gocore_etcd._native import Answer

_READ_AHEAD = 100
"""How many responses of each watch a round takes. Each round looks at all watches, so it should serve many."""

_log = logging.getLogger("gocore_etcd.etcd3.watch")


class _Watch(dispatch.Waiter):
    """A watch with its callback."""

    def __init__(
        self, watch_id: int, stream: Stream, callback: Callable[[Any], object], wake: Callable[[_Watch], None]
    ) -> None:
        self.watch_id = watch_id
        self.stream, self._callback, self._wake = stream, callback, wake
        self._is_waiting = False

    def wake_when_ready(self) -> None:
        if not self._is_waiting:
            self._is_waiting = True
            try:
                dispatch.state_unless_exiting("kv.watch").post(self.stream.ready().start(), self)
            except ClosedError:
                self.stream.cancel()
                self._wake(self)

    def complete(self, _answer: Answer) -> None:
        self._is_waiting = False
        self._wake(self)

    def is_over(self) -> bool:
        return self.stream.is_cancelled or (self.stream.has_ended and not self.stream.arrived)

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
        self._listed: tuple[list[_Watch], list[EventStream[object]]] | None = None
        """The watches and their native streams. None after a change."""
        self._to_visit: deque[_Watch] = deque()
        self._has_thread = False
        self._woken = OneShotEvent()

    def add(self, watch_id: int, stream: Stream, callback: Callable[[Any], object]) -> None:
        """Pass the items of a stream to a callback."""
        with self._lock:
            if not self._has_thread:
                Context().run(threading.Thread(target=self._run, name="etcd3-watch", daemon=True).start)
                self._has_thread = True
            self._watches[watch_id] = watch = _Watch(watch_id, stream, callback, self._wake)
            self._listed = None
        self._wake(watch)

    def cancel(self, watch_id: int) -> None:
        """End a watch, if there is one with this id."""
        if watch := self._watches.get(watch_id):
            watch.stream.cancel()
            self._wake(watch)

    def _wake(self, watch: _Watch) -> None:
        self._to_visit.append(watch)
        # The event is a lock that each wait takes again. It may be free already.
        with suppress(RuntimeError):
            self._woken.set()

    def _run(self) -> None:
        active: set[_Watch] = set()  # the others wait for their next item
        # A callback may have forked.
        while self._process is dispatch.process_state() and self._update(active):
            # Changes arrive in the order of their revisions. So when one was seen, a later look at any watch finds
            # those before it, while the same look may have passed that watch too early.
            newest = [_revision(each.stream.arrived[-1]) for each in active if each.stream.read_ahead(_READ_AHEAD)]
            if newest:
                revision = max(newest)
                active.update(self._ready_watches())
                due = (each.until(revision) for each in sorted(active, key=attrgetter("watch_id")))
                for _, watch, item in heapq.merge(*due, key=itemgetter(0)):
                    watch.call(item)
            elif not any(each.stream.has_ended for each in active):
                delays = self._put_to_sleep(active)
                self._woken.wait(min(delays, default=-1))

    @staticmethod
    def _put_to_sleep(active: set[_Watch]) -> list[float]:
        """Let all wait for their next item. Those in an outage stay active; return when to check them again."""
        delays = []
        for watch in list(active):
            watch.wake_when_ready()
            if delay := watch.stream.check_outage():
                delays.append(delay)
            else:
                active.remove(watch)
        return delays

    def _ready_watches(self) -> list[_Watch]:
        """Return those that have something to read, which they may not have reported yet."""
        with self._lock:
            if self._listed is None:
                self._listed = list(self._watches.values()), [each.stream.native for each in self._watches.values()]
            watches, streams = self._listed
        return [watches[index] for index in EventStream.find_ready(streams)]

    def _update(self, active: set[_Watch]) -> bool:
        """Add the watches that were woken, and remove those that are over. Return whether the client has any left."""
        with self._lock:
            while self._to_visit:
                active.add(self._to_visit.popleft())
            for watch in [each for each in active if each.is_over()]:
                active.remove(watch)
                self._watches.pop(watch.watch_id, None)
                self._listed = None
            self._has_thread = bool(self._watches)
            return self._has_thread


def _revision(item: Item) -> int:
    """Return the position of an item. An error has none, and follows the responses of its watch at once."""
    return item.header.revision if isinstance(item, WatchResponse) else 0
