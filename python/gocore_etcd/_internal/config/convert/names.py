"""Matches the names in a document to the fields of dataclasses and pydantic models.

Names match regardless of case, ``_`` and ``-``. A key in etcd has dots between names, and a name may contain dots
itself. So ``services.org.app.port`` in a dict of services can be the port of ``org.app``. The field names of the
service type determine where the name ends.
"""

from __future__ import annotations

import enum
import functools
import itertools
import logging
import types
import typing
from collections.abc import Sequence
from collections.abc import Set as AbstractSet
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple

from gocore_etcd._internal.config.convert.declared import (
    Field,
    Kinds,
    entry_kinds,
    fields,
    is_map,
    is_path,
    once_per_class,
    unwrap_types,
)
from gocore_etcd._internal.config.convert.error_paths import join_path, without_secret_keys
from gocore_etcd._internal.config.convert.notation import parse_value
from gocore_etcd._internal.config.convert.raw_value import SCALARS, KeyPath, RawMap, RawScalar, normalize_name, unwrap
from gocore_etcd._internal.process.log import emit

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_NON_MAP_TYPES: Final = (str, bytes, int, float, list, tuple, set, frozenset, enum.Enum, types.NoneType)


def match_fields(cls: Any, value: Any) -> Any:
    """Return a value with the names that a class expects at any depth, and with exact strings and decimals."""
    return _matcher_of(cls).match(value, "")


@once_per_class
def _matcher_of(cls: Any) -> _Matcher:
    return _Matcher(unwrap_types([cls]), {})


class _Matcher:
    """Matches the values at one place of a class. It inspects their possible types once."""

    def __init__(self, kinds: Kinds, shared: dict[tuple[int, ...], _Matcher]) -> None:
        self._kinds = kinds
        self._shared = shared
        """The matchers of the class, by the ids of their types. So a type that contains itself needs only one."""
        self._below: dict[str | int | None, _Matcher] = {}
        """Those of the fields, of the items, and (None) of the entries of a dict. Each is made at its first use."""

        self._decimals = {kind for kind in (int, float) if Decimal in kinds and kind not in kinds}
        """The types of the numbers that will become a Decimal."""
        # pydantic takes 0 and 1 for a bool.
        self._is_string = _is_string(kinds, (types.NoneType, bool))
        self._is_bit_string = _is_string(kinds, (types.NoneType,))
        self.keeps_scalars = not (self._decimals or self._is_string)
        self.is_list = _is_list(kinds)
        self._fixed_items = max((len(typing.get_args(kind)) + len(fields(kind)) for kind in kinds), default=0)
        """The items from this index on have the same types."""

        models = _classes(kinds)
        self._known, self._names = _fields(models)
        self._unset_by_null = _keys_unset_by_null(models[0]) if len(models) == 1 else set()
        self._aliases = _aliases(models[0]) if len(models) == 1 else []
        self._entry_kinds = entry_kinds(kinds)
        self._entry_names = FieldNames.of(self._entry_kinds)

    def match(self, value: Any, path: str) -> Any:
        if isinstance(value, RawMap):
            entries = self._match_section(value, path) if self._known else self._match_dict(value, path)
            return RawMap(entries, value.is_from_dotted_key, value.is_overridden_by_null)
        if isinstance(value, list):
            return [
                item if type(item) is str else self._at(min(index, self._fixed_items)).match(item, f"{path}[{index}]")
                for index, item in enumerate(value)
            ]
        return self._match_scalar(value) if isinstance(value, RawScalar) else value

    def _match_scalar(self, scalar: RawScalar) -> Any:
        if type(scalar.value) in self._decimals:
            # pydantic would convert the float, which has lost digits.
            exact = parse_value(Decimal, scalar.text)
            return scalar if exact is None else exact
        if scalar.value is not None and (self._is_bit_string if scalar.value in {0, 1} else self._is_string):
            # A validator, or `coerce_numbers_to_str`, would convert the number, and no error would ask for the source
            # text.
            return scalar.text
        return scalar

    def _match_section(self, value: RawMap, path: str) -> dict[str, Any]:
        entries: dict[str, Any] = {}
        for key, entry in value.items():
            name = key
            if key not in self._known and (spelled := self._names.get(normalize_name(key), key)) not in value:
                name = spelled
            if type(entry) in SCALARS:
                entries[name] = entry
                continue
            below = self._below.get(name) or self._at(name)
            if type(entry) is RawScalar and below.keeps_scalars:
                entries[name] = entry
                continue
            entries[name] = below.match(entry, join_path(path, name))
            if below.is_list and _is_dotted(entry) and _sets_item_of_field(name, entry, self._known):
                entries[name].is_from_dotted_key = False
        if self._unset_by_null:
            for key in self._unset_by_null.intersection(entries):
                if unwrap(entries[key]) is None:
                    del entries[key]
        if self._aliases:
            _use_aliases(self._aliases, entries)
        return entries

    def _match_dict(self, value: RawMap, path: str) -> dict[str, Any]:
        entries, below = {}, self._at(None)
        for key, entry in join_dotted_keys(value, self._entry_names, path):
            entries[key] = below.match(entry, join_path(path, key))
            if below.is_list and _is_dotted(entry) and _sets_field_of_item(self._entry_kinds, entry):
                entries[key].is_from_dotted_key = False
        return entries

    def _at(self, place: str | int | None) -> _Matcher:
        """Return the matcher of a field, of an item, or (None) of the entries of a dict."""
        if (matcher := self._below.get(place)) is not None:
            return matcher
        if isinstance(place, str) and place not in self._known:
            # Not remembered, because a document may have any names.
            return self._for([])
        if isinstance(place, str):
            kinds = self._known[place]
        else:
            kinds = unwrap_types(self._entry_kinds if place is None else _item_kinds(self._kinds, place))
        return self._below.setdefault(place, self._for(kinds))

    def _for(self, kinds: Kinds) -> _Matcher:
        key = tuple(map(id, kinds))
        return self._shared.get(key) or self._shared.setdefault(key, _Matcher(kinds, self._shared))


