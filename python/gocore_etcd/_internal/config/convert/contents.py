"""What is inside a program's settings, and which of it a document can hold. Each type is inspected once."""

from __future__ import annotations

import dataclasses
import enum
import itertools
import operator
import os
import typing
from collections import defaultdict, deque
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from contextlib import suppress
from typing import Any, Final, NamedTuple

from gocore_etcd._internal.config.convert.declared import Field, fields, has_fields, is_path, once_per_class, parts_of
from gocore_etcd._internal.config.convert.notation import NOTATIONS
from gocore_etcd._internal.config.convert.raw_value import MISSING, SCALARS
from gocore_etcd._native import Document

COLLECTIONS: Final = (list, tuple, set, frozenset, deque)
"""The types that become a list in a document."""


class Layout(NamedTuple):
    """What a walk over settings must know of the type of a value."""

    entries_of: Callable[[Any], dict[Any, Any]]
    fields: dict[Any, Field]
    """By their names."""
    names: list[str]
    """Also those of the fields that the constructor does not take."""
    objects: frozenset[str]
    """The fields that hold an object by their type, whatever their value is."""
    unwritten: frozenset[str]
    """``objects`` and the excluded fields."""
    is_model: bool
    is_dataclass: bool


@once_per_class
def layout_of(cls: type) -> Layout:
    """Inspect the type of a value."""
    is_model = hasattr(cls, "model_dump")
    by_name = {field.name: field for field in fields(cls)}
    objects = frozenset(name for name, field in by_name.items() if _has_object_type(cls, field, is_model=is_model))
    unwritten = objects | {name for name, field in by_name.items() if field.is_excluded}
    names = [field.name for field in dataclasses.fields(cls)] if dataclasses.is_dataclass(cls) else list(by_name)
    return Layout(
        _entries_reader(cls, names), by_name, names, objects, unwritten, is_model, dataclasses.is_dataclass(cls)
    )


def _has_object_type(cls: type, field: Field, *, is_model: bool) -> bool:
    from gocore_etcd._internal.config.convert.typed import can_read  # noqa: PLC0415 - it imports this module

    parts = [typing.get_origin(part) or part for part in parts_of(field.annotation)]
    # pydantic makes an iterator of these, which writing would use up.
    return Iterable in parts or Generator in parts or not (is_model or can_read(cls, field))


def _entries_reader(cls: type, names: list[str]) -> Callable[[Any], dict[Any, Any]]:
    if issubclass(cls, Mapping):
        return dict
    if hasattr(cls, "model_fields"):
        declared = set(names)

        def read_model(model: Any) -> dict[Any, Any]:
            entries: dict[str, Any] = model.__dict__.copy()
            # Iteration is several times as slow.
            return entries if entries.keys() == declared and not model.__pydantic_extra__ else dict(iter(model))

        return read_model
    if dataclasses.is_dataclass(cls):
        return lambda value: {name: getattr(value, name, None) for name in names}
    return lambda _: {}


class Survey(NamedTuple):
    """What some settings contain, so that a walk for something else can be skipped."""

    types: set[type]
    """The types of the values that are no scalars. A validator may return other classes than the declared ones."""
    is_all_written: bool
    """True if certainly no field is excluded or holds an object."""


def survey(settings: Any) -> Survey:
    """Look at all values. It takes those of one type and depth together, which is far faster than a walk."""
    found: set[type] = set()
    seen: dict[int, Any] = {}
    level, is_all_written = [settings], True
    while level:
        by_type = defaultdict(list)
        for value in level:
            # An object may refer to itself.
            if type(value) not in SCALARS and id(value) not in seen:
                seen[id(value)] = value
                by_type[type(value)].append(value)
        found.update(by_type)
        level = []
        for cls, values in by_type.items():
            level += itertools.chain.from_iterable(_contents(cls, values))
            if cls is dict:
                is_all_written &= set(map(type, itertools.chain.from_iterable(values))) <= {str}
            elif cls not in COLLECTIONS:
                is_all_written &= bool(_is_plain_type(cls)) and not layout_of(cls).unwritten
    return Survey(found, is_all_written)


def _contents(cls: type, values: list[Any]) -> Iterable[Iterable[Any]]:
    """Return what is in each of some values of a type, without the fields that hold objects by their type."""
    if issubclass(cls, COLLECTIONS):
        return values
    if issubclass(cls, Mapping):
        return [value.values() for value in values]
    if not has_fields(cls):
        return ()
    layout = layout_of(cls)
    if layout.is_model and not (layout.is_dataclass or layout.objects):
        extras = filter(None, map(operator.attrgetter("__pydantic_extra__"), values))
        return map(dict.values, itertools.chain(map(vars, values), extras))
    names = [name for name in layout.names if name not in layout.objects]
    return [map(getattr, values, itertools.repeat(name), itertools.repeat(None)) for name in names]


def holds_object(owner: Any, field: Field) -> bool:
    """Return whether a field has a type or a value that no document can hold, so that it is left to its class."""
    layout = layout_of(type(owner))
    if field.name in layout.objects:
        return True
    if _is_plain(getattr(owner, field.name, None)):
        return False
    try:
        return not layout.is_model or owner.model_dump(include={field.name}, mode="json", warnings=False) is MISSING
    except (ValueError, TypeError):
        return True


def _is_plain(value: Any) -> bool:
    """Return whether a document can hold a value, apart from the fields of its sections."""
    if (by_type := _is_plain_type(type(value))) is not None:
        return by_type
    if isinstance(value, COLLECTIONS):
        return _are_plain(value)
    if isinstance(value, Mapping):
        return all(issubclass(kind, str) for kind in set(map(type, value))) and _are_plain(value.values())
    return plain(value) is not MISSING


def _are_plain(values: Iterable[Any]) -> bool:
    return all(map(_is_plain_type, set(map(type, values)))) or all(map(_is_plain, values))


@once_per_class
def _is_plain_type(cls: type) -> bool | None:
    """Return what :func:`_is_plain` does for each value of a type; None if it depends on the value."""
    if issubclass(cls, (Mapping, AbstractSet, *COLLECTIONS)):
        return None
    if issubclass(cls, (*SCALARS, *NOTATIONS)) or is_path(cls) or has_fields(cls):
        return True
    if issubclass(cls, enum.Enum):
        return all(type(member.value) in SCALARS for member in cls) or None
    return None if issubclass(cls, os.PathLike) or hasattr(cls, "model_dump") else False


def plain(value: Any) -> Any:
    """Return a value as a document has it; MISSING if it can be written only as a field of a model, or not at all."""
    with suppress(TypeError):
        return Document({"": value}).nested()[""]
    return MISSING


def walk_values(value: Any) -> Iterator[Any]:
    """Yield a value and everything inside it."""
    yield value
    for entry in value if isinstance(value, COLLECTIONS) else entries_of(value).values():
        if type(entry) in SCALARS:
            yield entry
        else:
            yield from walk_values(entry)


def entries_of(value: Any) -> dict[Any, Any]:
    """Return the entries of a mapping, a model or a dataclass. Other values have none."""
    return layout_of(type(value)).entries_of(value)
