"""The end of a ``with`` block: how long releasing may take, and which exception is raised."""

from __future__ import annotations

import logging
from time import monotonic
from typing import TYPE_CHECKING, Final

from gocore_etcd._errors import ClosedError, DeadlineExceededError, LostError, UnavailableError
from gocore_etcd._internal.process.log import emit

if TYPE_CHECKING:
    from types import TracebackType

    from gocore_etcd._time import Timeout

TIMEOUT: Final = 4.0
"""How long all the blocks that are left one after another may wait for etcd, in seconds. After SIGTERM, a program
should exit within 5 s."""

_MIN_TIMEOUT: Final = 0.001
"""The timeout of a release once ``TIMEOUT`` is used up. The release starts and continues in the background."""

_DELAY_ATTRIBUTE: Final = "_gocore_etcd_delay"
"""The attribute of an exception that says for how many seconds it was delayed, and when its last delay began."""


class OutageWaitTime:
    """How long a client's blocks have recently waited for an unavailable etcd. The next ones wait that much less."""

    def __init__(self) -> None:
        self._seconds = 0.0
        self._updated_at = 0.0
        self.reset_at = 0.0

    def waited(self) -> float:
        """Return the recent waiting time in seconds. It decays by one second per second."""
        return max(0.0, self._seconds - (monotonic() - self._updated_at))

    def add(self, seconds: float) -> None:
        """Add the time that a block has waited for an unavailable etcd."""
        self._seconds, self._updated_at = self.waited() + seconds, monotonic()

    def reset(self) -> None:
        """Reset the time. A new block has acquired something, so etcd is available."""
        self._seconds, self.reset_at = 0.0, monotonic()


class BlockExit:
    """Determines the timeout for the release at the end of a block, and which exception leaves the block.

    All blocks that are left one after another, by one exception or without any, share ``TIMEOUT``. An exception
    object that is raised again starts anew once the client has entered another block. ``run_as_leader`` and the block
    of the client itself do not count as that.

    If the release fails, LostError is always raised, unless the body was cancelled or interrupted, or has raised
    LostError itself. Other failures do not replace the exception of the body. If etcd was unavailable, no exception is
    raised. In both cases the failure is logged, and what was not released ends with its TTL.
    """

    def __init__(self, outage: OutageWaitTime, body_error: BaseException | None) -> None:
        self._time_waited_in_outage = outage
        self._body_error = body_error
        self._started = self._earlier_delay = 0.0

    def __enter__(self) -> Timeout:
        outage = self._time_waited_in_outage
        if self._body_error is not None:
            # Read now, because the same exception may leave the blocks of other tasks meanwhile.
            self._earlier_delay = _waited(self._body_error, outage.reset_at)
        self._started = monotonic()
        return max(TIMEOUT - max(outage.waited(), self._earlier_delay), _MIN_TIMEOUT)

    def __exit__(
        self, kind: type[BaseException] | None, failure: BaseException | None, trace: TracebackType | None
    ) -> bool:
        body_error, waited = self._body_error, monotonic() - self._started
        # If the body raised nothing, the failure itself is the exception that leaves the surrounding blocks.
        propagating = failure if body_error is None else body_error
        if propagating is not None:
            vars(propagating)[_DELAY_ATTRIBUTE] = self._earlier_delay + waited, self._started
        if not isinstance(failure, Exception):
            return False
        if was_unavailable := isinstance(failure, UnavailableError | DeadlineExceededError):
            self._time_waited_in_outage.add(waited)
        if body_error is None:
            if was_unavailable:
                why = "etcd was unavailable or has denied a request"
                emit(logging.WARNING, "%s, so not everything could be released: %s", why, failure)
            return was_unavailable
        if isinstance(failure, LostError) and isinstance(body_error, Exception):
            return isinstance(body_error, LostError)
        body_error.add_note(f"and while releasing what the block held: {failure}")
        if isinstance(failure, ClosedError):
            return True  # Closing releases it, or reports why it cannot.
        # As a string: a handler may store the record, and the traceback would keep a lock whose release has not begun.
        emit(logging.WARNING, "not everything could be released after %s: %s", type(body_error).__name__, str(failure))
        return True


def _waited(error: BaseException, since: float) -> float:
    """Return how long releases have delayed this exception or its causes, such as a TimeoutError's CancelledError.

    Delays that began before ``since`` do not count: a program may raise the same exception again and again.
    """
    found, seconds = {id(error): error}, 0.0
    to_visit = [error]
    while to_visit:
        each = to_visit.pop()
        delay, began = vars(each).get(_DELAY_ATTRIBUTE, (0.0, since))
        if began >= since:
            seconds = max(seconds, delay)
        grouped = each.exceptions if isinstance(each, BaseExceptionGroup) else ()
        for origin in (each.__cause__, each.__context__, *grouped):
            if origin is not None and id(origin) not in found:
                found[id(origin)] = origin
                to_visit.append(origin)
    return seconds
