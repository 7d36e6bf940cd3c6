"""Conversion of the values of a document to the types of a program's annotations.

Scalars are converted as everywhere in this library; for example, a string that is exactly a number fits a field for
numbers. Names match regardless of case, ``_`` and ``-``.
"""

from __future__ import annotations

import collections.abc
import dataclasses
import enum
import functools
import inspect
import re
import sys
import types
import typing
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, Final, Literal, Optional, TypeAlias, Union

from gocore_etcd._internal.config.convert.declared import (
    Field,
    fields,
    is_path,
    is_section,
    once_per_class,
    wrapped_type,
)
from gocore_etcd._internal.config.convert.error_paths import PathError, join_path, set_model_path, set_settings_class
from gocore_etcd._internal.config.convert.names import FieldNames, join_dotted_keys
from gocore_etcd._internal.config.convert.notation import NOTATIONS, parse_value
from gocore_etcd._internal.config.convert.pydantic_model import validate_model
from gocore_etcd._internal.config.convert.raw_value import (
    MISSING,
    SCALARS,
    Given,
    RawMap,
    RawScalar,
    Variable,
    as_collection,
    as_raw,
    normalize_name,
    unwrap,
    unwrap_deep,
)
from gocore_etcd._native import config_convert_scalar

Reader: TypeAlias = Callable[[Any, str], Any]
"""Converts a value in the types of ``raw_value.py`` to its field's type. The second argument is its path for errors."""

_VARIABLE_ORDER: Final[dict[Any, int]] = {float: 1, bool: 2, str: 3, types.NoneType: 4}
"""The types of a union that the string of a variable or a flag is tried as after the others, in this order."""


@once_per_class
def reader_of(cls: Any) -> Callable[[Any], Any]:
    """Return the function that makes a dataclass or a pydantic model of raw values."""
    if hasattr(cls, "model_validate"):
        # Fields that are written by name must also be readable by name. If an older pydantic cannot do that,
        # `load_defaults` refuses the defaults.
        names = {"by_alias", "by_name"} & inspect.signature(cls.model_validate).parameters.keys()
        return functools.partial(_read_settings, cls, functools.partial(_model, cls, dict.fromkeys(names, True)))
    return functools.partial(_read_settings, cls, Annotation(cls, "").reader())


def _read_settings(cls: Any, read: Reader, raw: Any) -> Any:
    try:
        return read(raw, "")
    except ValueError as error:
        set_settings_class(error, cls)
        raise


def read_field(cls: Any, field: Field, value: Any) -> Any:
    """Return what the type of a field makes of a value, without the methods of its class; MISSING if it is refused."""
    with suppress(Exception):
        if hasattr(cls, "model_validate"):
            return getattr(validate_model(_without_methods(cls), as_raw({field.name: value}), {}), field.name)
        return _field_reader(Annotation(cls, ""), field)(as_raw(value), "")
    return MISSING


@once_per_class
def _without_methods(cls: Any) -> Any:
    import pydantic  # noqa: PLC0415 - installed wherever there are pydantic models

    optional: dict[str, Any] = {field.name: (field.annotation, None) for field in fields(cls)}
    config = cls.model_config | {"alias_generator": None, "validate_default": False, "protected_namespaces": ()}
    return pydantic.create_model(cls.__name__, __config__=config, **optional)


_LONG_INTEGER = re.compile(r"[-+]?[0-9][0-9_]{18,}")


class TypeMismatchError(PathError):
    """A value does not fit its field. The message has the path and types, not the value, which may be a secret."""

    def __init__(self, path: str, wanted: str, value: object, *, is_string: bool = False) -> None:
        """Create the error from the path, the expected type, the value, and whether a string would fit."""
        value = unwrap(value)
        found = "null" if value is None else "dict" if isinstance(value, dict) else type(value).__name__
        # In YAML the value may have been written as `no` or `1.10`.
        hint = ": write it in quotes" if is_string and isinstance(value, (bool, float)) else ""
        if wanted == "int" and isinstance(value, str) and _LONG_INTEGER.fullmatch(value):
            hint = ": integers have 64 bits"
        super().__init__(path, f"expected {wanted}, found {found}{hint}")


