"""The description of a dataclass or a pydantic model, for all code that inspects the class of a program's settings."""

from __future__ import annotations

import builtins
import dataclasses
import functools
import sys
import types
import typing
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Annotated, Any, Final, NamedTuple, TypeAlias, TypeVar, Union

from gocore_etcd._internal.config.convert.raw_value import MISSING

R = TypeVar("R")

Kinds: TypeAlias = list[Any]
"""The types that a value may have: the members of a union, or one type."""


def once_per_class(inspect: Callable[[Any], R]) -> Callable[[Any], R]:
    """Remember what a function returns for each class."""
    return functools.lru_cache(maxsize=1024)(inspect)


class DeclaredType(NamedTuple):
    """What an annotation stands for."""

    kinds: Kinds
    """See :func:`unwrap_types`."""
    sections: Kinds
    """The dataclasses and models among ``kinds``."""
    has_function: bool
    """Whether it has a validator or a serializer in ``Annotated``, at any depth."""
    is_json: bool
    """Whether it has pydantic's ``Json``."""


class Field:
    """A field that the constructor of its class takes."""

    def __init__(
        self,
        name: str,
        key: str,
        annotation: Any,
        default: Any = MISSING,
        factory: Callable[..., Any] | None = None,
        *,
        alias_paths: tuple[tuple[Any, ...], ...] = (),
        description: str = "",
        is_secret: bool = False,
        is_excluded: bool = False,
        factory_takes_values: bool = False,
        has_validator: bool = False,
        has_serializer: bool = False,
        is_resolved: bool = True,
    ) -> None:
        self.name = name
        self.key = key
        """The name under which it is written."""
        self.annotation = annotation
        self.default = default
        self.factory = factory
        self.alias_paths = alias_paths
        """Where pydantic looks for it, in this order, besides its name."""
        self.description = description
        self.is_secret = is_secret
        self.is_excluded = is_excluded
        """Whether pydantic does not write it, always or for some values."""
        self.factory_takes_values = factory_takes_values
        self.has_validator = has_validator
        """Whether it has a validator method, or its model has one that sees the input."""
        self.has_serializer = has_serializer
        self.is_resolved = is_resolved
        """False if its annotation names a type that is imported only for type checkers."""
        self.is_required = default is MISSING and factory is None
        self.names = [name]
        """The names under which it is read, the preferred one first."""
        if alias_paths:
            self.names = list(dict.fromkeys([*(path[0] for path in alias_paths if len(path) == 1), name]))
        self._declared: DeclaredType | None = None

    @property
    def declared(self) -> DeclaredType:
        """What its annotation stands for. It is inspected late, because that may need its class's fields."""
        if self._declared is None:
            inspect = _inspect_class if isinstance(self.annotation, type) else _inspect_annotation
            self._declared = inspect(self.annotation)
        return self._declared

    @property
    def is_computed(self) -> bool:
        """Whether its factory does more than to put literals and instances of classes together."""
        if self.factory is None or (isinstance(self.factory, type) and not self.factory_takes_values):
            return False
        if self.factory_takes_values or not isinstance(self.factory, types.FunctionType):
            return True
        code, scope = self.factory.__code__, vars(builtins) | self.factory.__globals__
        used = [*map(scope.get, code.co_names), *(cell.cell_contents for cell in self.factory.__closure__ or ())]
        return not all(isinstance(each, type) for each in used) or types.CodeType in map(type, code.co_consts)

    def new_default(self) -> Any:
        """Return its default as it is declared; MISSING if there is none, or if it needs other values."""
        if self.factory is None or self.factory_takes_values:
            return self.default
        # The class reports the error of a factory, unless a source sets the field.
        with suppress(Exception):
            return self.factory()
        return MISSING


def _inspect_annotation(annotation: Any) -> DeclaredType:
    kinds = unwrap_types([annotation])
    parts = parts_of(annotation)
    return DeclaredType(
        kinds,
        sections=[kind for kind in kinds if is_section(typing.get_origin(kind) or kind)],
        has_function=any(hasattr(part, "func") for part in parts),
        is_json=any(type(part).__name__ == "Json" for part in parts),
    )


