"""Runs a release's Python tests of the public API on today's wheel."""

import re
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from .public_tests import without_private_names
from .tools import CACHE, TARGET, failure, run
from .tree import Tree

_LOG = CACHE / "python-tests.log"


def breaks(old: Tree, new: Tree) -> Iterator[str]:
    """Yield the tests that fail."""
    python = run("cargo", "xtask", "python", "-c", "import sys; print(sys.executable)", cwd=new.root).stdout.strip()
    # No `--package` is given, so this is the build of the demo and the tests.
    run("cargo", "build", "--locked", "--bin", "find-etcd", "--target-dir", TARGET)
    etcd = run(TARGET / "debug/find-etcd").stdout.splitlines()[0]
    print("running the release's Python tests ...", file=sys.stderr)
    with tempfile.TemporaryDirectory() as folder:
        options = ["--color=no", "-rfE", "--numprocesses=4"]
        # With CI=true, a skipped test would count as a break.
        env = {"ETCD_BIN": etcd, "PYTHONPATH": "", "LC_ALL": "C.UTF-8", "CI": "false"}
        result = run(python, "-m", "pytest", *options, _public_tests(old), cwd=Path(folder), env=env, check=False)
    _LOG.write_text(result.stdout + result.stderr)
    summary = result.stdout.rpartition(" short test summary info ")[2]
    failed = re.findall(r"^(?:FAILED|ERROR) .*?/public_tests/(.+?)(?: - .*)?$", summary, re.MULTILINE)
    # With any other exit code, pytest has not run all tests, or has found none.
    if result.returncode != (1 if failed else 0):
        raise failure(result)
    print(f"{summary.splitlines()[-1]}; see {_LOG}", file=sys.stderr)
    yield from failed


def _public_tests(release: Tree) -> Path:
    """Copy them to a folder beside the original, from where they find the release's examples and documents."""
    copy = release.root / "python/public_tests"
    shutil.copytree(release.root / "python/tests", copy, dirs_exist_ok=True)
    for file in (*copy.rglob("test_*.py"), *copy.rglob("conftest.py")):
        file.write_text(without_private_names(file.read_text()))
    return copy
