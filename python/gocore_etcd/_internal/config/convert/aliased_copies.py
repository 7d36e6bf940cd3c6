"""Gives the copies in a dict for ``set`` the keys of their fields.

``model_dump()`` names a field as its attribute, but the layers name it by its alias. The Rust core compares paths, so
it would not see that such a value is from a higher layer, and would store it.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from gocore_etcd._internal.config.convert.contents import plain
from gocore_etcd._internal.config.convert.declared import fields, is_section
from gocore_etcd._internal.config.convert.raw_value import MISSING, normalize_name, value_at

if TYPE_CHECKING:
    from gocore_etcd._native import Document


def with_keys_of_copies(given: object, path: str, settings: object, merged: Document) -> object:
    """Return what to set at ``path`` in place of ``given``. ``settings`` were made of the layers in ``merged``."""
    if not isinstance(given, dict):
        return given
    received = settings
    for name in path.split("."):
        received = _entry(received, name)
    return given if received is None else _renamed(given, received, merged.get(path))


def _entry(section: object, name: str) -> object:
    if isinstance(section, Mapping):
        return section.get(name)
    named = (each for each in fields(type(section)) if normalize_name(each.key) == normalize_name(name))
    return next((getattr(section, each.name, None) for each in named), None)


def _renamed(given: Any, received: object, merged: object) -> object:
    if not isinstance(given, dict):
        return given
    if isinstance(received, Mapping):
        return {key: _renamed(value, received.get(key), value_at(merged, (key,))) for key, value in given.items()}
    result = dict(given)
    for field in fields(type(received)) if is_section(type(received)) else ():
        name = field.key if field.key in given else field.name
        if name not in given:
            continue
        had, key = getattr(received, field.name, None), name
        is_other_name = name != field.key and normalize_name(name) != normalize_name(field.key)
        if is_other_name and _is_copy(given[name], had, value_at(merged, (name,))):
            key = field.key
        result[key] = _renamed(result.pop(name), had, value_at(merged, (key,)))
    return result


def _is_copy(given: object, had: object, under_its_name: object) -> bool:
    """Whether it is, or may contain, what the program had from a value under another name."""
    if isinstance(given, dict):
        return not isinstance(under_its_name, dict)
    return _as_stored(had) == _as_stored(given) != under_its_name


def _as_stored(value: Any) -> object:
    """Return a value as a layer would have it, also if only pydantic can write it, as a secret or a URL."""
    if hasattr(value, "get_secret_value"):
        value = value.get_secret_value()
    return str(value) if (written := plain(value)) is MISSING else written
