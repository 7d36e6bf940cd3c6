"""The base class of watches, and the types of their updates."""

from __future__ import annotations

from typing import TYPE_CHECKING, Generic, TypeAlias, TypeVar

from gocore_etcd._errors import ClosedError
from gocore_etcd._native import Changes, Connected, Delete, Put, Snapshot

if TYPE_CHECKING:
    from gocore_etcd._internal.waiting.events import Events

E = TypeVar("E")

Change: TypeAlias = Put | Delete
"""One change of a key."""

WatchUpdate: TypeAlias = Snapshot | Changes | Connected
"""What a watch on keys yields."""


def check_no_on_error(on_error: object) -> None:
    """Refuse ``on_error`` for a watch without a handler."""
    if on_error is not None:
        raise TypeError("on_error needs a handler: an iterator raises its errors")


class WatchBase(Generic[E]):
    """What blocking and asyncio watches share."""

    def __init__(self, events: Events[E]) -> None:
        self._events = events

    def close(self) -> None:
        """Close the watch, and end the calls that wait for its next update. Never waits. Idempotent."""
        self._events.close()

    def __repr__(self) -> str:
        kind = type(self)
        state = "closed" if self._events.is_closed else "open"
        return f"<{kind.__module__.removesuffix('.watch')}.{kind.__name__} {self._events.op} {state}>"

    def _check_open(self) -> None:
        if self._events.is_closed:
            raise ClosedError(f"{self._events.op}: closed: it was closed by its owner", op=self._events.op)
