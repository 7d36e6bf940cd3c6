"""Configuration values together with how they were written. The Rust extension makes them for ``typed.py``."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True, repr=False)
class RawScalar:
    """A null, boolean or number that was written without quotes. A string field gets its source text."""

    value: Any
    text: str


@dataclass(frozen=True, slots=True, repr=False)
class Variable:
    """The text of an environment variable that also parses as a list or a dict, for a field of unknown type."""

    text: str
    parsed: Any


class RawMap(dict[str, Any]):
    """A map in a configuration."""

    __slots__ = ("is_from_dotted_key", "is_overridden_by_null")

    def __init__(self, entries: dict[str, Any], is_from_dotted_key: bool, is_overridden_by_null: bool) -> None:
        """Create the map from its entries.

        Args:
            entries: the entries.
            is_from_dotted_key: whether the map comes only from dots in a key of etcd, as in ``a.b``. Where the
                program's type expects no map, the dots are a part of the name of an entry.
            is_overridden_by_null: whether a configuration source of higher precedence has ``null`` in its place. Then
                it is None, if its field accepts that.

        """
        super().__init__(entries)
        self.is_from_dotted_key = is_from_dotted_key
        self.is_overridden_by_null = is_overridden_by_null


def unwrap(value: Any) -> Any:
    """Return a value without its source text. The content of a list or dict stays as it is."""
    if isinstance(value, Variable):
        return value.text
    return value.value if isinstance(value, RawScalar) else value


def as_collection(value: Any) -> Any:
    """Return a value for a field that expects a list or a dict."""
    if isinstance(value, Variable):
        return value.parsed
    return None if isinstance(value, RawScalar) and value.value is None else value


def unwrap_deep(value: Any) -> Any:
    """Return a value and its whole content as new plain values."""
    if isinstance(value, RawMap) and value.is_overridden_by_null:
        return None
    if isinstance(value, dict):
        return {key: unwrap_deep(entry) for key, entry in value.items()}
    if isinstance(value, list):
        return list(map(unwrap_deep, value))
    return unwrap(value)