class Annotation:
    """The type of a field, and the path of the field."""

    def __init__(self, kind: Any, path: str, named_readers: dict[Any, Reader] | None = None) -> None:
        self.kind = kind
        self.path = path
        self.named_readers = {} if named_readers is None else named_readers
        """The readers of the dataclasses and aliases found so far, which may contain themselves."""

    def reader(self) -> Reader:
        """Return the function that converts values to this type.

        Raises:
            TypeError: a configuration cannot contain such values.

        """
        if (inner := wrapped_type(self.kind)) is not None:
            return self.named_readers.get(repr(self.kind)) or _wrapped(self, inner)
        make = _READERS.get(self.origin)
        if make is not None:
            return make(self)
        if isinstance(self.origin, enum.EnumType):
            return _enum(self)
        if is_path(self.origin):
            return _path(self)
        if dataclasses.is_dataclass(self.kind):
            return self.named_readers.get(self.origin) or _dataclass(self)
        if hasattr(self.kind, "model_validate"):
            return functools.partial(_model, self.kind, {})
        raise self.unsupported_error()

    @property
    def origin(self) -> Any:
        """The type without its arguments."""
        return typing.get_origin(self.kind) or self.kind

    @property
    def args(self) -> tuple[Any, ...]:
        """The arguments of the type."""
        return typing.get_args(self.kind)

    def reader_for(self, kind: Any, name: str = "") -> Reader:
        """Return the reader of a part of this type."""
        return Annotation(kind, join_path(self.path, name), self.named_readers).reader()

    def unsupported_error(self) -> TypeError:
        """Create the exception for an unsupported type."""
        name = getattr(self.kind, "__name__", self.kind)
        return TypeError(f"{self.path}: a configuration cannot hold {name}: use a plain type, such as str")


def _wrapped(annotation: Annotation, inner: Any) -> Reader:
    # For an alias that contains itself. By its text, because the arguments of `Annotated` need not have a hash.
    annotation.named_readers[repr(annotation.kind)] = lambda value, path: reader(value, path)  # noqa: PLW0108
    try:
        reader = annotation.reader_for(inner)
    finally:
        del annotation.named_readers[repr(annotation.kind)]
    return reader


def _model(kind: Any, options: dict[str, Any], value: Any, path: str) -> Any:
    try:
        return validate_model(kind, value, options)
    except ValueError as error:
        set_model_path(error, path)
        raise


def _anything(_: Annotation) -> Reader:
    return lambda value, _: unwrap_deep(value)


def _scalar(annotation: Annotation) -> Reader:
    cls, kind = annotation.kind, annotation.kind.__name__

    def read(value: Any, path: str) -> Any:
        if type(value) is cls:
            return value
        if type(value) is RawScalar and type(value.value) is cls and cls is not str:
            return value.value
        if kind == "str" and isinstance(value, RawScalar) and value.value is not None:
            return value.text
        converted = None if isinstance(value, dict | list) else config_convert_scalar(unwrap(value), kind)
        if converted is None:
            raise TypeMismatchError(path, kind, value, is_string=kind == "str")
        return converted

    return read


def _none(_: Annotation) -> Reader:
    return lambda value, path: _choice([None], value, path)


def _literal(annotation: Annotation) -> Reader:
    choices = list(annotation.args)
    return lambda value, path: _choice(choices, value, path)


def _choice(choices: list[Any], value: Any, path: str) -> Any:
    """Return the choice that equals the value, else the one with the same text, as in environment variables."""
    found = unwrap(value)
    for choice in choices:
        if type(choice) is type(found) and choice == found:
            return choice
    text = value.text if isinstance(value, RawScalar) else ""
    if not text and not isinstance(value, dict | list):
        text = config_convert_scalar(found, "str") or ""
    for choice in choices if text and found is not None else ():
        if choice is not None and normalize_name(str(choice)) == normalize_name(text):
            return choice
    wanted = " or ".join("null" if choice is None else str(choice) for choice in choices)
    raise TypeMismatchError(path, wanted, value, is_string=any(isinstance(choice, str) for choice in choices))


def _enum(annotation: Annotation) -> Reader:
    kind = annotation.origin
    choices = [member.value for member in kind]

    def read(value: Any, path: str) -> Any:
        # Outside an `except` block. Otherwise the new exception would refer to the first one, whose message contains
        # the value.
        with suppress(ValueError):
            return kind(unwrap(value))
        return kind(_choice(choices, value, path))

    return read


