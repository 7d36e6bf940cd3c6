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
    strings: dict[str, list[type]]
    """The fields of a model that declare types such as ``SecretStr``, with these. It writes them as strings."""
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
    strings = _declared_strings(cls) if is_model and getattr(cls, "__pydantic_complete__", False) else {}
    is_dataclass = dataclasses.is_dataclass(cls)
    return Layout(_entries_reader(cls, names), by_name, names, objects, unwritten, strings, is_model, is_dataclass)


def _has_object_type(cls: type, field: Field, *, is_model: bool) -> bool:
    if isinstance(field.annotation, type) and field.annotation in SCALARS:
        return False
    parts = [typing.get_origin(part) or part for part in parts_of(field.annotation)]
    # pydantic makes an iterator of these, which writing would use up.
    if Iterable in parts or Generator in parts:
        return True
    if is_model:
        return False
    from gocore_etcd._internal.config.convert.typed import can_read  # noqa: PLC0415 - it imports this module

    return not can_read(cls, field)


def _declared_strings(model: Any) -> dict[str, list[type]]:
    """Return :attr:`Layout.strings`. Only a trial shows whether a serializer of the program takes a value."""
    found = {}
    for field in () if model.__pydantic_decorators__.model_serializers else fields(model):
        declared = field.declared
        kinds = list(filter(_is_string_type, declared.kinds))
        if kinds and not field.has_serializer and not declared.has_function:
            found[field.name] = kinds
    return found


def _is_string_type(kind: Any) -> bool:
    """Return whether pydantic writes each value of a type as a string. A program's subclass may hold anything."""
    return isinstance(kind, type) and (
        kind.__module__ in {"pydantic.networks", "ipaddress", "uuid"}
        or (kind.__module__, kind.__name__) == ("pydantic.types", "SecretStr")
    )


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
    """Return what is in each of some values of a type, without the layout's ``objects`` and ``strings``."""
    if issubclass(cls, COLLECTIONS):
        return values
    if issubclass(cls, Mapping):
        return [value.values() for value in values]
    if not has_fields(cls):
        return ()
    layout = layout_of(cls)
    if layout.is_model and not (layout.is_dataclass or layout.objects):
        extras = filter(None, map(operator.attrgetter("__pydantic_extra__"), values))
        entries = itertools.chain(map(vars, values), extras)
        if strings := layout.strings:
            named = itertools.chain.from_iterable(map(dict.items, entries))
            return [[value for name, value in named if type(value) not in strings.get(name, ())]]
        return map(dict.values, entries)
    names = [name for name in layout.names if name not in layout.objects]
    return [map(getattr, values, itertools.repeat(name), itertools.repeat(None)) for name in names]


def holds_object(owner: Any, field: Field) -> bool:
    """Return whether a field has a type or a value that no document can hold, so that it is left to its class."""
    layout = layout_of(type(owner))
    if field.name in layout.objects:
        return True
    value = getattr(owner, field.name, None)
    if type(value) in layout.strings.get(field.name, ()) or _is_plain(value):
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


def are_same(one: Any, other: Any) -> bool:
    """Return True only if two values are certainly written the same, which is far faster than writing them.

    ``==`` does not tell: ``1`` equals ``True``, and a dataclass may leave a field out of the comparison.
    """
    kind = type(one)
    if one is other or kind is not type(other):
        return one is other
    if kind is dict or (has_fields(kind) and _differ_only_in_written_fields(one, other)):
        one, other = entries_of(one), entries_of(other)
        return list(one) == list(other) and all(map(are_same, one.values(), other.values()))
    if kind is list:
        return len(one) == len(other) and all(map(are_same, one, other))
    return kind in {str, int} and bool(one == other)


def _differ_only_in_written_fields(one: Any, other: Any) -> bool:
    """Return whether the written fields of two sections of one class are all that needs to be compared."""
    layout = layout_of(type(one))
    # Any other field may refer to the section itself.
    if layout.unwritten or len(layout.names) != len(layout.fields):
        return False
    # A serializer may look at these.
    return not hasattr(type(one), "model_fields") or (
        one.model_fields_set == other.model_fields_set and not (one.__pydantic_private__ or other.__pydantic_private__)
    )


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
