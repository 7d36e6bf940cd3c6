"""With ``CI=true``, a skipped test fails, unless ``tests/data/allowed_skips.txt`` lists its reason."""

import os
from pathlib import Path

import pytest

ALLOWED = Path(__file__).parents[3] / "tests" / "data" / "allowed_skips.txt"


def _fail_if_skipped(report):
    if report.skipped and os.environ.get("CI") == "true":
        why = report.longrepr[-1]
        allowed = [line for line in ALLOWED.read_text().splitlines() if line and not line.startswith("#")]
        if not any(line in why for line in allowed):
            report.outcome = "failed"
            report.longrepr = f"{why}. With CI=true that is an error: install what is missing, or list it in {ALLOWED}"
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport():
    return _fail_if_skipped((yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report():
    return _fail_if_skipped((yield))
