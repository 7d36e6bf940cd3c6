"""Makes the defaults of a class, also if it has required fields."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from gocore_etcd._internal.config.convert.contents import entries_of
from gocore_etcd._internal.config.convert.declared import fields, is_section
from gocore_etcd._internal.config.convert.own_sources import from_own_sources
from gocore_etcd._internal.config.convert.raw_value import MISSING, as_raw
from gocore_etcd._internal.config.convert.serialize import is_base_settings
from gocore_etcd._internal.config.convert.typed import reader_of

if TYPE_CHECKING:
    from gocore_etcd._internal.config.convert.derived import Values


def default_instance(cls: Any, incomplete: list[Any]) -> Any:
    """Return what a class makes without arguments, or else an instance with None for its required values.

    Each instance of the second kind, also one for a section, is appended to ``incomplete``.
    """
    # The class may need values that only higher layers have. It reports its errors when all layers are read.
    with suppress(Exception):
        return reader_of(cls)(as_raw(required_sections(cls)))
    from_sources = from_own_sources(cls) if is_base_settings(cls) else None
    values = {name: value for name, value in entries_of(from_sources).items() if value is not None}
    for field in (field for field in fields(cls) if field.name not in values):
        is_required_section = field.is_required and is_section(field.annotation)
        default = default_instance(field.annotation, incomplete) if is_required_section else field.new_default()
        values[field.name] = None if default is MISSING else default
    # Without the constructor, whose validators would see the missing values.
    if hasattr(cls, "model_construct"):
        instance = cls.model_construct(getattr(from_sources, "model_fields_set", set()), **values)
        # The serializer of a field may not accept None. That of a whole model may need the attribute.
        for field in () if cls.__pydantic_decorators__.model_serializers else fields(cls):
            if values[field.name] is None and field.default is MISSING:
                del vars(instance)[field.name]
    else:
        instance = object.__new__(cls)
        for name, value in values.items():
            object.__setattr__(instance, name, value)
    incomplete.append(instance)
    return instance


def required_sections(cls: Any) -> Values:
    """Return an empty map for each required section, which the class fills with the section's defaults."""
    required = (field for field in fields(cls) if field.is_required and is_section(field.annotation))
    return {field.key: required_sections(field.annotation) for field in required}
