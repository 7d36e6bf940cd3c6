"""Keeps a write from replacing a secret with the mask that pydantic puts into JSON."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from gocore_etcd._internal.config.convert.contents import COLLECTIONS, entries_of
from gocore_etcd._internal.config.convert.lossy_fields import dotted_path

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gocore_etcd._internal.config.convert.raw_value import KeyPath

_MASK: Final = "**********"


def has_mask(values: object) -> bool:
    """Return whether nested dicts and lists have the mask. Only then is :func:`check_no_new_mask` needed."""
    if isinstance(values, dict):
        return any(map(has_mask, values.values()))
    return any(map(has_mask, values)) if isinstance(values, list) else values == _MASK


def check_no_new_mask(new_settings: object, old_settings: object) -> None:
    """Raise ValueError if more secrets have the mask as their value. One that had it already blocks no write."""
    new_paths, old_paths = list(_masked_secrets(new_settings)), set(_masked_secrets(old_settings))
    # The paths alone would not do, because items move in their list.
    if len(new_paths) > len(old_paths):
        path = dotted_path(next(path for path in new_paths if path not in old_paths))
        raise ValueError(f'the secret {path} would become the mask of model_dump(mode="json"): use model_dump()')


def _masked_secrets(value: object, path: KeyPath = ()) -> Iterator[KeyPath]:
    if hasattr(value, "get_secret_value"):
        if value.get_secret_value() in (_MASK, _MASK.encode()):
            yield path
        return
    entries = dict(enumerate(value)) if isinstance(value, COLLECTIONS) else entries_of(value)
    for key, entry in entries.items():
        yield from _masked_secrets(entry, (*path, key))