def _is_dotted(value: Any) -> bool:
    """Return whether a value is a map whose keys may still be read as the rest of its own name."""
    return isinstance(value, RawMap) and value.is_from_dotted_key


def _is_list(kinds: Kinds) -> bool:
    bases = [typing.get_origin(kind) or kind for kind in unwrap_types(kinds)]
    return any(
        isinstance(base, type) and issubclass(base, Sequence | AbstractSet) and not issubclass(base, str | bytes)
        for base in bases
    )


def _sets_item_of_field(name: str, value: RawMap, known: dict[str, Kinds]) -> bool:
    """Return whether ``servers.0`` is an item, and no alias. If it became one name, the list would take its default."""
    return any(map(str.isdigit, value)) and not any(other.startswith(f"{name}.") for other in known)


def _sets_field_of_item(list_kinds: Kinds, value: RawMap) -> bool:
    """Return whether the key of a list goes on with an index and a name, as ``eu.0.tags`` and unlike ``10.0.0.1``."""
    return _can_be_map(_item_kinds(unwrap_types(list_kinds), 0)) and any(
        (key.isdigit() and any(not name[:1].isdigit() for name in below)) or _sets_field_of_item(list_kinds, below)
        for key, below in value.items()
        if isinstance(below, RawMap)
    )


def _item_kinds(kinds: Kinds, index: int) -> Kinds:
    """Return the possible types of one item of a list."""
    found: Kinds = []
    for kind in kinds:
        args = () if is_map(kind) else typing.get_args(kind)
        origin: Any = typing.get_origin(kind)
        is_fixed = origin is tuple and Ellipsis not in args
        if hasattr(kind, "_fields"):
            args, is_fixed = tuple(field.annotation for field in fields(kind)), True
        found += args[index : index + 1] if is_fixed else args
    return found


def _is_string(kinds: Kinds, non_accepting: tuple[type, ...]) -> bool:
    """Return whether a scalar must be a string, or is split into strings by a validator, if these types refuse it."""
    collections: set[Any] = {list, set, frozenset, tuple}
    lists = [kind for kind in kinds if typing.get_origin(kind) in collections]
    items = unwrap_types(item for kind in lists for item in typing.get_args(kind) if item is not Ellipsis)
    scalars = [*(kind for kind in kinds if kind not in lists), *items]
    return str in scalars and all(kind in (str, *non_accepting) or is_map(kind) or fields(kind) for kind in scalars)


def _keys_unset_by_null(kind: Any) -> set[str]:
    """Return the keys where null stands for a default which their type would refuse, as in ``x: str = Field(None)``."""
    return {
        field.key
        for field in fields(kind)
        if field.default is None and not any(each in (Any, types.NoneType) for each in field.declared.kinds)
    }


def _aliases(kind: Any) -> list[tuple[Field, KeyPath]]:
    """Return the fields that are not read by their name, each with the path that their value is moved to."""
    names, found = {field.name for field in fields(kind)}, []
    for field in fields(kind):
        path = next((path for path in field.alias_paths if all(isinstance(key, str) for key in path)), None)
        if path is not None and (field.name,) not in field.alias_paths and path[0] not in names:
            found.append((field, path))
    return found


