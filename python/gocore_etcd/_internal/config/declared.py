"""What the class of a program's settings declares: required fields, descriptions and secrets."""

from __future__ import annotations

import dataclasses
import typing
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple, Optional

from gocore_etcd._internal.config.serialize import dump_model, field_key

if TYPE_CHECKING:
    from collections.abc import Iterator


class Field(NamedTuple):
    """A field of a dataclass or of a pydantic model."""

    name: str
    key: str
    """Its name in a document."""
    annotation: Any
    is_required: bool
    description: str | None
    is_secret: bool


def has_fields(cls: Any) -> bool:
    """Return whether this is the class of a dataclass or of a pydantic model."""
    return isinstance(cls, type) and (dataclasses.is_dataclass(cls) or hasattr(cls, "model_fields"))


def fields(cls: Any) -> Iterator[Field]:
    """Yield the fields of a class. Other types have none."""
    if not has_fields(cls):
        return
    if hasattr(cls, "model_fields"):
        for name, info in cls.model_fields.items():
            yield Field(
                name, field_key(name, info), info.annotation, info.is_required(), info.description, not info.repr
            )
        return
    hints = typing.get_type_hints(cls)
    for each in dataclasses.fields(cls):
        if each.init:
            is_required = each.default is each.default_factory is dataclasses.MISSING
            is_secret = bool(each.metadata.get("secret", not each.repr))
            yield Field(each.name, each.name, hints[each.name], is_required, each.metadata.get("help"), is_secret)


def all_fields(settings: object, path_prefix: str = "") -> Iterator[tuple[str, Field]]:
    """Yield the fields of settings and of their nested settings, with their dotted paths."""
    for field in fields(type(settings)):
        yield path_prefix + field.key, field
        yield from all_fields(getattr(settings, field.name, None), f"{path_prefix}{field.key}.")


def secret_keys(cls: Any, seen: set[type]) -> set[str]:
    """Return the keys of the fields of a type such as ``SecretStr``, in a type and in the types that it contains."""
    keys = {key for argument in typing.get_args(cls) for key in secret_keys(argument, seen)}
    if has_fields(cls) and cls not in seen:
        seen.add(cls)
        # pydantic can resolve annotations of a dataclass that `typing` cannot.
        with suppress(NameError):
            for field in fields(cls):
                field_types = (field.annotation, *typing.get_args(field.annotation))
                keys |= secret_keys(field.annotation, seen)
                keys |= {field.key for each in field_types if hasattr(each, "get_secret_value")}
    return keys


def _is_section(cls: Any) -> bool:
    """Return whether the values of a type are maps with fields. Those of a root model are single values."""
    return has_fields(cls) and not getattr(cls, "__pydantic_root_model__", False)


def defaults_of(cls: Any) -> tuple[Any, list[list[str]]]:
    """Return an instance with the defaults of a class, and the paths of its required values, which have no value."""
    required = [field for field in fields(cls) if field.is_required]
    if not required:
        return cls(), []
    from_sources = _from_own_sources(cls, required) if hasattr(cls, "settings_customise_sources") else None
    values: dict[str, Any] = {}
    paths: list[list[str]] = []
    for field in required:
        if getattr(from_sources, field.name, None) is None:
            is_section = _is_section(field.annotation)
            values[field.name], subpaths = defaults_of(field.annotation) if is_section else (None, [[]])
            paths += [[field.key, *path] for path in subpaths]
    if hasattr(cls, "model_construct"):
        instance = cls.model_construct(
            set() if from_sources is None else from_sources.model_fields_set, **(dict(from_sources or ()) | values)
        )
        # The serializer of a field may not accept None. That of a whole model may need the attribute.
        if not cls.__pydantic_decorators__.model_serializers:
            for name in (name for name, value in values.items() if value is None):
                del vars(instance)[name]
    else:
        # Without __init__, because __post_init__ would see the missing values.
        instance = object.__new__(cls)
        for each in dataclasses.fields(cls):
            default = each.default if each.default_factory is dataclasses.MISSING else each.default_factory()
            object.__setattr__(instance, each.name, values.get(each.name, default))
    return instance, paths


def values_from_own_sources(cls: Any) -> dict[str, Any]:
    """Return the values that a class of pydantic-settings reads from its sources (such as .env), by their keys."""
    from_sources = _from_own_sources(cls, [field for field in fields(cls) if field.is_required])
    values: dict[str, Any] = {} if from_sources is None else dump_model(from_sources, exclude_unset=True)
    return values


def _from_own_sources(cls: Any, required: list[Field]) -> Any:
    """Return what pydantic-settings reads for a class, also if required values are missing there."""
    import pydantic  # noqa: PLC0415 - installed wherever there are pydantic models

    optional: dict[str, Any] = {}
    for field in required:
        alias = cls.model_fields[field.name].validation_alias
        default = pydantic.Field(default=None, validation_alias=alias)
        optional[field.name] = Optional[field.annotation], default  # noqa: UP045
    # Its validators may need the missing values. A wrong value is reported when the settings are read.
    with suppress(ValueError, TypeError, AttributeError):
        return pydantic.create_model(cls.__name__, __base__=cls, **optional)()
    return None


def without_paths(values: dict[str, Any], paths: list[list[str]]) -> dict[str, Any]:
    """Return nested dicts without the values at these paths, and without the dicts that had no others."""
    kept = {}
    for key, value in values.items():
        subpaths = [path[1:] for path in paths if path[0] == key]
        if not subpaths:
            kept[key] = value
        elif [] not in subpaths and isinstance(value, dict) and (rest := without_paths(value, subpaths)):
            kept[key] = rest
    return kept
