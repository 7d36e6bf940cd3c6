"""The members of a cluster and their status, for the blocking API and asyncio."""

from __future__ import annotations

from typing import TYPE_CHECKING

if not TYPE_CHECKING:
    from ._internal.frozen import dataclass
else:
    from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Member:
    """A member of the cluster."""

    id: int
    """The id. etcdctl shows it in hexadecimal digits."""
    name: str
    """Empty if the member was added and has not started yet."""
    client_urls: list[str]
    """The URLs that it advertises to clients."""
    peer_urls: list[str]
    """The URLs at which the other members reach it."""
    is_learner: bool
    """Whether it is a learner, which does not vote."""


@dataclass(frozen=True, slots=True)
class MemberStatus:
    """The status of a member, as the member itself reports it."""

    member: Member
    error: str | None
    """Why the member has not reported its status. The following fields but ``alarms`` are then zero or empty."""
    version: str
    """The version of etcd, such as ``3.6.5``."""
    is_leader: bool
    leader: int
    """The id of the leader that this member knows. 0 if it knows none."""
    revision: int
    """The revision that this member has applied."""
    db_size: int
    """The size of the database file in bytes. The quota applies to it."""
    db_size_in_use: int
    """The bytes of the file that are in use. Defragmenting frees the rest."""
    alarms: list[str]
    """The alarms that this member has raised: ``NOSPACE``, ``CORRUPT``. Each affects the whole cluster.

    An alarm of a member that was removed is shown for all members.
    """
    raft_index: int = 0
    """The index of the last raft entry that this member knows to be committed."""
    raft_term: int = 0
    """The raft term of this member. It grows with each election of a leader."""
