"""The events of a watch."""

from __future__ import annotations

from typing import TYPE_CHECKING

from . import etcdrpc

if TYPE_CHECKING:
    from gocore_etcd import KeyValue


class Event:
    """A change of a key. The attributes with ``prev_`` are empty or 0, unless the watch has ``prev_kv``."""

    def __init__(self, event: etcdrpc.Event) -> None:
        self._event = event
        self.key, self.value, self.create_revision, self.mod_revision, self.version, self.lease = _fields(event.kv)
        (
            self.prev_key,
            self.prev_value,
            self.prev_create_revision,
            self.prev_mod_revision,
            self.prev_version,
            self.prev_lease,
        ) = _fields(event.prev_kv)

    def __repr__(self) -> str:
        return f"{type(self)} key={self.key!r} value={self.value!r}"


class PutEvent(Event):
    """A key was written."""


class DeleteEvent(Event):
    """A key was deleted. ``mod_revision`` is the revision of that."""


def new_event(event: etcdrpc.Event) -> Event:
    """Return the event of the right class for a message."""
    return DeleteEvent(event) if event.type == etcdrpc.Event.DELETE else PutEvent(event)


def _fields(kv: KeyValue) -> tuple[bytes, bytes, int, int, int, int]:
    return kv.key, kv.value, kv.create_revision, kv.mod_revision, kv.version, kv.lease
