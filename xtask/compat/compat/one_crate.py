"""Joins the core and its parts into one crate, because cargo-semver-checks does not follow a re-export of another."""

import re
import shutil
from pathlib import Path

from .tools import run
from .tree import Tree

_PARTS = ("common", "settings")
_PATH_IN_PART = re.compile(rf"(?<![\w:])({'|'.join(_PARTS)})::")
_TABLE = re.compile(r"^\[(.*dependencies)\]\n((?:.+\n)*)", re.MULTILINE)


def joined(tree: Tree) -> Tree:
    """Return a copy of the core in which its parts are modules, or the tree itself if it has no parts."""
    if not (tree.root / "core/common").exists():
        return tree
    root = tree.output / "one-crate"
    shutil.rmtree(root, ignore_errors=True)
    core = shutil.copytree(tree.root / "core", root / "core", ignore=shutil.ignore_patterns(*_PARTS))
    for part in _PARTS:
        folder = shutil.copytree(tree.root / "core" / part / "src", core / "src" / part)
        (folder / "lib.rs").rename(folder / "mod.rs")
        _replace(folder, re.compile(r"\bcrate::"), f"crate::{part}::")
    _replace(core, _PATH_IN_PART, r"crate::\1::")
    with (core / "src/lib.rs").open("a") as file:
        file.writelines(f"mod {part};\n" for part in _PARTS)

    (core / "Cargo.toml").write_text(_manifest(tree.root / "core"))
    _, start, shared = (tree.root / "Cargo.toml").read_text().partition("[workspace.package]")
    (root / "Cargo.toml").write_text(f'[workspace]\nresolver = "3"\nmembers = ["core"]\n{start}{shared}')
    shutil.copy(tree.root / "Cargo.lock", root)
    run("cargo", "update", "--workspace", cwd=root)
    return Tree(root, tree.output)


def _replace(folder: Path, pattern: re.Pattern[str], replacement: str) -> None:
    for source in folder.rglob("*.rs"):
        source.write_text(pattern.sub(replacement, source.read_text()))


def _manifest(core: Path) -> str:
    """Return the core's manifest with the dependencies of its parts, and without those for tests."""
    tables: dict[str, dict[str, str]] = {}
    # The core comes last, because it asks for the most features.
    for folder in (*_PARTS, "."):
        for table, lines in _TABLE.findall((core / folder / "Cargo.toml").read_text()):
            named = {re.split(r"[ .]", line)[0]: line for line in lines.splitlines(keepends=True)}
            tables.setdefault(table, {}).update({name: line for name, line in named.items() if name not in _PARTS})
    del tables["dev-dependencies"]
    dependencies = "".join(f"[{table}]\n{''.join(lines.values())}" for table, lines in tables.items())
    return _TABLE.sub("", (core / "Cargo.toml").read_text()) + dependencies
