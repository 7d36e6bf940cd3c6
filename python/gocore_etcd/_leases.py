"""The description of a lease, for the blocking API and asyncio."""

from __future__ import annotations

from typing import TYPE_CHECKING

if not TYPE_CHECKING:
    from ._internal.frozen import dataclass
else:
    from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class LeaseInfo:
    """A lease as etcd knows it."""

    ttl: float
    """How long the lease still lives if it is not renewed, in seconds. etcd counts whole seconds."""
    granted_ttl: float
    """The TTL that the server has granted, in seconds. Each renewal starts it again."""
    keys: list[bytes]
    """The keys under the lease. Empty if they were not requested."""
