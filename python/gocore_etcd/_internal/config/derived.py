"""Tells the values that were given to a class from those that it has supplied or derived, by leaving them out."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple, TypeAlias

from gocore_etcd._internal.config.declared import Field, fields, is_section
from gocore_etcd._internal.config.pydantic_model import add_excluded_fields
from gocore_etcd._internal.config.raw_value import MISSING, Path, as_raw, replaced, value_at
from gocore_etcd._internal.config.serialize import document_of
from gocore_etcd._internal.config.typed import reader_of

Values: TypeAlias = dict[str, Any]
"""A document as nested dicts."""


class Place(NamedTuple):
    """A field of some settings, or of a section in them."""

    path: Path
    field: Field
    owner: Any
    has_sections: bool
    """Whether it holds a section, or a dict of sections, whose fields are places too."""

    def holds_map(self) -> bool:
        """Return whether its value is a dict or another mapping."""
        return isinstance(getattr(self.owner, self.field.name, None), Mapping)

    def has_default(self) -> bool:
        """Return whether its value is the declared default."""
        value, default = getattr(self.owner, self.field.name, None), self.field.new_default()
        return type(value) is type(default) and bool(value == default)


def places(value: Any, values: Any, path: Path = ()) -> Iterator[Place]:
    """Yield the fields at any depth outside lists, each after those in it. ``values`` is how ``value`` is written."""
    if not isinstance(values, dict):
        return
    if isinstance(value, Mapping):
        for key, entry in value.items():
            yield from places(entry, values.get(key), (*path, key))
    for field in fields(type(value)) if is_section(type(value)) else ():
        if field.key in values:
            inner = list(places(getattr(value, field.name, None), values[field.key], (*path, field.key)))
            yield from inner
            yield Place((*path, field.key), field, value, has_sections=bool(inner))


def outcome(read: Callable[[Any], Any], inputs: Values) -> Values:
    """Return what a class makes of some values; nothing if it refuses them."""
    with suppress(Exception):
        return document_of(read(as_raw(inputs))).nested()
    return {}


def reproduced(
    read: Callable[[Any], Any],
    inputs: Values,
    wanted: Values,
    candidates: Iterable[tuple[Place, Any]],
    unchanged: Iterable[Path] = (),
) -> dict[Path, Any]:
    """Return the inputs that a class does not need, each with its substitute.

    Args:
        read: makes settings of raw values.
        inputs: the values that the class is given.
        wanted: the settings that it must make of them.
        candidates: the places to try, each with what the class would get there instead, which may be MISSING.
        unchanged: further paths whose values must stay as they are wanted.

    """
    # The same field of all entries of a dict is tried at once, so the time grows with their number only linearly.
    groups: dict[Field, dict[Path, Any]] = {}
    for place, substitute in candidates:
        groups.setdefault(place.field, {})[place.path] = substitute
    found: dict[Path, Any] = {}
    for group in groups.values():
        result = outcome(read, replaced(inputs, found | group))
        if result and not _differing(result, wanted, [*unchanged, *found]):
            found |= {path: group[path] for path in group.keys() - _differing(result, wanted, group)}
    return found


def arguments_of(settings: Any) -> Values:
    """Return the values from which the class of some settings makes them again, without those that it does not need."""
    cls: Any = type(settings)
    wanted = document_of(settings).nested()

    def read(raw: Any) -> Any:
        add_excluded_fields(raw, settings)
        return reader_of(cls)(raw)

    bare: Values = {}
    # A class with required fields makes nothing without arguments.
    with suppress(Exception):
        bare = document_of(cls()).nested()
    if bare == wanted and is_section(cls):
        return {}
    everywhere = list(places(settings, wanted))
    leaves = [place for place in everywhere if not place.has_sections]
    if bare:
        omitted = {place.path for place in leaves} - _differing(bare, wanted, (place.path for place in leaves))
    else:
        omitted = {place.path for place in leaves if place.has_default()}
    # An argument may equal its default, which the class would not take beside the other arguments.
    while True:
        inputs = replaced(wanted, dict.fromkeys(omitted, MISSING))
        if not (needed := _differing(outcome(read, inputs), wanted, omitted)):
            break
        omitted -= needed
    candidates = [(place, MISSING) for place in everywhere if place.path not in omitted and not place.field.is_required]
    return replaced(inputs, reproduced(read, inputs, wanted, candidates, omitted))


def _differing(one: Values, other: Values, paths: Iterable[Path]) -> set[Path]:
    # By their text, because NaN differs from itself, and True equals 1.
    return {path for path in paths if repr(value_at(one, path)) != repr(value_at(other, path))}
