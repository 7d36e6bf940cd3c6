"""Durations and timeouts, and their conversion for the native module."""

from __future__ import annotations

import enum
import math
from datetime import UTC, datetime, timedelta
from time import monotonic_ns
from typing import Final, TypeAlias

from ._errors import invalid

NANOS_PER_SECOND: Final = 1_000_000_000
MAX_NANOSECONDS: Final = 2**63 - 1
USE_DEFAULT_TIMEOUT: Final = -1
EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
LAST_SECOND_OF_YEAR_9999: Final = 253_402_300_799


class Default(enum.Enum):
    """The type of :data:`DEFAULT`."""

    DEFAULT = "default"

    def __repr__(self) -> str:
        return "DEFAULT"


DEFAULT: Final = Default.DEFAULT
"""The default of an argument for which the call has its own default."""

Seconds: TypeAlias = float | timedelta
"""A duration: seconds, or a timedelta."""

Timeout: TypeAlias = float | timedelta | Default | None
"""How long a call may take: seconds or a timedelta. None means forever, 0 a single attempt, DEFAULT the call's own.

A single attempt still waits for etcd for up to the client's ``request_timeout``.
"""


def nanoseconds(op: str, argument: str, value: Seconds) -> int:
    """Convert a duration to nanoseconds. Raise InvalidArgumentError if it is negative, too long or NaN."""
    if isinstance(value, timedelta):
        seconds = value.total_seconds()
    elif isinstance(value, int | float) and not isinstance(value, bool):
        seconds = value
    else:
        raise TypeError(f"{argument} must be seconds or a timedelta, not {type(value).__name__}")
    if math.isnan(seconds) or seconds < 0:
        raise invalid(op, argument, f"{value!r} is not a valid duration")
    if math.isinf(seconds) or seconds > MAX_NANOSECONDS // NANOS_PER_SECOND:
        advice = "; None waits forever" if argument == "timeout" else ""
        raise invalid(op, argument, f"{value!r} is too long{advice}")
    # Rounded up, so that no positive duration becomes 0.
    return math.ceil(seconds * NANOS_PER_SECOND)


def unix_millis(op: str, argument: str, value: datetime | float) -> int:
    """Convert a datetime with a time zone, or seconds since 1970, to milliseconds since 1970."""
    if isinstance(value, datetime):
        if value.utcoffset() is None:
            raise invalid(op, argument, "must have a time zone, so that all hosts mean the same time")
        value = (value - EPOCH).total_seconds()
    elif not isinstance(value, int | float) or isinstance(value, bool):
        raise TypeError(f"{argument} must be a datetime or seconds since 1970, not {type(value).__name__}")
    if not 0 <= value <= LAST_SECOND_OF_YEAR_9999:
        raise invalid(op, argument, "must be in the years 1970 to 9999")
    # A float may be just below the millisecond that it stands for.
    return round(value * 1_000_000) // 1000


def from_unix_millis(millis: int) -> datetime:
    """Convert milliseconds since 1970 to a datetime in UTC."""
    return EPOCH + timedelta(milliseconds=millis)


def wait_timeout_ns(op: str, timeout: Timeout) -> int | None:
    """Convert a timeout for the native module: nanoseconds, None for no timeout, -1 for the default."""
    if timeout is DEFAULT:
        return USE_DEFAULT_TIMEOUT
    if timeout is None:
        return None
    return nanoseconds(op, "timeout", timeout)


def request_timeout_ns(op: str, timeout: Timeout) -> int | None:
    """Convert the timeout of a request, as :func:`wait_timeout_ns`. But 0, a single attempt, selects the default."""
    if timeout is DEFAULT:
        return USE_DEFAULT_TIMEOUT
    return wait_timeout_ns(op, timeout) or (None if timeout is None else USE_DEFAULT_TIMEOUT)


class RemainingTimeout:
    """The remaining timeout for several calls of one method. Each call asks for it when it starts."""

    def __init__(self, nanos: int | None) -> None:
        self._nanos = nanos
        self._deadline_ns = None if nanos is None or nanos < 0 else monotonic_ns() + nanos

    def __call__(self) -> int | None:
        """Return the remaining time as the native module expects it."""
        return self._nanos if self._deadline_ns is None else max(0, self._deadline_ns - monotonic_ns())
