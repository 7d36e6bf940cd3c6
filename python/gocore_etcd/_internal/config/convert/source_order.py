"""Makes a class of pydantic-settings prefer the values that a manager gives it to its own settings files.

Many classes list their TOML file before ``init_settings``, or leave that out. The only public way to change the order,
also for a class inside another, is its ``settings_customise_sources``. So that method of such a class is wrapped. The
wrapper is the original method, except while this thread validates settings for a manager.
"""

from __future__ import annotations

import inspect
from contextlib import suppress
from contextvars import ContextVar
from functools import partial
from typing import TYPE_CHECKING, Any, Final, TypeVar

from gocore_etcd._internal.config.convert.declared import once_per_class, reachable_classes
from gocore_etcd._internal.config.convert.own_sources import is_kind, is_settings_file, sources_of
from gocore_etcd._internal.config.convert.serialize import is_base_settings

if TYPE_CHECKING:
    from collections.abc import Callable

R = TypeVar("R")

_METHOD: Final = "settings_customise_sources"

_reordered: Final[ContextVar[frozenset[type]]] = ContextVar("reordered_classes", default=frozenset())


def with_arguments_first(model_class: Any, validate: Callable[[], R]) -> R:
    """Call ``validate``. Meanwhile, this class and those in it prefer their arguments to their files."""
    token = _reordered.set(_classes_to_reorder(model_class))
    try:
        return validate()
    finally:
        _reordered.reset(token)


@once_per_class
def _classes_to_reorder(model_class: Any) -> frozenset[type]:
    found = frozenset(filter(_needs_other_order, filter(is_base_settings, reachable_classes([model_class]))))
    for cls in found:
        owner = next(base for base in cls.__mro__ if _METHOD in vars(base))
        if not isinstance(method := vars(owner)[_METHOD], _Wrapper):
            setattr(owner, _METHOD, _Wrapper(method))
    return found


def _needs_other_order(cls: Any) -> bool:
    # The class reports the error of a source when it reads the settings.
    with suppress(Exception):
        arguments, sources = sources_of(cls, {"-": None})
        if arguments in sources:
            return any(map(is_settings_file, sources[: sources.index(arguments)]))
        # A source of the program's own may pass them on.
        return all("-" not in source() for source in sources)
    return False


class _Wrapper:
    """Takes the place of the method in the class that defines it."""

    def __init__(self, method: Any) -> None:
        self._method = method

    def __get__(self, instance: object, owner: type) -> Any:
        method = self._method.__get__(instance, owner)
        # A subclass that calls it through `super()` gets the order that it expects.
        if owner not in _reordered.get() or inspect.getattr_static(owner, _METHOD) is not self:
            return method
        return lambda *args, **kwargs: _in_order(method(*args, **kwargs), kwargs["init_settings"])


def _in_order(sources: tuple[Any, ...], arguments: Any) -> tuple[Any, ...]:
    """Put the arguments before the first file. The variables that the class itself prefers to them stay above them."""
    above: list[Any] = []
    if arguments in sources:
        at = next(at for at, source in enumerate(sources) if source is arguments or is_settings_file(source))
        between = (index for index in range(at, sources.index(arguments)) if not is_settings_file(sources[index]))
        above = [partial(_not_in_files, sources[index], sources[:index]) for index in between]
    else:
        at = next((at for at, source in enumerate(sources) if not is_kind(source, "CliSettingsSource")), len(sources))
    return (*sources[:at], *above, arguments, *(source for source in sources[at:] if source is not arguments))


def _not_in_files(source: Any, higher: tuple[Any, ...]) -> dict[str, Any]:
    """Return the values of a source, without those that the files among the ``higher`` sources override."""
    values: dict[str, Any] = source()
    for file in filter(is_settings_file, higher):
        values = _without(values, file())
    return values


def _without(values: dict[str, Any], other: dict[str, Any]) -> dict[str, Any]:
    kept = {}
    for key, value in values.items():
        if key not in other:
            kept[key] = value
        elif isinstance(value, dict) and isinstance(other[key], dict):
            kept[key] = _without(value, other[key])
    return kept
