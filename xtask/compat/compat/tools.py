"""Runs other programs."""

import os
import shlex
import shutil
import subprocess
from pathlib import Path

WORKSPACE = Path(__file__).resolve().parents[3]
TARGET = WORKSPACE / os.environ.get("CARGO_TARGET_DIR", "target")
CACHE = TARGET / "compat"

_DEBIAN_PACKAGES = {"cc": "gcc", "c++": "g++"}


class NotCheckedError(Exception):
    """A comparison could not be made."""


def run(
    *command: str | Path, cwd: Path = WORKSPACE, env: dict[str, str] | None = None, check: bool = True
) -> subprocess.CompletedProcess[str]:
    """Run a command with these additional variables, and capture its output."""
    if not shutil.which(command[0]):
        package = _DEBIAN_PACKAGES.get(str(command[0]))
        raise NotCheckedError(f"{command[0]} is missing" + (f" (Debian: apt install {package})" if package else ""))
    variables = os.environ | {"LC_ALL": "C"} | (env or {})
    result = subprocess.run(command, cwd=cwd, env=variables, capture_output=True, text=True, check=False)
    if check and result.returncode:
        raise failure(result)
    return result


def failure(result: subprocess.CompletedProcess[str]) -> NotCheckedError:
    """Return the error for a command that has failed."""
    command = shlex.join(map(str, result.args))
    return NotCheckedError(f"`{command}` exited with {result.returncode}\n{result.stdout}{result.stderr}")
