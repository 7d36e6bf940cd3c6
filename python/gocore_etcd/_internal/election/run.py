"""What the blocking and the asyncio version of ``run_as_leader`` share."""

from __future__ import annotations

import logging
import os
from typing import TYPE_CHECKING, Final, TypeVar

from gocore_etcd._election import AGAIN, Again
from gocore_etcd._errors import ClosedError, EtcdError, LostError, WrongContextError
from gocore_etcd._internal.handlers.handlers import is_generator
from gocore_etcd._internal.process.log import emit

if TYPE_CHECKING:
    from collections.abc import Callable

    from gocore_etcd._internal.election.calls import LeadershipBase

T = TypeVar("T")

_MIN_PAUSE: Final = 0.05
_MAX_PAUSE: Final = 2.0


class Backoff:
    """The pauses between runs of the leader's work, and between attempts to resign.

    Without them, work that ends at once would win and resign all the time. After a short run, the pause is twice as
    long as the one before. After a long run there is none.
    """

    def __init__(self) -> None:
        self._next = _MIN_PAUSE

    def pause_after(self, run_duration: float) -> float:
        """Return how long to wait after a run that took ``run_duration`` seconds, in seconds, with jitter."""
        if run_duration >= _MAX_PAUSE:
            self._next = _MIN_PAUSE
            return 0.0
        pause, self._next = self._next, min(2 * self._next, _MAX_PAUSE)
        # Not `random`, which is slow to import.
        return min(pause * (0.9 + 0.2 * os.urandom(1)[0] / 255), _MAX_PAUSE)


def refuse_generator(work: Callable[..., object]) -> None:
    """Raise TypeError for a generator function, or an object that is called as one."""
    for function in (work, type(work).__call__):
        if is_generator(function):
            raise TypeError("the work of a leader must not yield: a generator would run after the call has resigned")


def result_or_again(leadership: LeadershipBase, value: T) -> T | Again:
    """Return what the work has just returned, or ``AGAIN`` if that came after a loss or after ``close``."""
    return AGAIN if leadership._native.was_interrupted() else value  # noqa: SLF001


def report_outage(leadership: LeadershipBase, error: BaseException) -> bool:
    """Return whether the work has raised nothing but errors of an outage, and log them if so."""
    errors = _ungrouped(error)
    if not all(isinstance(each, EtcdError) and each._is_outage for each in errors):  # noqa: SLF001
        return False
    emit(
        logging.WARNING,
        "the work of the leader of %s failed in an outage, and will run again: %s",
        leadership.key,
        errors[0],
    )
    return True


def is_only_loss(error: BaseException) -> bool:
    """Return whether the work has raised nothing but LostError and errors of an outage."""
    others = [each for each in _ungrouped(error) if not isinstance(each, LostError)]
    return all(isinstance(each, EtcdError) and each._is_outage for each in others)  # noqa: SLF001


def _ungrouped(error: BaseException) -> list[BaseException]:
    """Return the exceptions in a group, as a ``TaskGroup`` raises it, or else the exception itself."""
    if isinstance(error, BaseExceptionGroup):
        return [each for member in error.exceptions for each in _ungrouped(member)]
    return [error]


def should_retry(failure: EtcdError) -> bool:
    """Return whether a release should be tried again: unless the client is closed, or this is a forked child."""
    if isinstance(failure, ClosedError | WrongContextError):
        return False
    emit(logging.DEBUG, "trying again after a failure: %s", failure)
    return True


def was_lost(failure: EtcdError) -> bool:
    """Return whether resigning failed because the leadership had been lost before. Other failures do not matter.

    The work is done anyway, and the leadership is released in the background.
    """
    if isinstance(failure, LostError):
        return True
    emit(logging.DEBUG, "resigning after the work failed: %s", failure)
    return False
