"""Finds the fields of pydantic models in which a value would be lost without an error.

The Rust core merges configuration documents by their keys. It does not know that two aliases are one field, or what a
serializer does.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from gocore_etcd._internal.config.names import aliases, normalize_name
from gocore_etcd._internal.config.serialize import entries_of, field_key

if TYPE_CHECKING:
    from collections.abc import Iterator

Path: TypeAlias = tuple[str | int, ...]
"""The keys and list indexes that lead to a value."""


class ShadowedValue(NamedTuple):
    """A value that a model ignores, because the document has the same field under another alias too."""

    path: Path
    alias: str
    """The key whose value the model takes."""


def shadowed_by_alias(settings: Any, values: Any, path: Path = ()) -> Iterator[ShadowedValue]:
    """Yield the values of a nested document that were ignored when it was converted to these settings."""
    if isinstance(values, list) and isinstance(settings, list | tuple):
        for index, (item, value) in enumerate(zip(settings, values, strict=False)):
            yield from shadowed_by_alias(item, value, (*path, index))
    if not isinstance(values, dict):
        return
    keys = {normalize_name(key): key for key in values}
    infos = getattr(type(settings), "model_fields", {})
    for name, entry in entries_of(settings).items():
        names = aliases(name, infos[name]) if name in infos else [str(name)]
        used, *ignored = [keys[each] for each in dict.fromkeys(map(normalize_name, names)) if each in keys] or [None]
        if used is not None:
            yield from (ShadowedValue((*path, key), used) for key in ignored if key and values[key] != values[used])
            yield from shadowed_by_alias(entry, values[used], (*path, used))


def lost_when_stored(settings: Any, reread: Any) -> Iterator[tuple[Path, str]]:
    """Yield the fields that lose their value when the settings are written and read again, each with the reason."""
    for path, owner, name, other in _differing_fields(settings, reread):
        if name not in entries_of(other):
            if type(owner) is not type(other) and isinstance(owner, type(other)) and not isinstance(owner, Mapping):
                yield path, f"is lost, because its section is read as {type(other).__name__}: declare a union"
        elif name in getattr(type(owner), "model_fields", {}) and _has_serializer(type(owner), name):
            yield path, "the serializer of the field changes its value, also where it is stored"


def excluded_fields_overridden_by_source(written: Any, active: Any) -> Iterator[tuple[Path, str]]:
    """Yield the fields with ``exclude=True`` whose written value has no effect, each with the reason."""
    for path, owner, name, _ in _differing_fields(written, active):
        if getattr(getattr(type(owner), "model_fields", {}).get(name), "exclude", False):
            yield path, "the written value has no effect: the field is never stored, and a source sets it"


def _differing_fields(settings: Any, other: Any, path: Path = ()) -> Iterator[tuple[Path, Any, Any, Any]]:
    """Yield the fields at any depth that ``other`` lacks or has another value for.

    Each is its path, the object that has it, its name, and that object's counterpart in ``other``.
    """
    if isinstance(settings, list | tuple) and isinstance(other, list | tuple):
        for index, pair in enumerate(zip(settings, other, strict=False)):
            yield from _differing_fields(*pair, path=(*path, index))
    infos, others = getattr(type(settings), "model_fields", {}), entries_of(other)
    for name, entry in entries_of(settings).items():
        if name not in others or entry != others[name]:
            field_path = (*path, field_key(name, infos[name]) if name in infos else name)
            yield field_path, settings, name, other
            yield from _differing_fields(entry, others.get(name), field_path)


def _has_serializer(model_type: Any, name: str) -> bool:
    decorators = model_type.__pydantic_decorators__.field_serializers.values()
    annotations = (type(each).__name__ for each in model_type.model_fields[name].metadata)
    return any({name, "*"} & set(each.info.fields) for each in decorators) or any(
        each in {"PlainSerializer", "WrapSerializer"} for each in annotations
    )


def value_at(values: Any, path: Path) -> Any:
    """Return a value of a nested document, whose names may have another spelling; None if there is none."""
    for part in path:
        if isinstance(values, dict):
            values = next(
                (value for key, value in values.items() if normalize_name(key) == normalize_name(str(part))), None
            )
        else:
            values = values[part] if isinstance(values, list) and isinstance(part, int) and part < len(values) else None
    return values


def dotted_path(path: Path) -> str:
    """Return a path as messages show it."""
    return ".".join(map(str, path))
