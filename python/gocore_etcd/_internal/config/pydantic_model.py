"""Validation of the values of a document by a pydantic model.

Only the model knows which of its fields need a string, and its validation errors show that. For those fields, an
unquoted value such as ``1.10`` is replaced with its source text, and the model is validated again.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final

from gocore_etcd._internal.config.names import match_fields, normalize_name
from gocore_etcd._internal.config.notation import parse_value
from gocore_etcd._internal.config.raw_value import RawMap, RawScalar, Variable, unwrap
from gocore_etcd._internal.config.serialize import dump_model, field_key
from gocore_etcd._native import Document

_NEEDS_STRING: Final = ("string_", "literal_", "enum", "path_", "bytes_", "url_", "uuid_", "ip_")
"""The prefixes of pydantic's error types for which validation is retried with the value's source text."""


_NEEDS_COLLECTION: Final = {"list_type", "tuple_type", "set_type", "frozen_set_type", "dict_type", "model_type"}


def validate_model(kind: Any, raw: Any, options: dict[str, Any]) -> Any:
    """Return the model that a document contains.

    Args:
        kind: the class of the model.
        raw: the document, in the types of ``raw_value.py``.
        options: further arguments of ``model_validate``.

    Raises:
        ValueError: it does not fit. pydantic's own error contains values.

    """
    values, joined = match_fields([kind], raw), dict[str, str]()
    while True:
        try:
            model = kind.model_validate(_plain(values), **options)
        except ValueError as error:
            details: Any = error
            if not hasattr(error, "errors"):
                raise
            corrected = [_correct(values, each, joined) for each in details.errors(include_url=False)]
            if not any(corrected):
                raise
        else:
            break
    known = Document(model) if joined else Document()
    for path, problem in joined.items():
        # The model has no dict there, so it has ignored the entry.
        if path not in known:
            raise ValueError(problem)
    return model


def add_excluded_fields(raw: Any, template: Any) -> None:
    """Add the values of ``template`` that its models do not write (``exclude=True``), unless the document sets them."""
    if isinstance(raw, list) and isinstance(template, list | tuple):
        models = [(dump_model(item), item) for item in template if hasattr(type(item), "model_fields")]
        for item in raw if models else ():
            values = _plain(item)
            add_excluded_fields(item, next((model for known, model in models if known == values), None))
    elif isinstance(raw, RawMap) and isinstance(template, Mapping):
        for key, entry in template.items():
            add_excluded_fields(raw.get(key), entry)
    elif dataclasses.is_dataclass(template):
        add_excluded_fields(
            raw, {field.name: getattr(template, field.name, None) for field in dataclasses.fields(template)}
        )
    elif isinstance(raw, RawMap):
        for name, info in getattr(type(template), "model_fields", {}).items():
            key = field_key(name, info)
            if not info.exclude and not getattr(info, "exclude_if", None):
                add_excluded_fields(raw.get(key), getattr(template, name, None))
            elif not {normalize_name(key), normalize_name(name)} & set(map(normalize_name, raw)):
                raw[key] = getattr(template, name, None)


def _plain(raw: Any) -> Any:
    if isinstance(raw, RawMap):
        return None if raw.is_cleared else {key: _plain(value) for key, value in raw.items()}
    if isinstance(raw, list):
        return list(map(_plain, raw))
    return unwrap(raw)


def _correct(values: Any, detail: dict[str, Any], joined: dict[str, str]) -> bool:
    """Replace a value that the model has refused, if it can be read in another way. Return whether it was."""
    problem, location = detail["type"], detail["loc"]
    if problem == "union_tag_invalid":
        problem, location = "literal_error", (*location, detail["ctx"]["discriminator"].strip("'"))
    above, key, path = _find(values, location)
    value = above[key] if path else None
    if isinstance(value, RawMap) and value.is_cleared:
        # The field must not be None, so the value of the lower layers stays.
        value.is_cleared = False
        return True
    if isinstance(value, RawMap) and value.from_dots and problem.endswith("_type"):
        del above[key]
        for name, entry in value.items():
            above[f"{key}.{name}"] = entry
            joined[".".join([*path, name])] = f"{'.'.join(path)}: {detail['msg']}"
        return True
    if problem.startswith("time_delta_") and (duration := _duration(value)) is not None:
        above[key] = duration
        return True
    if isinstance(value, Variable) and problem in _NEEDS_COLLECTION:
        above[key] = value.parsed
        return True
    if isinstance(value, RawScalar) and value.value is not None and problem.startswith(_NEEDS_STRING):
        above[key] = value.text
        return True
    return False


def _duration(value: Any) -> timedelta | None:
    """Return the duration if the value is one in Go's notation."""
    found = unwrap(value)
    return parse_value(timedelta, found) if isinstance(found, str) else None


def _find(values: Any, location: tuple[int | str, ...]) -> tuple[Any, Any, list[str]]:
    """Find the value at the location of an error. Return what contains it, its key there, and its path."""
    above: Any = None
    key: Any = None
    path: list[str] = []
    for part in location:
        below = above[key] if path else values
        is_there = part in below if isinstance(below, dict) else isinstance(below, list) and isinstance(part, int)
        # The location also contains the names of union members, which are not keys and are skipped.
        if is_there:
            above, key = below, part
            path.append(str(part))
    return above, key, path
