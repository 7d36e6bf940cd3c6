"""Compares the Python package with griffe, which reads its sources and the stubs of the native module."""

from collections.abc import Iterator
from functools import cache

import griffe

from .tree import Tree

_Item = griffe.Object | griffe.Alias


def breaks(old: Tree, new: Tree) -> Iterator[str]:
    """Yield the breaks of names, arguments and defaults."""
    for found in griffe.find_breaking_changes(_package(old), _package(new)):
        # griffe compares the paths of direct bases, also of private ones. `_traits` has what programs can rely on.
        if found.kind != griffe.BreakageKind.CLASS_REMOVED_BASE:
            yield _describe(found)
    before, after = _traits(old), _traits(new)
    for path in before.keys() & after.keys():
        yield from (f"{path} is no longer {trait}" for trait in before[path] - after[path])


@cache
def _package(tree: Tree) -> _Item:
    paths = [tree.root / "python"]
    return griffe.load("gocore_etcd", search_paths=paths, try_relative_path=False, allow_inspection=False)


def _describe(found: griffe.Breakage) -> str:
    parameters = [value for value in (found.old_value, found.new_value) if isinstance(value, griffe.Parameter)]
    text = found.obj.path + (f"({parameters[0].name})" if parameters else "") + f": {found.kind.value}"
    if found.kind == griffe.BreakageKind.PARAMETER_CHANGED_DEFAULT:
        text += f": {found.old_value.default} -> {found.new_value.default}"
    return text


@cache
def _traits(tree: Tree) -> dict[str, set[str]]:
    """Return what griffe does not compare, for each public path: public ancestors, and whether a call is awaited."""
    items = dict(_public_items(_package(tree), "gocore_etcd"))
    public = {item.path for item in items.values() if item is not None}
    traits = {}
    for path, item in items.items():
        traits[path] = set() if item is None else {"defined"}
        if isinstance(item, griffe.Function):
            traits[path].add("async" if "async" in item.labels else "a plain function")
        elif isinstance(item, griffe.Class):
            traits[path] |= {f"a {base.name}" for base in item.mro() if base.path in public}
            bases = (base for each in (item, *item.mro()) for base in each.bases)
            names = (base if isinstance(base, str) else base.canonical_path for base in bases)
            traits[path] |= {f"a {name}" for name in names if not name.startswith("gocore_etcd.")}
    return traits


def _public_items(parent: _Item, path: str) -> Iterator[tuple[str, griffe.Object | None]]:
    """Yield each public path with its definition, or with None if the package has none."""
    for name, member in parent.all_members.items():
        if member.is_public:
            try:
                item = member.final_target if isinstance(member, griffe.Alias) else member
            except griffe.AliasResolutionError:
                item = None
            yield f"{path}.{name}", item
            if isinstance(item, griffe.Module | griffe.Class):
                yield from _public_items(item, f"{path}.{name}")
