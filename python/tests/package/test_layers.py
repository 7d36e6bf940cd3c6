"""The folders of ``_internal`` have an order, and no import goes against it, not even one for type checkers."""

import ast
from importlib.util import resolve_name
from pathlib import Path

import pytest

import gocore_etcd

INTERNAL = "gocore_etcd._internal"
ROOT = Path(gocore_etcd.__file__).parent.parent

ORDERS = {
    INTERNAL: ["frozen", "arguments", "process", "waiting", "handlers", "client", "held"],
    f"{INTERNAL}.config": ["convert", "defaults"],
}
"""The lowest parts of a package, from the bottom up. Its other parts are on top of them."""


def imported_names(path):
    package = ".".join(path.parent.relative_to(ROOT).parts)
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            module = resolve_name("." * node.level + (node.module or ""), package)
            yield from (f"{module}.{alias.name}" for alias in node.names)


@pytest.mark.parametrize(("package", "part"), [(package, part) for package, order in ORDERS.items() for part in order])
def test_a_part_imports_only_those_below_it(package, part):
    order = ORDERS[package]
    allowed = tuple(f"{package}.{name}." for name in order[: order.index(part) + 1])
    folder = ROOT.joinpath(*package.split("."))
    sources = [*folder.glob(f"{part}.py"), *folder.glob(f"{part}/**/*.py")]
    assert sources
    against_order = [
        f"{path.name} imports {name}"
        for path in sources
        for name in imported_names(path)
        if name.startswith(f"{package}.") and not f"{name}.".startswith(allowed)
    ]
    assert against_order == []
