"""Validation of the values of a document by a pydantic model.

Only the model knows which of its fields need a string, and its validation errors show that. For those fields, an
unquoted value such as ``1.10`` is replaced with its source text, and the model is validated again.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final

from gocore_etcd._internal.config.names import fitted, fold
from gocore_etcd._internal.config.notation import parsed
from gocore_etcd._internal.config.plain import dumped, key_of
from gocore_etcd._internal.config.raw_value import RawMap, RawScalar, Variable, bare
from gocore_etcd._native import Document

_NEEDS_STRING: Final = ("string_", "literal_", "enum", "path_", "bytes_", "url_", "uuid_", "ip_")
"""The prefixes of pydantic's error types for which validation is retried with the value's source text."""


_NEEDS_COLLECTION: Final = {"list_type", "tuple_type", "set_type", "frozen_set_type", "dict_type", "model_type"}


def validated(kind: Any, written: Any, options: dict[str, Any]) -> Any:
    """Return the model that a document contains.

    Args:
        kind: the class of the model.
        written: the document, in the types of ``written.py``.
        options: further arguments of ``model_validate``.

    Raises:
        ValueError: it does not fit. pydantic's own error contains values.

    """
    values, joined = fitted([kind], written), dict[str, str]()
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


def add_excluded(written: Any, like: Any) -> None:
    """Add the values of ``like`` that its models do not write (``exclude=True``), unless the document has others."""
    if isinstance(written, list) and isinstance(like, list | tuple):
        models = [(dumped(item), item) for item in like if hasattr(type(item), "model_fields")]
        for item in written if models else ():
            values = _plain(item)
            add_excluded(item, next((model for known, model in models if known == values), None))
    elif isinstance(written, RawMap) and isinstance(like, Mapping):
        for key, entry in like.items():
            add_excluded(written.get(key), entry)
    elif dataclasses.is_dataclass(like):
        add_excluded(written, {field.name: getattr(like, field.name, None) for field in dataclasses.fields(like)})
    elif isinstance(written, RawMap):
        for name, info in getattr(type(like), "model_fields", {}).items():
            key = key_of(name, info)
            if not info.exclude and not getattr(info, "exclude_if", None):
                add_excluded(written.get(key), getattr(like, name))
            elif not {fold(key), fold(name)} & set(map(fold, written)):
                written[key] = getattr(like, name)


def _plain(written: Any) -> Any:
    if isinstance(written, RawMap):
        return None if written.is_cleared else {key: _plain(value) for key, value in written.items()}
    if isinstance(written, list):
        return list(map(_plain, written))
    return bare(written)


def _correct(values: Any, detail: dict[str, Any], joined: dict[str, str]) -> bool:
    """Replace a value that the model has refused, if it can be read in another way. Return whether it was."""
    problem, place = detail["type"], detail["loc"]
    if problem == "union_tag_invalid":
        problem, place = "literal_error", (*place, detail["ctx"]["discriminator"].strip("'"))
    above, key, path = _find(values, place)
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
    found = bare(value)
    return parsed(timedelta, found) if isinstance(found, str) else None


def _find(values: Any, place: tuple[int | str, ...]) -> tuple[Any, Any, list[str]]:
    """Find the value at the place of an error. Return what contains it, its key there, and its path."""
    above: Any = None
    key: Any = None
    path: list[str] = []
    for part in place:
        below = above[key] if path else values
        is_there = part in below if isinstance(below, dict) else isinstance(below, list) and isinstance(part, int)
        # The location also contains the names of union members, which are not keys and are skipped.
        if is_there:
            above, key = below, part
            path.append(str(part))
    return above, key, path