_inspect_class: Final = once_per_class(_inspect_annotation)


def has_fields(cls: Any) -> bool:
    """Return whether this is the class of a dataclass or of a pydantic model."""
    return isinstance(cls, type) and _has_fields(cls)


def is_section(cls: Any) -> bool:
    """Return whether the values of a type are maps with fields. Those of a root model are single values."""
    return has_fields(cls) and not getattr(cls, "__pydantic_root_model__", False)


@once_per_class
def _has_fields(cls: type) -> bool:
    return dataclasses.is_dataclass(cls) or hasattr(cls, "model_fields")


def fields(kind: Any) -> tuple[Field, ...]:
    """Return the fields of a class, also of a TypedDict or a NamedTuple. Other types have none."""
    cls = kind if isinstance(kind, type) else typing.get_origin(kind)
    return _fields(cls) if isinstance(cls, type) else ()


@once_per_class
def _fields(cls: Any) -> tuple[Field, ...]:
    if hasattr(cls, "model_fields"):
        if not cls.__pydantic_complete__:
            cls.model_rebuild(raise_errors=False)
        return tuple(_pydantic_fields(cls, cls.model_fields))
    if not (dataclasses.is_dataclass(cls) or hasattr(cls, "__required_keys__") or hasattr(cls, "_fields")):
        return ()
    if dataclasses.is_dataclass(cls):
        return tuple(_dataclass_field(cls, each) for each in dataclasses.fields(cls) if each.init)
    # pydantic can resolve annotations that `typing` cannot.
    with suppress(NameError):
        return tuple(Field(name, name, hint) for name, hint in typing.get_type_hints(cls).items())
    return ()


def _dataclass_field(cls: Any, field: dataclasses.Field[Any]) -> Field:
    annotation, is_resolved = (field.type, True) if isinstance(field.type, type) else _resolved_annotation(cls, field)
    if info := getattr(cls, "__pydantic_fields__", {}).get(field.name):
        (described,) = _pydantic_fields(cls, {field.name: info})
        described.key = field.name
        described.annotation = annotation
        described.is_excluded = False
        described.is_resolved = is_resolved
        return described
    return Field(
        field.name,
        field.name,
        annotation,
        MISSING if field.default is dataclasses.MISSING else field.default,
        None if field.default_factory is dataclasses.MISSING else field.default_factory,
        description=field.metadata.get("help") or "",
        is_secret=bool(field.metadata.get("secret", not field.repr)),
        is_resolved=is_resolved,
    )


def _resolved_annotation(cls: Any, field: dataclasses.Field[Any]) -> tuple[Any, bool]:
    """Return the type of a field and True; Any and False if it names something that is not imported."""
    bases = reversed(cls.__mro__)
    owner = next(base for base in bases if getattr(base, "__dataclass_fields__", {}).get(field.name) is field)
    module = getattr(sys.modules.get(owner.__module__), "__dict__", {})
    if isinstance(name := field.type, str):
        # Most are the name of a class, which need not be compiled.
        named = next((scope[name] for scope in (module, vars(owner), vars(builtins)) if name in scope), None)
        if isinstance(named, type):
            return named, True
    alone = type("Alone", (), {"__annotations__": {field.name: field.type}})
    try:
        return typing.get_type_hints(alone, dict(vars(owner)), module)[field.name], True
    except (NameError, AttributeError):
        return Any, False


def _pydantic_fields(cls: Any, infos: dict[str, Any]) -> Iterator[Field]:
    decorators = cls.__pydantic_decorators__

    def fields_of(*methods: Any) -> Container[str]:
        names = {name for each in methods for name in each.info.fields}
        return infos if "*" in names else names

    validated = fields_of(*decorators.field_validators.values(), *decorators.validators.values())
    serialized = fields_of(*decorators.field_serializers.values())
    sees_input = any(each.info.mode != "after" for each in decorators.model_validators.values())
    for name, info in infos.items():
        annotation = info.annotation
        has_serializer = name in serialized
        if info.metadata:
            annotation = Annotated[annotation, *info.metadata]
            metadata = {type(each).__name__ for each in info.metadata}
            has_serializer |= not metadata.isdisjoint({"PlainSerializer", "WrapSerializer"})
        yield Field(
            name,
            info.serialization_alias or info.alias or name,
            annotation,
            MISSING if info.is_required() or info.default_factory else info.default,
            info.default_factory,
            alias_paths=_alias_paths(info) if info.validation_alias or info.alias else (),
            description=info.description or "",
            is_secret=not info.repr,
            is_excluded=bool(info.exclude or getattr(info, "exclude_if", None)),
            factory_takes_values=bool(getattr(info, "default_factory_takes_validated_data", False)),
            has_validator=sees_input or name in validated,
            has_serializer=has_serializer,
        )


