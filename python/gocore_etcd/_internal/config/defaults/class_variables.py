"""What the classes of pydantic-settings read by themselves, and which of that may override stored values."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from gocore_etcd._internal.config.convert.declared import fields
from gocore_etcd._internal.config.convert.own_sources import (
    by_keys,
    is_kind,
    is_settings_file,
    read_sources,
    variable_of,
)
from gocore_etcd._internal.config.convert.raw_value import KeyPath, normalize_name, overlaid, replaced

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from gocore_etcd._internal.config.convert.derived import Values

_DEFAULT: Final = object()
"""Stands for a value that stays a default. It still hides those of the class's lower sources."""


class ClassVariables(NamedTuple):
    """The values of the classes' own sources, by their keys."""

    values: Values
    """All of them."""
    files: Values
    """Those that are from a settings file."""
    variables: Values
    """Those that are from no settings file, and not left to an overlay."""
    overriding: Values
    """The ``variables`` that ``class_environment`` puts above the stored values."""


def read_class_variables(classes: Mapping[KeyPath, type], overlays: Collection[str]) -> ClassVariables:
    """Read each source of these classes once. An outer class has precedence.

    Args:
        classes: by the path of their section. An outer class precedes those in it.
        overlays: the real paths of the manager's overlays.

    """
    values: Values = {}
    files: Values = {}
    variables: Values = {}
    overriding: Values = {}
    for path, cls in reversed(list(classes.items())):
        for source, found in read_sources(cls):
            is_file = is_settings_file(source)
            defaults = set(found) if is_file else _left_to_overlay(cls, path, source, found, overlays)
            words = _bare_words(cls, source, found) if path else set()
            values = _add(values, path, found, ())
            files = _add(files, path, found, () if is_file else found)
            variables = _add(variables, path, found, defaults)
            overriding = _add(overriding, path, found, defaults | words)
    return ClassVariables(values, *map(_without_defaults, (files, variables, overriding)))


def _left_to_overlay(cls: Any, path: KeyPath, source: Any, found: Values, overlays: Collection[str]) -> set[str]:
    """Return the keys of the files in ``secrets_dir`` that the manager reads too. Only it follows their rotation."""
    given = getattr(source, "secrets_dir", None) or ()
    directories = [given] if isinstance(given, str | os.PathLike) else list(given)
    shared = [each for each in directories if os.path.realpath(os.path.expanduser(each)) in overlays]  # noqa: PTH111
    if not shared:
        return set()
    keys = set(found)
    if shared != directories:
        of_overlays = {}
        with suppress(Exception):
            of_overlays = by_keys(cls, type(source)(cls, secrets_dir=shared)())
        keys = {key for key in keys if of_overlays.get(key) == found[key]}
    if not path and cls.model_config["env_prefix"][-1:] in {"", "_"}:
        return keys
    # The manager knows neither the prefix of a section's class, nor one that runs into the names.
    return {
        key
        for key in keys
        if normalize_name(variable_of(cls, key) or "") == normalize_name("".join(map(str, (*path, key))))
    }


def _bare_words(cls: Any, source: Any, found: Values) -> set[str]:
    """Return the keys of a class without a prefix whose variable is only the field's name, of one word: ``USER``."""
    if cls.model_config["env_prefix"] or not is_kind(source, "EnvSettingsSource", "DotEnvSettingsSource"):
        return set()
    words = (each for each in fields(cls) if each.key in found and each.name.isalnum())
    return {each.key for each in words if (variable_of(cls, each.key) or "").lower() == each.name.lower()}


def _add(lower: Values, path: KeyPath, found: Values, defaults: Collection[str]) -> Values:
    upper = {key: _as_default(value) if key in defaults else value for key, value in found.items()}
    merged: Values = overlaid(lower, replaced({}, {path: upper}) if path and upper else upper)
    return merged


def _as_default(value: Any) -> Any:
    # The entries of a map are merged with those of lower sources.
    return _Defaults((key, _as_default(each)) for key, each in value.items()) if isinstance(value, dict) else _DEFAULT


class _Defaults(dict[str, Any]):
    """A map of values that stay defaults. If it is empty, it sets nothing."""


def _without_defaults(values: Values) -> Values:
    kept = {}
    for key, value in values.items():
        if not isinstance(value, dict):
            kept.update({} if value is _DEFAULT else {key: value})
        elif (below := _without_defaults(value)) or not (value or isinstance(value, _Defaults)):
            kept[key] = below
    return kept
