"""A program's settings as the type that it has chosen: a dict, a dataclass or a pydantic model.

The "own sources" of a class are those that pydantic-settings reads by itself, such as the environment.
"""

from __future__ import annotations

import inspect
import logging
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from gocore_etcd._errors import invalid
from gocore_etcd._internal.config.declared import (
    all_fields,
    defaults_of,
    has_fields,
    values_from_own_sources,
    without_paths,
)
from gocore_etcd._internal.config.lossy_fields import (
    ShadowedValue,
    dotted_path,
    excluded_fields_overridden_by_source,
    lost_when_stored,
    shadowed_by_alias,
    value_at,
)
from gocore_etcd._internal.config.pydantic_model import add_excluded_fields, validate_model
from gocore_etcd._internal.config.raw_value import unwrap_deep
from gocore_etcd._internal.config.serialize import dump_model, walk_values, without_secrets_and_env
from gocore_etcd._internal.config.typed import Annotation
from gocore_etcd._internal.shared.log import emit
from gocore_etcd._native import Document

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from gocore_etcd._internal.config.serialize import Settings

T = TypeVar("T", bound="Settings")


class SettingsConverter(Generic[T]):
    """Converts documents to settings of one type."""

    def __init__(self, op: str, declared: T | type[T]) -> None:
        if isinstance(declared, type) and not has_fields(declared):
            raise TypeError(f"defaults: the class {declared.__name__} is neither a dataclass nor a pydantic model")
        defaults, required = defaults_of(declared) if isinstance(declared, type) else (declared, [])
        self.default_settings: T = defaults
        """The defaults as settings. Their required values are missing or None."""
        self.required: list[list[str]] = required
        """The paths of the values without a default."""
        self.defaults = self._without_required(defaults)
        self.is_typed = not isinstance(defaults, Mapping)
        self._settings_type = type(defaults) if self.is_typed else Mapping
        self._read = _reader(defaults)
        self.excluded_fields_template: T = defaults
        """Has the values of fields that pydantic does not write: the defaults, or the settings last written."""
        shown = self.public_defaults().flat()
        # Secrets and values from the class's own sources: the defaults that are never saved or shown.
        self._private = {path: value for path, value in self.defaults.flat().items() if path not in shown}
        self._logged_shadowed: set[ShadowedValue] = set()
        self._class_defaults = self._class_defaults_of_private_values()
        if not required and (problem := self._problem_of_defaults()):
            raise invalid(op, "defaults", problem)

    def public_defaults(self) -> Document:
        """Return the defaults that may be saved and shown."""
        return self._without_required(without_secrets_and_env(self.default_settings))

    def descriptions(self) -> list[tuple[str, str]]:
        """Return the paths of the fields that have a description, each with it."""
        return [(path, field.description) for path, field in all_fields(self.default_settings) if field.description]

    def secrets(self) -> list[str]:
        """Return the paths whose defaults must not be shown."""
        shown = self.public_defaults().flat()
        hidden = [path for path, value in self.defaults.flat().items() if shown.get(path) != value]
        return hidden + [path for path, field in all_fields(self.default_settings) if field.is_secret]

    def overriding_lists(self, document: Document, converted: Document) -> list[str]:
        """Return the paths of the lists that the type has taken from its own sources instead of the document.

        A class of pydantic-settings can give the environment precedence. The Rust core does not see that.
        """
        private_lists = ((path, value) for path, value in self._private.items() if isinstance(value, list))
        return [path for path, items in private_lists if converted.get(path) == items != document.get(path)]

    def check_storable(self, settings: T, current: T, before: Document, after: Document) -> None:
        """Raise ValueError if a write sets an unknown field, or would store what pydantic-settings has read itself."""
        for model in (part for part in walk_values(settings) if hasattr(type(part), "model_fields")):
            # `model_copy` accepts any name.
            if unknown := model.model_fields_set - type(model).model_fields.keys() - set(model.model_extra or ()):
                raise ValueError(f"{type(model).__name__} has no field {min(unknown)!r}")
        for cls in {type(part) for part in walk_values(settings) if hasattr(type(part), "settings_customise_sources")}:
            if cls is type(settings):
                keys = self._replaced_by_environment(settings, current, before, after)
            else:
                own = values_from_own_sources(cls).items()
                keys = [key for key, value in own if _occurrences(after, key, value) > _occurrences(before, key, value)]
            if keys:
                raise ValueError(f"{cls.__name__}.{keys[0]} has its value from the environment, which is never stored")

    def check_aliases(self, written: Document, before: Document, merged: Document, settings: T) -> None:
        """Raise ValueError if a write changes a value that the model would ignore.

        Args:
            written: the settings that are written.
            before: the settings that they were made from.
            merged: the values of all configuration sources after the write, merged.
            settings: what ``merged`` was converted to.

        """
        for path, alias in self._shadowed(settings, merged):
            new, *others = (value_at(each.nested(), path) for each in (written, before, Document(settings)))
            if new not in others:
                raise ValueError(
                    f"{dotted_path(path)}: would have no effect, because the field is also set as {alias!r}"
                )

    def warn_of_aliases(self, merged: Document, settings: T) -> None:
        """Log the values, other than defaults, that the model has ignored in favour of another alias."""
        found = set(self._shadowed(settings, merged))
        if found:
            values, defaults = merged.nested(), self.defaults.nested()
            found = {each for each in found if value_at(values, each.path) != value_at(defaults, each.path)}
        for path, alias in found - self._logged_shadowed:
            emit(logging.WARNING, "%s is ignored, because the field is also set as %r", dotted_path(path), alias)
        self._logged_shadowed = found

    def warn_of_stored_class_defaults(self, settings: Document) -> None:
        """Log once where a stored default of the class hides the value that pydantic-settings has read itself."""
        for path, value in list(self._class_defaults.items()):
            if settings.get(path) == value:
                self._class_defaults.pop(path, None)
                text = "%s: the stored value is the default of the class, and hides the one from the environment"
                emit(logging.WARNING, text, path)

    def _class_defaults_of_private_values(self) -> dict[str, Any]:
        cls: Any = self._settings_type
        if not self._private or not hasattr(cls, "settings_customise_sources"):
            return {}
        # The serializers and default factories of the class may need its required values.
        with suppress(Exception):
            declared = Document(cls.model_construct()).flat().items()
            # A map from the environment may lack entries of the default.
            defaults = self.defaults.flat()
            return {
                path: value
                for path, value in declared
                if path not in defaults or self._private.get(path, value) != value
            }
        return {}

    def warn_of_lost_values(self, written: T, reread: T, active: T) -> None:
        """Log the written values that are missing when they are read again, or in the settings that become active."""
        for path, why in [*lost_when_stored(written, reread), *excluded_fields_overridden_by_source(written, active)]:
            emit(logging.WARNING, "%s: %s", dotted_path(path), why)

    def _shadowed(self, settings: T, merged: Document) -> Iterable[ShadowedValue]:
        return shadowed_by_alias(settings, merged.nested()) if self.is_typed else ()

    def _replaced_by_environment(self, settings: Any, current: Any, before: Document, after: Document) -> list[str]:
        """Return the paths of the strings and lists that have changed to a value from the class's own sources."""
        # All fields are set in a copy of the current settings. There, such a value is the program's choice, unless it
        # is a secret. A new object may have all fields set too, so this applies only to values that the defaults had.
        is_copy = settings.model_fields_set >= current.model_fields_set
        chosen = Document(dump_model(settings, secrets=False)).flat() if is_copy else {}
        own = [*self._private.items(), *Document(values_from_own_sources(type(settings))).flat().items()]
        changed = [(path, value) for path, value in own if after.get(path) == value != before.get(path)]
        refused = [(path, value) for path, value in changed if path not in chosen or self._private.get(path) != value]
        return [path for path, value in refused if value and isinstance(value, str | list)]

    def _without_required(self, settings: Settings) -> Document:
        document = Document(settings)
        return Document(without_paths(document.nested(), self.required)) if self.required else document

    def _warn_of_repeated_conversions(self, once: Document) -> None:
        """Log the defaults that change each time that they are read, as with a validator that multiplies them."""
        with suppress(ValueError):
            twice = Document(self.to_settings(once)).flat()
            for path in (path for path, value in once.flat().items() if repr(twice.get(path)) != repr(value)):
                emit(
                    logging.WARNING, "%s: the type changes this value again each time that it is written and read", path
                )

    def _problem_of_defaults(self) -> str:
        """Return why the stored defaults could not be read again; empty if they can."""
        try:
            settings: Any = self.to_settings(self.defaults)
        except ValueError as error:
            return error_reason(error)
        self.warn_of_lost_values(self.default_settings, settings, settings)
        self._warn_of_repeated_conversions(Document(settings))
        if hasattr(settings, "model_dump"):
            unread = self.defaults.flat().keys() - Document(dump_model(settings, exclude_unset=True)).flat().keys()
            if unread:
                return (
                    f"{min(unread)}: is written but not read: the field is read by another alias, or its section is a "
                    "subclass of the declared type"
                )
        return ""

    def to_settings(self, document: Document, excluded_from: T | None = None) -> T:
        """Convert a document to settings. Ignore values without a field. May raise whatever the type raises."""
        raw = document._raw()  # noqa: SLF001 - for this package
        if self.is_typed:
            add_excluded_fields(raw, self.excluded_fields_template if excluded_from is None else excluded_from)
        settings: T = self._read(raw)
        return settings

    def check_type(self, argument: str, settings: object) -> None:
        """Raise TypeError if settings have another type."""
        if not isinstance(settings, self._settings_type):
            raise TypeError(f"{argument} must be {self._settings_type.__name__}, not {type(settings).__name__}")


