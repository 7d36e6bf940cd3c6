"""The values that a class of pydantic-settings reads by itself: from the environment, ``.env`` and other sources."""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Optional

from gocore_etcd._internal.config.declared import fields, sections
from gocore_etcd._internal.config.raw_value import MISSING, overlaid, value_at
from gocore_etcd._internal.config.serialize import dump_model, has_own_sources
from gocore_etcd._native import Document


def unconverted_values(cls: Any) -> dict[str, Any]:
    """Return what the sources of a class have for its fields, by their keys. Other classes have none."""
    if not has_own_sources(cls):
        return {}
    import pydantic_settings as package  # noqa: PLC0415 - installed wherever there is such a class

    values: dict[str, Any] = {}
    # The class reads its sources again, and reports what is wrong with them.
    with suppress(Exception):
        sources = cls.settings_customise_sources(
            cls,
            init_settings=package.InitSettingsSource(cls, {}),
            env_settings=package.EnvSettingsSource(cls),
            dotenv_settings=package.DotEnvSettingsSource(cls),
            file_secret_settings=package.SecretsSettingsSource(cls),
        )
        for source in reversed(sources):
            values = overlaid(values, Document(_by_keys(cls, source())).nested())
    return values


def _by_keys(cls: Any, values: dict[str, Any], *, keeps_others: bool = False) -> dict[str, Any]:
    found = dict(values) if keeps_others else {}
    for field in fields(cls):
        for path in [*field.alias_paths, (field.name,)]:
            if (value := value_at(values, path)) is not MISSING:
                if isinstance(value, dict) and len(inner := sections(field.annotation)) == 1:
                    value = _by_keys(inner[0], value, keeps_others=True)
                found.pop(path[0], None)
                found[field.key] = value
                break
    return found


def converted_values(cls: Any) -> dict[str, Any]:
    """Return the same values as the class would write them."""
    settings = from_own_sources(cls)
    values: dict[str, Any] = {} if settings is None else dump_model(settings, exclude_unset=True)
    return values


def from_own_sources(cls: Any) -> Any:
    """Return the settings that a class reads, also if required values are missing there; None if it refuses them."""
    import pydantic  # noqa: PLC0415 - installed wherever there are pydantic models

    optional: dict[str, Any] = {}
    for field in (field for field in fields(cls) if field.is_required):
        default = pydantic.Field(default=None, validation_alias=cls.model_fields[field.name].validation_alias)
        optional[field.name] = Optional[field.annotation], default  # noqa: UP045
    # Its validators may need the missing values. A wrong value is reported when the settings are read.
    with suppress(ValueError, TypeError, AttributeError):
        return pydantic.create_model(cls.__name__, __base__=cls, **optional)()
    return None
