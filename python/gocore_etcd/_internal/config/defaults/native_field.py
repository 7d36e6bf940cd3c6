"""The fields of a class as the core needs them for environment variables and flags."""

from __future__ import annotations

import typing
from collections.abc import Iterator, Sequence
from collections.abc import Set as AbstractSet
from datetime import timedelta
from types import NoneType
from typing import Any, Literal, NamedTuple

from gocore_etcd._internal.config.convert.declared import Field, Kinds, fields, is_map, is_section
from gocore_etcd._internal.config.convert.raw_value import MISSING, KeyPath
from gocore_etcd._native import Document


class NativeField(NamedTuple):
    """The core's ``Field``."""

    path: KeyPath
    aliases: list[str]
    kind: str | None
    has_validator: bool
    default: Document
    is_required: bool
    is_secret: bool
    description: str


def native_field(field: Field, path: KeyPath, default: Any, *, is_required: bool = False) -> NativeField:
    """Describe a field. ``default`` is its value in the document of the defaults, or MISSING."""
    declared = field.declared
    kinds = {_kind(kind, default) for kind in declared.kinds if kind is not NoneType}
    if isinstance(default, dict) and (default or declared.sections):
        kind: str | None = "section"
    elif declared.is_json:
        kind = "str"
    elif isinstance(default, (bool, list, dict)) and type(default).__name__ in kinds:
        kind = type(default).__name__
    else:
        kind = next(iter(kinds)) if len(kinds) == 1 else "any"
    has_validator = field.has_validator or len(kinds) > 1 or declared.has_function
    shown = Document({"": None if default is MISSING else default})
    aliases = [name for name in field.names if name != field.key]
    return NativeField(path, aliases, kind, has_validator, shown, is_required, field.is_secret, field.description)


def possible_fields(sections: Kinds, path: KeyPath, above: tuple[Any, ...] = ()) -> Iterator[tuple[KeyPath, Field]]:
    """Yield the fields of the sections that a value may become: those of an optional one, or of other variants."""
    for section in (section for section in sections if section not in above):
        for field in fields(section):
            yield (*path, field.key), field
            if field.declared.sections:
                yield from possible_fields(field.declared.sections, (*path, field.key), (*above, section))


def _kind(kind: Any, default: Any) -> str | None:
    if kind in (bool, int, float, str, timedelta):
        return str(kind.__name__)
    if kind in (Any, object):
        return None
    base = typing.get_origin(kind) or kind
    if is_map(kind) or is_section(base):
        return "dict"
    if base is Literal:
        names = {type(choice).__name__ for choice in typing.get_args(kind)}
        return names.pop() if names in ({"str"}, {"bool"}) else "any"
    if isinstance(base, type) and issubclass(base, Sequence | AbstractSet) and not issubclass(base, str | bytes):
        return "list"
    return "str" if isinstance(default, str) else "any"