def _alias_paths(info: Any) -> tuple[tuple[Any, ...], ...]:
    aliases = [*getattr(info.validation_alias, "choices", [info.validation_alias]), info.alias]
    return tuple(tuple(getattr(alias, "path", [alias])) for alias in aliases if alias)


def wrapped_type(kind: Any) -> Any:
    """Return the type for which ``Annotated``, ``Final``, an alias or a ``NewType`` stands; None for other types."""
    if isinstance(kind, type):
        return None
    origin, args = typing.get_origin(kind) or kind, typing.get_args(kind)
    if (
        origin is Annotated
        or origin is Final
        or getattr(origin, "_name", "") in {"Required", "NotRequired", "ReadOnly"}
    ):
        return args[0] if args else Any
    inner = getattr(origin, "__value__", None) or getattr(kind, "__supertype__", None)
    given = dict(zip(getattr(origin, "__type_params__", ()), args, strict=False))
    if inner is not None and given and (parameters := getattr(inner, "__parameters__", ())):
        return inner[tuple(given.get(each, Any) for each in parameters)]
    return inner


def unwrap_types(kinds: Iterable[Any]) -> Kinds:
    """Return the underlying types, unwrapping unions, root models, and what :func:`wrapped_type` does."""
    found: Kinds = []
    for kind in kinds:
        if isinstance(kind, type):
            is_root_model = _has_fields(kind) and not is_section(kind)
            found += fields(kind)[0].declared.kinds if is_root_model else [kind]
        elif (inner := wrapped_type(kind)) is not None:
            found += unwrap_types([inner])
        elif typing.get_origin(kind) in {Union, types.UnionType}:
            found += unwrap_types(typing.get_args(kind))
        else:
            found.append(kind)
    return found


def is_map(kind: Any) -> bool:
    """Return whether a type is a dict or another mapping."""
    base = typing.get_origin(kind) or kind
    return isinstance(base, type) and issubclass(base, Mapping)


def is_path(kind: Any) -> bool:
    """Return whether a type is one of ``pathlib``. That is slow to import, and a program with such a type has it."""
    return isinstance(kind, type) and issubclass(kind, getattr(sys.modules.get("pathlib"), "PurePath", ()))


def entry_kinds(kinds: Iterable[Any]) -> Kinds:
    """Return the types of the entries of those types that are mappings."""
    return [kind for each in unwrap_types(kinds) if is_map(each) for kind in typing.get_args(each)[1:]]


def parts_of(annotation: Any) -> list[Any]:
    """Return a type and its arguments at any depth, also the metadata of ``Annotated``."""
    parts = [annotation]
    for argument in () if isinstance(annotation, type) else typing.get_args(annotation):
        parts += parts_of(argument)
    return parts


def reachable_classes(annotations: Iterable[Any]) -> set[type]:
    """Return the dataclasses and models in some types, and those that they contain."""
    found: set[type] = set()
    pending = list(annotations)
    while pending:
        for cls in parts_of(pending.pop()):
            if has_fields(cls) and cls not in found:
                found.add(cls)
                pending += [field.annotation for field in fields(cls)]
    return found


def reachable_fields(cls: Any) -> list[Field]:
    """Return the fields of a class, and of the classes that it contains."""
    return [field for each in reachable_classes([cls]) for field in fields(each)]


def has_secret_type(field: Field) -> bool:
    """Return whether a field has a type such as ``SecretStr``, or a collection of them."""
    return any(hasattr(part, "get_secret_value") for part in parts_of(field.annotation))
