"""Reads the types of public fields from rustdoc's JSON."""

from collections.abc import Iterator
from typing import Any

from .tools import NotCheckedError

_Json = dict[str, Any]


def field_types(crate: _Json) -> dict[str, str]:
    """Return the type of each field of the exported structs and variants, by the path that a program writes."""
    types = dict(_fields(crate, crate["index"][str(crate["root"])], "crate"))
    if not types:
        raise NotCheckedError("found no public field in rustdoc's JSON: has its format changed?")
    return types


def _fields(crate: _Json, item: _Json, path: str) -> Iterator[tuple[str, str]]:
    if "struct_field" in item["inner"]:
        yield path, _spelling(crate, item["inner"]["struct_field"])
    # Variants and their fields have no visibility of their own.
    visible = ("public", "default") if item["inner"].keys() & {"enum", "variant"} else ("public",)
    for child in (crate["index"][str(each)] for each in _children(item["inner"])):
        if child["visibility"] not in visible or "doc(hidden)" in str(child["attrs"]):
            continue
        if not (use := child["inner"].get("use")):
            yield from _fields(crate, child, f"{path}::{child['name']}")
        elif target := crate["index"].get(str(use["id"])):
            yield from _fields(crate, target, path if use["is_glob"] else f"{path}::{use['name']}")


def _children(inner: object) -> list[int]:
    match inner:
        case {"struct": {"kind": kind}} | {"variant": {"kind": kind}}:
            return _children(kind)
        case {"module": {"items": ids}} | {"enum": {"variants": ids}}:
            return list(ids)
        case {"plain": {"fields": ids}} | {"struct": {"fields": ids}} | {"tuple": ids}:
            return list(ids)
    return []


def _spelling(crate: _Json, node: object) -> str:
    """Return a type as text. It names crates but no modules, because a type may move between private modules."""
    match node:
        case {"id": identifier, "args": arguments}:
            path = crate["paths"][str(identifier)]["path"]
            alias = crate["index"].get(str(identifier), {}).get("inner", {}).get("type_alias")
            name = _spelling(crate, alias["type"]) if alias else f"{path[0]}::{path[-1]}"
            return name + (f"<{_spelling(crate, arguments)}>" if arguments else "")
        case {"resolved_path": inner} | {"primitive": inner} | {"angle_bracketed": {"args": inner, "constraints": []}}:
            return _spelling(crate, inner)
        case {"type": inner, **rest} if not rest:
            return _spelling(crate, inner)
        case dict():
            return " ".join(f"{key}({_spelling(crate, value)})" for key, value in node.items() if value)
        case list():
            return ", ".join(_spelling(crate, each) for each in node)
    return str(node)
