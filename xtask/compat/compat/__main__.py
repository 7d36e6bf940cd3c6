"""Compare today's API with that of the last release. Exits with 1 at a break, and if a comparison cannot be made."""

import argparse
import fcntl
import re
import sys
import tempfile
import tomllib
from pathlib import Path
from typing import Any

from . import c, cli, cpp, python, python_tests, rust
from .tools import CACHE, WORKSPACE, NotCheckedError
from .tree import Tree, released

_PARTS = {
    "python": python.breaks,
    "c": c.breaks,
    "cpp": cpp.breaks,
    "cli": cli.breaks,
    "rust": rust.breaks,
    "python-tests": python_tests.breaks,
}
_SETTINGS_FILE = "xtask/compat/releases.toml"


def _main() -> None:
    parser = argparse.ArgumentParser(prog="cargo xtask compat", description=__doc__)
    parser.add_argument("--part", nargs="+", action="extend", choices=_PARTS, help="only these parts")
    parser.add_argument("--tree", type=Path, default=WORKSPACE, help="check this copy of the repository instead")
    parser.add_argument("--accepted", action="store_true", help="also list the accepted breaks")
    options = parser.parse_args()
    if not options.tree.is_dir():
        parser.error(f"{options.tree} is no directory")
    settings = tomllib.loads((options.tree / _SETTINGS_FILE).read_text())

    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "lock").open("w") as lock, tempfile.TemporaryDirectory(dir=CACHE) as output:
        fcntl.flock(lock, fcntl.LOCK_EX)
        today = Tree(options.tree.resolve(), Path(output))
        passed = [_compare(part, settings, today, list_accepted=options.accepted) for part in options.part or _PARTS]
    if not all(passed):
        sys.exit(f"{passed.count(False)} of {len(passed)} comparisons failed. {_SETTINGS_FILE} lists accepted breaks.")


def _compare(part: str, settings: dict[str, Any], today: Tree, *, list_accepted: bool) -> bool:
    """Print the result of one comparison, and return whether it has passed."""
    release = settings["release"]
    try:
        found = sorted(set(_PARTS[part](released(settings["commit"]), today)))
    except NotCheckedError as error:
        print(f"{part} {release}: NOT CHECKED: {error}")
        return False
    rules = [rule for rule in settings.get("accepted", []) if rule["part"] == part]
    accepted = {line: rule["reason"] for line in found for rule in rules if re.fullmatch(rule["pattern"], line)}
    passed = len(accepted) == len(found)
    print(f"{part} {release}: {'ok' if passed else 'BROKEN'}" + (f" ({len(accepted)} accepted)" if accepted else ""))
    for line in found:
        if line not in accepted:
            print(f"  {line}")
        elif list_accepted:
            print(f"  accepted: {line}: {accepted[line]}")
    return passed


if __name__ == "__main__":
    _main()