def _use_aliases(aliases: list[tuple[Field, KeyPath]], entries: dict[str, Any]) -> None:
    """Move values from the name of their field to its alias.

    A model with an ``__init__`` of its own, such as ``BaseSettings``, and its nested models accept only aliases.
    """
    for field, path in aliases:
        if field.name not in entries:
            continue
        value, parent = entries.pop(field.name), entries
        for key in path[:-1]:
            parent = parent.setdefault(key, RawMap({}, is_from_dotted_key=False, is_overridden_by_null=False))
            if not isinstance(parent, dict):
                break
        else:
            # A value under one of the aliases takes precedence, as in pydantic.
            if not any(len(other) == 1 and other[0] in entries for other in field.alias_paths):
                parent.setdefault(path[-1], value)


class FieldNames(NamedTuple):
    """The field names of a dataclass or model, used to recognize the maps that represent one."""

    names: frozenset[str]
    """The names of all fields, as :func:`normalize_name` returns them."""
    maps: frozenset[str]
    """The names of the fields whose values can be maps."""

    @classmethod
    def of(cls, kinds: Iterable[Any]) -> FieldNames:
        """Return the field names of values of these types."""
        known = {normalize_name(name): kinds for name, kinds in _fields(_classes(unwrap_types(kinds)))[0].items()}
        return cls(frozenset(known), frozenset(name for name, kinds in known.items() if _can_be_map(kinds)))

    def has(self, key: str, value: Any) -> bool:
        """Whether an entry is one of the fields."""
        name = normalize_name(key)
        return name in (self.maps if isinstance(value, RawMap) else self.names)

    def fits(self, value: Any) -> bool:
        """Whether a value is a map with one of the fields, or contains only such maps."""
        return isinstance(value, RawMap) and (
            any(self.has(*entry) for entry in value.items()) or self.is_name_segment(value)
        )

    def is_name_segment(self, value: RawMap) -> bool:
        """Whether a map is only a segment of dotted names: it has no field, but all its values pass :meth:`fits`."""
        return (
            bool(value) and not any(self.has(*entry) for entry in value.items()) and all(map(self.fits, value.values()))
        )


def join_dotted_keys(entries: dict[str, Any], field_names: FieldNames, path: str) -> Iterator[tuple[str, Any]]:
    """Yield the entries of a dict, whose values have these fields. Keys that were split at dots are joined again.

    Logs a warning for a value that the program will not get, because it may belong to the key or to the fields.
    """
    for key, value in entries.items():
        if not field_names.names or not _is_dotted(value) or all(itertools.starmap(field_names.has, value.items())):
            yield key, value
        elif field_names.is_name_segment(value):
            yield from join_dotted_keys({f"{key}.{name}": below for name, below in value.items()}, field_names, path)
        else:
            has_field = any(field_names.has(*entry) for entry in value.items())
            for name, below in value.items():
                if not field_names.has(name, below) and (field_names.fits(below) or not has_field):
                    _warn_of_ignored(path, key, name)
            yield key, value


def _warn_of_ignored(path: str, key: str, name: str) -> None:
    entry = join_path(path, key)
    if (shown := without_secret_keys(entry, set())) != entry:
        emit(logging.WARNING, "a value below %s is ignored: its name is not a field there", shown)
    else:
        text = "%s is ignored: %r is not a field there; if %r is one name, save it again"
        emit(logging.WARNING, text, join_path(entry, name), name, f"{key}.{name}")


def _classes(kinds: Iterable[Any]) -> tuple[Any, ...]:
    return tuple(typing.get_origin(kind) or kind for kind in kinds if fields(kind))


@functools.lru_cache(maxsize=1024)
def _fields(classes: tuple[Any, ...]) -> tuple[dict[str, Kinds], dict[str, str]]:
    """Return the possible types of each field by its names in a document, and these names by their normal form."""
    found: dict[str, Kinds] = {}
    for field in (field for cls in classes for field in fields(cls)):
        for name in field.names:
            found.setdefault(name, []).extend(field.declared.kinds)
    return found, {normalize_name(name): name for name in reversed(found)}


def _can_be_map(kinds: Iterable[Any]) -> bool:
    bases: Kinds = [typing.get_origin(kind) or kind for kind in unwrap_types(kinds)]
    return not all(
        base is Literal or (isinstance(base, type) and issubclass(base, _NON_MAP_TYPES)) or is_path(base)
        for base in bases
    )
