"""What the blocking and the asyncio version of ``run_as_leader`` share."""

from __future__ import annotations

import logging
import random
from typing import Final

from gocore_etcd._errors import EtcdError, LostError
from gocore_etcd._internal.shared.log import emit

_MIN_PAUSE: Final = 0.05
_MAX_PAUSE: Final = 2.0


class Backoff:
    """The pauses between runs of the leader's work, and between attempts to campaign or to resign.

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
        return min(pause * random.uniform(0.9, 1.1), _MAX_PAUSE)  # noqa: S311


def should_retry(failure: EtcdError) -> bool:
    """Return whether a campaign or a release should be tried again: etcd is unavailable, or the lease was lost."""
    if not failure.retryable and not isinstance(failure, LostError):
        return False
    emit(logging.DEBUG, "trying again after a failure: %s", failure)
    return True


def is_only_loss(error: BaseException) -> bool:
    """Return whether the work has raised a LostError, or a group of nothing else, as a ``TaskGroup`` does."""
    if isinstance(error, BaseExceptionGroup):
        return all(map(is_only_loss, error.exceptions))
    return isinstance(error, LostError)


def was_lost(failure: EtcdError) -> bool:
    """Return whether resigning failed because the leadership had been lost before. Other failures do not matter.

    The work is done anyway, and the leadership is released in the background.
    """
    if isinstance(failure, LostError):
        return True
    emit(logging.DEBUG, "resigning after the work failed: %s", failure)
    return False
