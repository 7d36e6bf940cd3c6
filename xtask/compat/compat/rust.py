"""Compares the crate with cargo-semver-checks, and the types of its fields, which that tool does not."""

import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path

from .one_crate import joined
from .rust_fields import field_types
from .tools import CACHE, failure, run
from .tree import BUILD, Tree

# A new Rust may need a newer version, because the format of rustdoc's JSON changes.
_VERSION = "0.51.0"
_INSTALL_ROOT = CACHE / f"cargo-semver-checks-{_VERSION}"
_SEMVER_CHECKS = _INSTALL_ROOT / "bin/cargo-semver-checks"

_FAILURE = re.compile(r"^--- failure (\w+):(?s:.*?)^Failed in:\n((?:  .*\n)+)", re.MULTILINE)


def breaks(old: Tree, new: Tree) -> Iterator[str]:
    """Yield the breaks of the crate with its default features."""
    _install()
    before, after = _rustdoc(old), _rustdoc(new)
    # By the version numbers, every release before 1.0 could break anything.
    options = ["--release-type=minor", "--color=never", f"--baseline-rustdoc={before}", f"--current-rustdoc={after}"]
    result = run(_SEMVER_CHECKS, "semver-checks", *options, check=False)
    failures = _FAILURE.findall(result.stdout)
    if result.returncode and not failures:
        raise failure(result)
    for lint, items in failures:
        yield from (f"{lint}: {item.strip()}" for item in items.splitlines())

    old_types, new_types = (field_types(json.loads(file.read_bytes())) for file in (before, after))
    for field, old_type in old_types.items():
        if new_types.get(field, old_type) != old_type:
            yield f"{field} was {old_type}, and is {new_types[field]}"


def _install() -> None:
    if not _SEMVER_CHECKS.exists():
        print("compiling cargo-semver-checks from crates.io, once ...", file=sys.stderr)
        # Optimizing takes longer than all comparisons. `--debug` would still optimize the dependencies.
        quick = {"CARGO_PROFILE_RELEASE_OPT_LEVEL": "0", "CARGO_PROFILE_RELEASE_LTO": "off"}
        run("cargo", "install", "--locked", f"cargo-semver-checks@{_VERSION}", "--root", _INSTALL_ROOT, env=quick)


def _rustdoc(tree: Tree) -> Path:
    def build() -> Path:
        file = BUILD / "doc/gocore_etcd_core.json"
        # Cargo would take the file of another tree with the same version number as up to date.
        file.unlink(missing_ok=True)
        output = ["-Zunstable-options", "--output-format=json"]
        items = ["--document-private-items", "--document-hidden-items", "--cap-lints=allow"]
        joined(tree).cargo("rustdoc", "--package=gocore-etcd-core", "--lib", *output, "--", *items)
        return file

    return tree.cached(f"rustdoc-{run('rustdoc', '--version').stdout.split()[1]}.json", build)