def _occurrences(document: Document, key: str, value: object) -> int:
    """Return how many maps in a document have this entry."""
    maps = (part for part in walk_values(document.nested()) if isinstance(part, dict))
    return sum(key in each and each[key] == value for each in maps)


def _reader(defaults: object) -> Callable[[dict[str, Any]], Any]:
    if isinstance(defaults, Mapping):
        return unwrap_deep
    cls: Any = type(defaults)
    if hasattr(cls, "model_validate"):
        # Fields that are written by name must also be readable by name. If an older pydantic cannot do that,
        # `SettingsConverter` refuses the defaults.
        names = {"by_alias", "by_name"} & inspect.signature(cls.model_validate).parameters.keys()
        options = dict.fromkeys(names, True)
        return lambda raw: validate_model(cls, raw, options)
    read = Annotation(cls, "").reader()
    return lambda raw: read(raw, "")


def message_has_values(error: BaseException) -> bool:
    """Whether the message of an exception contains values, as pydantic's does."""
    return hasattr(error, "error_count")


def error_reason(error: BaseException) -> str:
    """Return why settings were refused, without their values, which may be secrets."""
    if message_has_values(error):
        details: Any = error
        errors = details.errors(include_url=False, include_input=False, include_context=False)
        return "; ".join(f"{'.'.join(map(str, each['loc']))}: {each['msg']}" for each in errors)
    return str(error) or type(error).__name__
