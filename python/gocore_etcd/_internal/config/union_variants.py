"""The variants of unions in a program's defaults.

If a file chooses another variant than the defaults, the values of the default variant do not apply to it. A variant is
recognized by its fields of the type ``Literal``.
"""

from __future__ import annotations

import dataclasses
import enum
import types
import typing
from collections.abc import Iterator, Mapping
from typing import Any, Literal, TypeAlias, Union

from gocore_etcd._internal.config.serialize import field_key

UnionVariant: TypeAlias = tuple[list[str], str, list[str]]
"""The path of a variant in the document, the key of its discriminator field, and the values that select it."""


def union_variants(settings: object) -> list[UnionVariant]:
    """Return the variants that the settings contain."""
    return list(_find_variants(settings, Any, []))


def _find_variants(value: Any, kind: Any, path: list[str]) -> Iterator[UnionVariant]:
    kind = getattr(kind, "__value__", kind)
    members = typing.get_args(kind) if typing.get_origin(kind) in {Union, types.UnionType} else (kind,)
    if isinstance(value, Mapping):
        for key, entry in value.items():
            yield from _find_variants(entry, _mapping_value_type(members), [*path, str(key)])
        return
    is_variant = len([member for member in members if _has_fields(member)]) > 1
    for key, field_type, entry in _fields(value):
        if is_variant and typing.get_origin(field_type) is Literal:
            yield path, key, [str(_unwrap_enum(choice)) for choice in typing.get_args(field_type)]
        yield from _find_variants(entry, field_type, [*path, key])


def _mapping_value_type(members: tuple[Any, ...]) -> Any:
    for member in members:
        match typing.get_args(member):
            case (_, kind):
                return kind
    return Any


def _has_fields(kind: Any) -> bool:
    kind = typing.get_origin(kind) or kind
    return dataclasses.is_dataclass(kind) or hasattr(kind, "model_fields")


def _fields(settings: Any) -> Iterator[tuple[str, Any, Any]]:
    """Yield the key, the type and the value of each field of a dataclass or pydantic model."""
    kind = type(settings)
    if dataclasses.is_dataclass(kind):
        hints = typing.get_type_hints(kind)
        for field in dataclasses.fields(kind):
            if field.init:
                yield field.name, hints[field.name], getattr(settings, field.name)
    elif hasattr(kind, "model_fields"):
        for name, info in kind.model_fields.items():
            yield field_key(name, info), info.annotation, getattr(settings, name, None)


def _unwrap_enum(choice: Any) -> Any:
    return choice.value if isinstance(choice, enum.Enum) else choice
