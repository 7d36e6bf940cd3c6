"""Writes bytes as the string from which a pydantic model reads the same bytes."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from gocore_etcd._internal.config.convert.declared import fields, is_section, parts_of, unwrap_types
from gocore_etcd._internal.config.convert.raw_value import KeyPath, normalize_name


class PendingBytes:
    """Bytes whose notation depends on their field. pydantic cannot write this class, and so leaves it to us."""

    def __init__(self, value: bytes) -> None:
        self.value = value

    def __repr__(self) -> str:
        # Sets are sorted by this.
        return repr(self.value)


def encode_bytes(value: bytes, cls: Any, path: KeyPath) -> str:
    """Return the string for the bytes at a path of a model's class.

    Raises:
        TypeError: the model reads no string as these bytes. The message has none of them, since they may be a secret.

    """
    from pydantic_core import to_jsonable_python  # noqa: PLC0415 - installed with pydantic

    notation = _notation_at(cls, path)
    if notation != "utf8":
        return str(to_jsonable_python(value, bytes_mode=notation))
    with suppress(UnicodeDecodeError):
        return value.decode()
    advice = 'set val_json_bytes and ser_json_bytes to "base64" or "hex", or give the field a serializer'
    raise TypeError(f"{'.'.join(map(str, path))}: a configuration cannot hold bytes that are not UTF-8: {advice}")


def _notation_at(cls: Any, path: KeyPath) -> Any:
    """Return the ``val_json_bytes`` of the class that has the field at a path."""
    annotation = cls
    notation = getattr(cls, "model_config", {}).get("val_json_bytes", "utf8")
    for name in [normalize_name(str(key)) for key in path]:
        owners = ((owner, field) for owner in _classes_in(annotation) for field in fields(owner))
        found = (pair for pair in owners if name in map(normalize_name, [pair[1].key, *pair[1].names]))
        # The keys of dicts and the indexes of lists are no fields.
        for owner, field in found:
            # A plain dataclass or a TypedDict has the configuration of the model around it.
            config = getattr(owner, "model_config", getattr(owner, "__pydantic_config__", None))
            notation = notation if config is None else config.get("val_json_bytes", "utf8")
            annotation = field.annotation
            break
    # A field without a type gets the string as it is.
    return "utf8" if Any in _classes_in(annotation) or is_section(annotation) else notation


def _classes_in(annotation: Any) -> list[Any]:
    return [kind for part in parts_of(annotation) for kind in unwrap_types([part])]
