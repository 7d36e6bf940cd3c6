"""Configuration values together with how they were written. The Rust extension makes them for ``typed.py``."""

from __future__ import annotations

import copy
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from gocore_etcd._native import config_normalize_name

if TYPE_CHECKING:
    from collections.abc import Mapping

MISSING: Final[Any] = object()
"""Stands for no value, unlike None."""

KeyPath: TypeAlias = tuple[Any, ...]
"""The keys and list indexes that lead to a value."""

SCALARS: Final[frozenset[type]] = frozenset({str, int, float, bool, type(None)})
"""The types of most values. A walk tests for them before it calls itself, which would take most of its time."""


# These three are no named tuples, because a tuple among the values counts as a list.
class RawScalar:
    """A null, boolean or number that was written without quotes. A string field gets its source text."""

    __slots__ = ("text", "value")

    def __init__(self, value: Any, text: str) -> None:
        self.value = value
        self.text = text


class Variable:
    """The text of an environment variable or a flag, and the list or dict that it stands for, or else the text."""

    __slots__ = ("parsed", "text")

    def __init__(self, text: str, parsed: Any) -> None:
        self.text = text
        self.parsed = parsed


class Given:
    """An object that the program has given to its class, and that no document can hold."""

    __slots__ = ("value",)

    def __init__(self, value: Any) -> None:
        self.value = value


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
        self.update(entries)
        self.is_from_dotted_key = is_from_dotted_key
        self.is_overridden_by_null = is_overridden_by_null


def unwrap(value: Any) -> Any:
    """Return a value without its source text. The content of a list or dict stays as it is."""
    kind = type(value)
    if kind is RawScalar or kind is Given:
        return value.value
    return value.text if kind is Variable else value


def as_collection(value: Any) -> Any:
    """Return a value for a field that expects a list or a dict."""
    if isinstance(value, Variable):
        return value.parsed
    return None if isinstance(value, RawScalar) and value.value is None else value


def unwrap_deep(value: Any, maps: type[dict[str, Any]] = dict) -> Any:
    """Return a value and its whole content as new plain values. Dicts that are not ``maps`` stay as they are."""
    if isinstance(value, maps):
        if type(value) is RawMap and value.is_overridden_by_null:
            return None
        entries = dict(value)
        for key, entry in value.items():
            if (kind := type(entry)) is RawScalar:
                entries[key] = entry.value
            elif kind not in SCALARS:
                entries[key] = unwrap_deep(entry, maps)
        return entries
    if isinstance(value, list):
        return [item if type(item) in SCALARS else unwrap_deep(item, maps) for item in value]
    return unwrap(value)


def as_raw(value: Any) -> Any:
    """Return a copy of a value in which all dicts are :class:`RawMap`."""
    if isinstance(value, dict):
        flags = (value.is_from_dotted_key, value.is_overridden_by_null) if isinstance(value, RawMap) else (False, False)
        entries = {key: entry if type(entry) in SCALARS else as_raw(entry) for key, entry in value.items()}
        return RawMap(entries, *flags)
    return list(map(as_raw, value)) if isinstance(value, list) else value


normalize_name: Final = config_normalize_name
"""Returns a name in the form in which case, ``_`` and ``-`` do not matter."""


def value_at(values: Any, path: KeyPath) -> Any:
    """Return a value of nested dicts and lists; MISSING if there is none."""
    for part in path:
        if isinstance(values, dict):
            values = values.get(part, MISSING)
        else:
            values = values[part] if isinstance(values, list) and part in range(-len(values), len(values)) else MISSING
    return values


class Spellings:
    """Finds values by names in any spelling. It indexes each dict once, so the dicts must not change."""

    def __init__(self) -> None:
        # Each entry keeps its dict alive, so that no other gets its id.
        self._indexes: dict[int, tuple[dict[str, str], object]] = {}

    def value_at(self, values: Any, path: KeyPath) -> Any:
        """Return what :func:`value_at` does. A name that a dict lacks stands for its first key in another spelling."""
        for part in path:
            is_absent = isinstance(values, dict) and part not in values
            values = value_at(values, (self._key_like(values, str(part)) if is_absent else part,))
        return values

    def _key_like(self, values: dict[str, Any], name: str) -> str | None:
        if id(values) not in self._indexes:
            self._indexes[id(values)] = {normalize_name(key): key for key in reversed(values)}, values
        keys, _ = self._indexes[id(values)]
        return keys.get(normalize_name(name))


def replaced(values: dict[str, Any], changes: Mapping[KeyPath, Any]) -> dict[str, Any]:
    """Return nested dicts with other values at some paths. MISSING removes a value."""
    result, below = copy.copy(values), dict[str, dict[KeyPath, Any]]()
    for (key, *rest), value in changes.items():
        if rest:
            below.setdefault(key, {})[tuple(rest)] = value
        elif value is MISSING:
            result.pop(key, None)
        else:
            result[key] = value
    for key, inner in below.items():
        if isinstance(result.get(key), dict):
            result[key] = replaced(result[key], inner)
        elif (key,) not in changes and (created := replaced({}, inner)):
            result[key] = created
    return result


def overlaid(lower: Any, upper: Any) -> Any:
    """Return ``upper``, with the entries that only ``lower`` has."""
    if isinstance(lower, dict) and isinstance(upper, dict):
        return lower | {key: overlaid(lower.get(key), value) for key, value in upper.items()}
    return upper
