"""Durations, times and decimals, which a configuration document holds as strings."""

from __future__ import annotations

from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final

from gocore_etcd._native import config_format_duration, config_parse_duration

if TYPE_CHECKING:
    from collections.abc import Callable

_MICROSECOND: Final = timedelta(microseconds=1)


def _parse_duration(text: str) -> timedelta:
    nanoseconds = config_parse_duration(text)
    if nanoseconds is None:
        raise ValueError
    microseconds = abs(nanoseconds) // 1000
    return (-microseconds if nanoseconds < 0 else microseconds) * _MICROSECOND


NOTATIONS: Final[dict[type, tuple[Callable[[str], Any], str]]] = {
    timedelta: (_parse_duration, "a duration such as 30s or 1h30m"),
    datetime: (datetime.fromisoformat, "a time such as 2006-01-02T15:04:05Z"),
    date: (date.fromisoformat, "a date such as 2006-01-02"),
    time: (time.fromisoformat, "a time of day such as 15:04:05"),
    Decimal: (Decimal, "a decimal number"),
}
"""How each type is read, and what errors call it."""


def parse_value(kind: type, text: str) -> Any:
    """Return the value that a string stands for, or None. Parse errors are dropped: they contain the string."""
    try:
        return NOTATIONS[kind][0](text)
    except (ValueError, ArithmeticError):
        return None


def format_value(value: object) -> str | None:
    """Return the string for a value; None if it has none of these types."""
    if isinstance(value, timedelta):
        return config_format_duration(value // _MICROSECOND * 1000)
    if isinstance(value, date | time):
        return value.isoformat()
    return str(value) if isinstance(value, Decimal) else None
