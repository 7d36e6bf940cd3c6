"""What a machine lacks is a named skip, or an error in CI."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

TESTS = {
    "test_module": "pytest.importorskip('not_installed')",
    "test_marked": "@pytest.mark.skip(reason='there is no tool')\ndef test(): pass",
    "test_running": "def test(): pytest.skip('there is no tool')",
    "test_listed": "def test(): pytest.skip('there is no zsh')",
}


@pytest.mark.parametrize(("ci", "summary"), [("false", "4 skipped"), ("true", "1 failed, 1 skipped, 2 errors")])
def test_only_a_listed_skip_is_allowed_in_ci(tmp_path, ci, summary):
    for name, code in TESTS.items():
        (tmp_path / f"{name}.py").write_text(f"import pytest\n{code}\n")
    (tmp_path / "conftest.py").write_text(Path(__file__).parents[1].joinpath("conftest.py").read_text())
    command = [sys.executable, "-m", "pytest", "-q", "--color=no", "--continue-on-collection-errors"]
    env = os.environ | {"CI": ci, "PYTHONPATH": str(Path(__file__).parents[1]), "PYTEST_ADDOPTS": ""}
    output = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True).stdout
    assert output.splitlines()[-1].startswith(summary), output