def _path(annotation: Annotation) -> Reader:
    text = annotation.reader_for(str)
    return lambda value, path: annotation.origin(text(value, path))


def _notation(annotation: Annotation) -> Reader:
    """Return the reader of a duration, time or decimal, which a document holds as a string."""

    def read(value: Any, path: str) -> Any:
        found = value.text if isinstance(value, RawScalar) else unwrap(value)
        converted = parse_value(annotation.kind, str(found)) if type(found) in {str, int, float} else None
        if converted is None:
            _, format_description = NOTATIONS[annotation.kind]
            raise TypeMismatchError(path, format_description, value)
        return converted

    return read


def _union(annotation: Annotation) -> Reader:
    readers, unsupported = [], []
    for kind in annotation.args:
        try:
            readers.append((typing.get_origin(kind) or kind, annotation.reader_for(kind)))
        except TypeError as error:
            unsupported.append(str(error))
    if all(kind is types.NoneType for kind, _ in readers):
        raise TypeError(unsupported[0])
    is_optional = type(None) in annotation.args
    # Try the value's own type first: for `int | str`, the string "1" stays a string.
    by_type = {own: sorted(readers, key=lambda reader: reader[0] is not own) for own in (*SCALARS, list, dict)}
    # A variable has no quotes to tell, and would always fit a string.
    for_variables = sorted(readers, key=lambda reader: _VARIABLE_ORDER.get(reader[0], 0))

    def read(value: Any, path: str) -> Any:
        # `is_overridden_by_null`: a source with higher precedence has set this map to null.
        if is_optional and isinstance(value, RawMap) and value.is_overridden_by_null:
            return None
        ordered = for_variables if isinstance(value, Variable) else by_type.get(type(unwrap(value)), readers)
        errors: list[tuple[Any, ValueError]] = []
        try:
            for kind, each in ordered:
                try:
                    return each(value, path)
                except ValueError as error:
                    errors.append((kind, error))
            # No type fits. Raise the error of the one that the value names, or else of the first. To read the value
            # again for that would double the time at each level of a class that contains itself.
            raise next((error for kind, error in errors if _has_tag_of(kind, value)), errors[0][1])
        finally:
            # Their tracebacks refer to this frame.
            errors.clear()

    return read


def _has_tag_of(kind: Any, value: Any) -> bool:
    """Return whether a class has ``Literal`` fields, such as ``kind: Literal["s3"]``, and a section fits them."""
    given = value if isinstance(value, dict) else {}
    tags = [field for field in fields(kind) if typing.get_origin(field.annotation) is Literal and field.key in given]
    return bool(tags) and all(unwrap(given[tag.key]) in typing.get_args(tag.annotation) for tag in tags)


def _list(annotation: Annotation) -> Reader:
    make = {tuple: tuple, set: set, frozenset: frozenset, collections.abc.Set: frozenset}.get(annotation.origin, list)
    kinds = [kind for kind in annotation.args if kind is not Ellipsis] or [Any]
    is_fixed = make is tuple and Ellipsis not in annotation.args and bool(annotation.args)
    readers = [annotation.reader_for(kind) for kind in kinds]

    def read(value: Any, path: str) -> Any:
        # A key without a value (`hosts:`) means an empty list.
        items = as_collection(value)
        items = [] if items is None else items
        if not isinstance(items, list) or (is_fixed and len(items) != len(readers)):
            raise TypeMismatchError(path, f"list of {len(readers)}" if is_fixed else "list", value)
        each = readers if is_fixed else readers * len(items)
        return make(each[index](item, f"{path}[{index}]") for index, item in enumerate(items))

    return read


def _dict(annotation: Annotation) -> Reader:
    keys, values = annotation.args or (str, Any)
    if keys not in {str, Any}:
        raise TypeError(f"{annotation.path}: the keys of a configuration are str")
    each = annotation.reader_for(values)
    field_names = FieldNames.of([values])

    def read(value: Any, path: str) -> Any:
        entries = as_collection(value)
        entries = {} if entries is None else entries
        if not isinstance(entries, dict):
            raise TypeMismatchError(path, "dict", value)
        return dict(_entries(dict(join_dotted_keys(entries, field_names, path)), each, path, ""))

    return read


