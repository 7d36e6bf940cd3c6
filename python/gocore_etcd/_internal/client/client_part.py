"""The objects behind ``client.kv``, ``client.leases`` and ``client.cluster``."""

from __future__ import annotations

import weakref
from typing import TYPE_CHECKING, Any, Self

if TYPE_CHECKING:
    from gocore_etcd._internal.client.base import ClientBase


class ClientPart:
    """A group of a client's calls. What a test patches in it applies to all later uses of the client's property.

    It keeps its client alive. So the client keeps only its attributes and a weak reference: in a cycle, a client that
    the program has dropped would stay open until the next garbage collection.
    """

    __slots__ = ("__dict__", "__weakref__", "_client")

    def __init__(self, client: ClientBase) -> None:
        self._client = client

    @classmethod
    def _of(cls, client: ClientBase) -> Self:
        parts = client._parts  # noqa: SLF001
        known = parts.get(cls)
        part: Self | None = known[0]() if known else None
        if part is None:
            part = cls(client)
            if known:
                part.__dict__ = known[1]
            parts[cls] = weakref.ref(part), part.__dict__
        return part


Parts = dict[type, tuple[weakref.ref[Any], dict[str, Any]]]
"""By class: the part that was returned last, and its attributes."""
