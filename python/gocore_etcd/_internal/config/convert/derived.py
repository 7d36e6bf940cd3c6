"""Tells the values that were given to a class from those that it has supplied or derived, by leaving them out."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any, NamedTuple, TypeAlias

from gocore_etcd._internal.config.convert.contents import are_same
from gocore_etcd._internal.config.convert.declared import Field, fields, is_section
from gocore_etcd._internal.config.convert.independence import has_independent_fields, has_one_class
from gocore_etcd._internal.config.convert.pydantic_model import add_excluded_fields
from gocore_etcd._internal.config.convert.raw_value import MISSING, KeyPath, as_raw, replaced, value_at
from gocore_etcd._internal.config.convert.serialize import document_of
from gocore_etcd._internal.config.convert.typed import reader_of

Values: TypeAlias = dict[str, Any]
"""A document as nested dicts."""


class BoundField(NamedTuple):
    """A field together with the object that has it: some settings, or a section in them."""

    path: KeyPath
    field: Field
    owner: Any
    has_sections: bool
    """Whether it holds a section, or a dict of sections, whose fields :func:`bound_fields` returns too."""
    is_independent: bool
    """Whether its value cannot depend on a field outside it, nor such a field on it. See ``independence.py``."""

    def holds_map(self) -> bool:
        """Return whether its value is a dict or another mapping."""
        return isinstance(getattr(self.owner, self.field.name, None), Mapping)

    def has_default(self) -> bool:
        """Return whether its value is the declared default."""
        value, default = getattr(self.owner, self.field.name, None), self.field.new_default()
        return type(value) is type(default) and bool(value == default)


def bound_fields(settings: Any, values: Any) -> list[BoundField]:
    """Return the fields at any depth outside lists, each after those in it. ``values`` are the settings as written."""
    found: list[BoundField] = []
    _add_fields(found, settings, values, (), is_independent=True)
    return found


def _add_fields(found: list[BoundField], value: Any, values: Any, path: KeyPath, *, is_independent: bool) -> None:
    if not isinstance(values, dict):
        return
    if isinstance(value, Mapping):
        for key, entry in value.items():
            _add_fields(found, entry, values.get(key), (*path, key), is_independent=is_independent)
    if not is_section(type(value)):
        return
    is_independent = is_independent and has_independent_fields(type(value))
    for field in fields(type(value)):
        if field.key in values:
            below, count = (*path, field.key), len(found)
            if isinstance(written := values[field.key], dict):
                entry = getattr(value, field.name, None)
                _add_fields(found, entry, written, below, is_independent=is_independent and has_one_class(field))
            found.append(BoundField(below, field, value, len(found) > count, is_independent))


def try_load_and_dump(read: Callable[[Any], Any], inputs: Values) -> Values:
    """Return the settings that a class makes of some values, as nested dicts; empty if it refuses the values."""
    with suppress(Exception):
        return document_of(read(as_raw(inputs))).nested()
    return {}


def find_derived(
    read: Callable[[Any], Any],
    inputs: Values,
    wanted: Values,
    candidates: Iterable[tuple[BoundField, Any]],
    unchanged: Iterable[KeyPath] = (),
) -> dict[KeyPath, Any]:
    """Return the inputs that a class does not need, each with its substitute.

    Args:
        read: makes settings of raw values.
        inputs: the values that the class is given.
        wanted: the settings that it must make of them.
        candidates: the fields to try, each with what the class would get there instead, which may be MISSING.
        unchanged: further paths whose values must stay as they are wanted.

    """
    found: dict[KeyPath, Any] = {}

    def try_together(group: list[tuple[BoundField, Any]], protected: Iterable[KeyPath]) -> bool:
        substitutes = {bound.path: substitute for bound, substitute in group}
        result = try_load_and_dump(read, replaced(inputs, found | substitutes))
        if result and not _differing(result, wanted, protected):
            needed = _differing(result, wanted, substitutes)
            found.update((path, substitute) for path, substitute in substitutes.items() if path not in needed)
        return bool(result)

    def try_by_field(group: list[tuple[BoundField, Any]]) -> None:
        # The same field of all entries of a dict is tried at once, so the time grows with their number only linearly.
        by_field: dict[Field, list[tuple[BoundField, Any]]] = {}
        for bound, substitute in group:
            by_field.setdefault(bound.field, []).append((bound, substitute))
        for same_field in by_field.values():
            try_together(same_field, [*unchanged, *found])

    dependent: list[tuple[BoundField, Any]] = []
    by_depth: dict[int, list[tuple[BoundField, Any]]] = {}
    for bound, substitute in candidates:
        # Without a required value, the class would refuse the whole trial.
        is_apart = not bound.is_independent or (substitute is MISSING and bound.field.is_required)
        (dependent if is_apart else by_depth.setdefault(len(bound.path), [])).append((bound, substitute))
    try_by_field(dependent)
    # One trial decides on all independent fields of which none contains another. The inner ones come first.
    for depth in sorted(by_depth, reverse=True):
        if not try_together(by_depth[depth], ()):
            try_by_field(by_depth[depth])
    return found


def arguments_of(settings: Any) -> Values:
    """Return the values from which the class of some settings makes them again, without those that it does not need."""
    cls: Any = type(settings)

    def read(raw: Any) -> Any:
        add_excluded_fields(raw, settings)
        return reader_of(cls)(raw)

    bare: Values = {}
    # A class with required fields makes nothing without arguments.
    with suppress(Exception):
        made = cls()
        if is_section(cls) and are_same(made, settings):
            return {}
        bare = document_of(made).nested()
    wanted = document_of(settings).nested()
    if bare == wanted and is_section(cls):
        return {}
    everywhere = bound_fields(settings, wanted)
    leaves = [bound for bound in everywhere if not bound.has_sections]
    if bare:
        omitted = {bound.path for bound in leaves} - _differing(bare, wanted, (bound.path for bound in leaves))
    else:
        omitted = {bound.path for bound in leaves if bound.has_default()}
    # A value can equal its default and still be needed: without it, the class may compute another from the other
    # arguments.
    while True:
        inputs = replaced(wanted, dict.fromkeys(omitted, MISSING))
        if not (needed := _differing(try_load_and_dump(read, inputs), wanted, omitted)):
            break
        omitted -= needed
    candidates = [(bound, MISSING) for bound in everywhere if bound.path not in omitted and not bound.field.is_required]
    return replaced(inputs, find_derived(read, inputs, wanted, candidates, omitted))


def _differing(one: Values, other: Values, paths: Iterable[KeyPath]) -> set[KeyPath]:
    # By their text, because NaN differs from itself, and True equals 1.
    return {path for path in paths if repr(value_at(one, path)) != repr(value_at(other, path))}
