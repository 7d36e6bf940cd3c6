"""Frozen dataclasses with slots that take no time to define. Type checkers are shown :mod:`dataclasses` instead.

That module imports :mod:`inspect` and compiles six methods for each class, which would be a third of the time of a
short program. Here the classes share these methods, and the rest is made when it is first used.
"""

from __future__ import annotations

import sys
from functools import cache, partial
from reprlib import recursive_repr
from typing import TYPE_CHECKING, Any, Final, Literal, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")


class _Options(dict[str, Any]):
    """The arguments of ``dataclasses.field``."""


class _Factory:
    """The default of a parameter whose field has a ``default_factory``."""

    def __repr__(self) -> str:
        return "<factory>"


_FACTORY: Final = _Factory()

_FIELDS: Final[dict[type, dict[str, _Options]]] = {}


class _Lazy:
    """An attribute of a class that is made when it is first read."""

    def __init__(self, make: Callable[[Any], object]) -> None:
        self._make = make

    def __set_name__(self, owner: type, name: str) -> None:
        self._owner, self._name = owner, name

    def __get__(self, instance: object, owner: type | None = None) -> object:
        made: Any = self._make(self._owner)
        setattr(self._owner, self._name, made)
        return made.__get__(instance, owner) if hasattr(made, "__get__") else made


def field(**options: Any) -> Any:
    """Describe a field by its ``default`` or ``default_factory``, ``repr`` and ``hash``."""
    return _Options(options)


def dataclass(*, frozen: Literal[True], slots: Literal[True], kw_only: bool = False) -> Callable[[type], type]:  # noqa: ARG001
    """Return the decorator for a class without a base."""
    return partial(_define, kw_only=kw_only)


def replace(value: T, /, **changes: Any) -> T:
    """Return a copy with other values in some fields."""
    return type(value)(**{name: getattr(value, name) for name in _names(value)} | changes)


def _define(declared: type, *, kw_only: bool) -> type:
    fields = {name: _Options() for name in declared.__annotations__}
    body = {name: value for name, value in vars(declared).items() if name not in {"__dict__", "__weakref__"}}
    for name in fields.keys() & body.keys():
        default = body.pop(name)
        fields[name] = default if isinstance(default, _Options) else _Options(default=default)
    standard = cache(partial(_standard_dataclass, kw_only=kw_only))
    added = {
        "__qualname__": declared.__qualname__,
        "__slots__": tuple(fields),
        "__match_args__": () if kw_only else tuple(fields),
        "__init__": _Lazy(partial(_constructor, kw_only=kw_only)),
        "__dataclass_fields__": _Lazy(lambda cls: standard(cls).__dataclass_fields__),
        "__dataclass_params__": _Lazy(lambda cls: standard(cls).__dataclass_params__),
        "__getstate__": _get_state,
        "__setstate__": _set_state,
    }
    if sys.version_info >= (3, 13):
        added["__replace__"] = replace
    cls = type(declared.__name__, (), added | _methods(fields) | body)
    _FIELDS[cls] = fields
    return cls


def _methods(fields: dict[str, _Options]) -> dict[str, object]:
    shown = [name for name, options in fields.items() if options.get("repr", True)]
    hashed = [name for name, options in fields.items() if options.get("hash", True)]

    def equals(self: object, other: object) -> Any:
        if other.__class__ is not self.__class__:
            return NotImplemented
        return [getattr(self, name) for name in fields] == [getattr(other, name) for name in fields]

    def hash_of(self: object) -> int:
        return hash(tuple([getattr(self, name) for name in hashed]))

    @recursive_repr()
    def text(self: object) -> str:
        return f"{type(self).__qualname__}({', '.join(f'{name}={getattr(self, name)!r}' for name in shown)})"

    def check(self: object, name: str, verb: str) -> None:
        # A subclass may have further attributes.
        if type(self) in _FIELDS or name in fields:
            from dataclasses import FrozenInstanceError  # noqa: PLC0415

            raise FrozenInstanceError(f"cannot {verb} field {name!r}")

    def assign(self: object, name: str, value: object) -> None:
        check(self, name, "assign to")
        object.__setattr__(self, name, value)

    def delete(self: object, name: str) -> None:
        check(self, name, "delete")
        object.__delattr__(self, name)

    return {"__eq__": equals, "__hash__": hash_of, "__repr__": text, "__setattr__": assign, "__delattr__": delete}


def _names(value: Any) -> list[str]:
    """Return the names of the fields, also of a subclass."""
    if type(value) in _FIELDS:
        return list(_FIELDS[type(value)])
    import dataclasses  # noqa: PLC0415

    return [each.name for each in dataclasses.fields(value)]


def _get_state(value: object) -> list[object]:
    return [getattr(value, name) for name in _names(value)]


def _set_state(value: object, state: list[object]) -> None:
    for name, item in zip(_names(value), state, strict=False):
        object.__setattr__(value, name, item)


def _constructor(cls: type, *, kw_only: bool) -> object:
    """Compile ``__init__``. The setters of the slots take half the time of ``object.__setattr__``."""
    given: dict[str, object] = {"_FACTORY": _FACTORY}
    parameters, lines = ["self", "*"] if kw_only else ["self"], []
    for name, options in _FIELDS[cls].items():
        given[f"_set_{name}"], value = vars(cls)[name].__set__, name
        if "default_factory" in options:
            given[f"_new_{name}"], value = (
                options["default_factory"],
                f"_new_{name}() if {name} is _FACTORY else {name}",
            )
        given[f"_default_{name}"] = options.get("default", _FACTORY)
        parameters.append(f"{name}=_default_{name}" if options.keys() & {"default", "default_factory"} else name)
        lines.append(f"_set_{name}(self, {value})")
    lines.append("self.__post_init__()" if hasattr(cls, "__post_init__") else "pass")
    source = (
        f"def make({', '.join(given)}):\n def __init__({', '.join(parameters)}): {'; '.join(lines)}\n return __init__"
    )
    made: dict[str, Any] = {}
    # The annotations are strings, which are looked up in the globals of the function.
    exec(source, getattr(sys.modules.get(cls.__module__), "__dict__", {}), made)  # noqa: S102
    constructor = made["make"](**given)
    constructor.__qualname__ = f"{cls.__qualname__}.__init__"
    constructor.__annotations__ = {**cls.__annotations__, "return": None}
    return constructor


def _standard_dataclass(cls: type, *, kw_only: bool) -> Any:
    """Return a dataclass with the same fields, which makes ``dataclasses.replace``, ``asdict`` and others work."""
    import dataclasses  # noqa: PLC0415

    fields = [(name, cls.__annotations__[name], dataclasses.field(**options)) for name, options in _FIELDS[cls].items()]
    return dataclasses.make_dataclass(cls.__name__, fields, frozen=True, slots=True, kw_only=kw_only)
