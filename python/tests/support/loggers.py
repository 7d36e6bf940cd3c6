"""The loggers of the library, from ``tests/data/log_targets.txt``."""

import logging
from pathlib import Path

TARGETS = Path(__file__).parents[3] / "tests" / "data" / "log_targets.txt"


def create_library_loggers():
    """Create them now, so that the library's log thread does not.

    Before each phase of a test, pytest iterates over all loggers without a lock. It fails with "dictionary changed size
    during iteration" if another thread creates one meanwhile.
    """
    for target in TARGETS.read_text().splitlines():
        logging.getLogger(".".join(["gocore_etcd", *target.split("::")[1:]]))
