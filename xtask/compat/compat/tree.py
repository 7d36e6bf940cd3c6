"""The sources of one version, and what is built from them."""

import shutil
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from .tools import CACHE, WORKSPACE, NotCheckedError, run

# One target directory for all versions, so that their dependencies are compiled once.
BUILD = CACHE / "build"


@dataclass(frozen=True)
class Tree:
    """A directory with the repository's files."""

    root: Path
    output: Path
    """Holds what is built from them. That of a release is kept for later runs."""

    def cached(self, name: str, build: Callable[[], Path]) -> Path:
        """Return the file `name` of the output. If it is missing, copy the file that `build` returns."""
        file = self.output / name
        if not file.exists():
            print(f"building {name} of {self.root} ...", file=sys.stderr)
            shutil.copy(build(), self.output / "partial")
            (self.output / "partial").rename(file)
        return file

    def cargo(self, *arguments: str) -> None:
        """Run cargo, with `BUILD` as its target directory."""
        # The settings must not differ between versions or commands, or cargo compiles the dependencies again.
        settings = {
            "CARGO_TARGET_DIR": str(BUILD),
            "CARGO_PROFILE_DEV_DEBUG": "false",
            "CARGO_INCREMENTAL": "0",
            "PROTOC": str(WORKSPACE / "tools/protoc"),
            # Allows rustdoc's JSON on stable Rust, as cargo-semver-checks does.
            "RUSTC_BOOTSTRAP": "1",
        }
        run("cargo", "--locked", *arguments, cwd=self.root, env=settings)


def released(commit: str) -> Tree:
    """Return the tree of a commit, which is unpacked once."""
    output = CACHE / "releases" / commit
    root = output / "source"
    if not root.exists():
        if run("git", "cat-file", "-e", commit, check=False).returncode:
            raise NotCheckedError(f"this clone lacks the commit {commit}: run `git fetch --unshallow`")
        output.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=output) as partial:
            run("git", "archive", "--prefix=source/", f"--output={partial}/source.tar", commit)
            run("tar", "xf", "source.tar", cwd=Path(partial))
            Path(partial, "source").rename(root)
    return Tree(root, output)
