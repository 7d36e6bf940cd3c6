"""The description of a contender, for the blocking API and asyncio."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING, Literal

if not TYPE_CHECKING:
    from ._internal.frozen import dataclass
else:
    from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Contender:
    """A holder of a lock or leadership, or a waiter for it, whichever program it belongs to."""

    kind: Literal["lock", "election"]
    """What it contends for."""
    holds: bool
    """Whether it holds the lock or leads. False if it waits."""
    shared: bool
    """Whether it shares the lock with other holders: a reader, or a contender with a limit above 1."""
    limit: int | None
    """The maximum number of simultaneous holders that it has asked for, if that is above 1."""
    identity: str
    """The identity that a candidate campaigns with. Empty for locks."""
    token: int
    """The fencing token that it has, or will have once it holds."""
    lease: int
    """The id of its lease."""
    host: str
    """The host name of its process. Empty if it is unknown, as for programs that use the Go package go-core/etcd."""
    program: str
    """The name of its program. Empty if it is unknown."""
    pid: int
    """The id of its process. 0 if it is unknown."""
    since: datetime | None
    """When its lease was granted, by the clock of its host. A client's locks of one TTL share a lease."""