def _entries(entries: dict[str, Any], read_entry: Reader, path: str, name_prefix: str) -> Iterator[tuple[str, Any]]:
    """Yield the entries of a dict. Dots in an etcd key are part of the entry's name if its type rejects a map."""
    for key, entry in entries.items():
        name = join_path(name_prefix, key)
        is_split_at_dots = isinstance(entry, RawMap) and entry.is_from_dotted_key
        try:
            converted = read_entry(entry, join_path(path, name))
        except TypeMismatchError:
            if not is_split_at_dots:
                raise
        else:
            yield name, converted
            continue
        yield from _entries(entry, read_entry, path, name)


class _DataclassReader:
    """Creates instances of a dataclass."""

    def __init__(self, kind: Any) -> None:
        self._kind = kind
        self._readers: dict[str, Reader] = {}
        self._names: dict[str, str] = {}
        self._required: list[str] = []
        self._scalars: dict[str, tuple[str, type]] = {}
        """Their names are interned: otherwise a call compares each keyword with the names of all parameters."""

    def add(self, field: Field, reader: Reader) -> None:
        """Add a field."""
        self._readers[field.name] = reader
        self._names.setdefault(normalize_name(field.name), field.name)
        if field.annotation in (str, int, float, bool):
            self._scalars[field.name] = sys.intern(field.name), field.annotation
        if field.is_required:
            self._required.append(field.name)

    def __call__(self, value: Any, path: str) -> Any:
        """Create an instance. Values without a field are ignored."""
        # A key without a value (`server:`) means an empty dict.
        entries = as_collection(value)
        entries = {} if entries is None else entries
        if not isinstance(entries, dict):
            raise TypeMismatchError(path, "dict", value)
        given = {}
        for key, entry in entries.items():
            # Most values have the name and the type of their field.
            exact = entry.value if type(entry) is RawScalar else entry
            own_name, cls = self._scalars.get(key, ("", None))
            if type(exact) is cls:
                given[own_name] = exact
                continue
            name = key if key in self._readers else self._names.get(normalize_name(key))
            if name is not None and (name == key or name not in entries):
                read = self._readers[name]
                given[sys.intern(name)] = entry.value if isinstance(entry, Given) else read(entry, join_path(path, key))
        for name in self._required:
            if name not in given:
                raise PathError(join_path(path, name), "is missing")
        return self._kind(**given)


def _dataclass(annotation: Annotation) -> Reader:
    kind = annotation.origin
    reader = annotation.named_readers[kind] = _DataclassReader(kind)
    for field in fields(kind):
        try:
            reader.add(field, _field_reader(annotation, field))
        except TypeError as error:
            reader.add(field, functools.partial(_refuse, str(error)))
    return reader


def _refuse(why: str, _value: Any, _path: str) -> Any:
    raise ValueError(why)


def can_read(cls: Any, field: Field) -> bool:
    """Return whether a configuration can hold the type of a field of a dataclass."""
    # A section's reader refuses its own fields one by one.
    if is_section(field.annotation) and dataclasses.is_dataclass(field.annotation):
        return True
    with suppress(TypeError):
        return bool(_field_reader(Annotation(cls, ""), field))
    return False


def _field_reader(section: Annotation, field: Field) -> Reader:
    if not field.is_resolved:
        raise TypeError(
            f"{join_path(section.path, field.name)}: a configuration cannot hold a type that is not imported"
        )
    # Many programs write `name: str = None`.
    hint = field.annotation if field.default is not None else Optional[field.annotation]  # noqa: UP045
    return section.reader_for(hint, field.name)


_READERS: Final[dict[Any, Callable[[Annotation], Reader]]] = {
    **dict.fromkeys([Any, object], _anything),
    **dict.fromkeys([bool, int, float, str], _scalar),
    **dict.fromkeys(NOTATIONS, _notation),
    type(None): _none,
    Literal: _literal,
    **dict.fromkeys([Union, types.UnionType], _union),
    **dict.fromkeys([list, tuple, set, frozenset], _list),
    **dict.fromkeys([collections.abc.Sequence, collections.abc.Collection, collections.abc.Set], _list),
    **dict.fromkeys([dict, collections.abc.Mapping, collections.abc.MutableMapping], _dict),
}
