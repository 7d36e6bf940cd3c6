"""The results of elections, for the blocking API and asyncio."""

from __future__ import annotations

import enum
from typing import TYPE_CHECKING, Final, TypeAlias

if not TYPE_CHECKING:
    from ._internal.frozen import dataclass
else:
    from dataclasses import dataclass

if TYPE_CHECKING:
    from ._native import _CandidacyState, _LeaderFields


@dataclass(frozen=True, slots=True)
class Leader:
    """The current leader of an election, as every client sees it."""

    identity: str
    """What the leader proclaimed last; before that, the identity it campaigned with."""
    token: int
    """Its fencing token: see :attr:`Leadership.token`."""
    revision: int
    """The revision at which ``identity`` was written."""


@dataclass(frozen=True, slots=True)
class Waiting:
    """The candidacy campaigns and does not lead yet."""

    place: int | None
    """How many candidates are ahead in the queue: 1 when only the leader is. None until it has entered the queue.

    This is an upper bound. The candidates are counted once, when it enters the queue. After that the number drops by
    one whenever the direct predecessor leaves.
    """


@dataclass(frozen=True, slots=True)
class Leading:
    """The candidacy leads."""

    token: int
    """The fencing token."""


@dataclass(frozen=True, slots=True)
class Lost:
    """The candidacy was in the queue or led, and no longer does. It queues again, at the end, as soon as it can.

    Its lease expired because etcd was unreachable for a TTL, or its key was deleted.
    """


@dataclass(frozen=True, slots=True)
class Resigned:
    """The candidacy has ended, because it resigned or its client was closed. No other state follows."""


CandidacyState: TypeAlias = Waiting | Leading | Lost | Resigned
"""The state of a candidacy."""


class Again(enum.Enum):
    """The type of :data:`AGAIN`."""

    AGAIN = "again"

    def __repr__(self) -> str:
        return "AGAIN"


AGAIN: Final = Again.AGAIN
"""Returned by the function passed to ``run_as_leader`` in order to resign, let others lead, and campaign again."""


def convert_leader(answer: _LeaderFields | None) -> Leader | None:
    """Convert the native leader; None if there is no leader."""
    return None if answer is None else Leader(*answer)


def convert_state(state: _CandidacyState) -> CandidacyState:
    """Convert the native state of a candidacy."""
    if state[0] == "waiting":
        return Waiting(state[1])
    if state[0] == "leading":
        return Leading(state[1])
    return Lost() if state[0] == "lost" else Resigned()
