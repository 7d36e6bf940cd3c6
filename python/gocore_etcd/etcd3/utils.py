"""Conversions of keys, leases and responses."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from .events import Event
    from .watch import WatchResponse


def to_bytes(maybe_bytestring: str | bytes) -> bytes:
    """Return bytes as they are, and a string as UTF-8."""
    return maybe_bytestring if isinstance(maybe_bytestring, bytes) else maybe_bytestring.encode()


def prefix_range_end(prefix: bytes) -> bytes:
    """Return the end of the range of a prefix: the prefix, with its last byte below 0xff increased by one."""
    head = prefix.rstrip(b"\xff")
    return head[:-1] + bytes([head[-1] + 1]) + prefix[len(head) :] if head else prefix


increment_last_byte = prefix_range_end
"""The name of :func:`prefix_range_end` in python-etcd3 0.12."""


def lease_to_id(lease: Any) -> int:
    """Return the id of a lease, which may be given as its id. 0 for None."""
    return int(getattr(lease, "id", lease) or 0)


def response_to_event_iterator(response_iterator: Iterable[WatchResponse]) -> Iterator[Event]:
    """Return the events of these responses, one by one."""
    return (event for response in response_iterator for event in response.events)
