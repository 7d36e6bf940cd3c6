"""Compares the public C++ types: their names, and the type and order of their public fields."""

import re
from collections.abc import Iterable, Iterator
from functools import cache

from clang.cindex import AccessSpecifier, Cursor, CursorKind, Type

from . import compiler
from .tools import NotCheckedError
from .tree import Tree

_RECORDS = (CursorKind.STRUCT_DECL, CursorKind.CLASS_DECL)
_SCOPES = (*_RECORDS, CursorKind.CLASS_TEMPLATE, CursorKind.ENUM_DECL, CursorKind.NAMESPACE)
_ITEMS = (*_SCOPES, CursorKind.FIELD_DECL, CursorKind.ENUM_CONSTANT_DECL, CursorKind.TYPE_ALIAS_DECL)
_NAMESPACE = "gocore::etcd::"
_INLINE_NAMESPACE = re.compile(r"\bv\d+_\d+::")


def breaks(old: Tree, new: Tree) -> Iterator[str]:
    """Yield the changes."""
    for name, before in _public_items(old).items():
        after = _public_items(new).get(name)
        if after is None:
            yield f"{name} was removed"
        elif before.kind in _RECORDS:
            # Programs initialize fields by their position.
            old_fields, new_fields = _field_names(before), _field_names(after)
            if new_fields[: len(old_fields)] != old_fields:
                yield f"{name} had the fields {', '.join(old_fields)}, and has {', '.join(new_fields)}"
        elif before.kind not in _SCOPES and _definition(before) != _definition(after):
            yield f"{name} was {_definition(before)}, and is {_definition(after)}"


@cache
def _public_items(tree: Tree) -> dict[str, Cursor]:
    items = dict(_walk(compiler.declarations(tree.root / "include/gocore_etcd.hpp", "-std=c++17"), ""))
    if not items:
        raise NotCheckedError(f"found no C++ type in {tree.root}")
    return items


def _walk(items: Iterable[Cursor], scope: str) -> Iterator[tuple[str, Cursor]]:
    for item in filter(_is_public, items):
        if item.kind == CursorKind.CXX_BASE_SPECIFIER and item.referenced is not None:
            yield from _walk(item.referenced.get_children(), scope)
        elif item.kind == CursorKind.NAMESPACE and _INLINE_NAMESPACE.fullmatch(f"{item.spelling}::"):
            yield from _walk(item.get_children(), scope)
        elif item.is_definition() and item.kind in _ITEMS:
            if scope.startswith(_NAMESPACE):
                yield scope.removeprefix(_NAMESPACE) + item.spelling, item
            if item.kind in _SCOPES:
                yield from _walk(item.get_children(), f"{scope}{item.spelling}::")


def _is_public(item: Cursor) -> bool:
    return item.spelling != "detail" and item.access_specifier in (AccessSpecifier.PUBLIC, AccessSpecifier.INVALID)


def _field_names(record: Cursor) -> list[str]:
    members = _walk(record.type.get_canonical().get_declaration().get_children(), _NAMESPACE)
    return [name for name, member in members if member.kind == CursorKind.FIELD_DECL and "::" not in name]


def _definition(item: Cursor) -> str:
    return str(item.enum_value) if item.kind == CursorKind.ENUM_CONSTANT_DECL else _spelling(item.type)


def _spelling(of: Type) -> str:
    return _INLINE_NAMESPACE.sub("", of.get_canonical().spelling).replace(_NAMESPACE, "")
