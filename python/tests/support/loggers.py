"""The loggers of the library, which are named after the modules of the core."""

import logging
from pathlib import Path

CORE = Path(__file__).parents[3] / "core" / "src"


def create_library_loggers():
    """Create them now, so that the library's log thread does not.

    Before each phase of a test, pytest iterates over all loggers without a lock. It fails with "dictionary changed size
    during iteration" if another thread creates one meanwhile.
    """
    for source in CORE.rglob("*.rs"):
        if b"tracing::" in source.read_bytes():
            modules = source.relative_to(CORE).with_suffix("").parts
            logging.getLogger(".".join(["gocore_etcd", *modules]).removesuffix(".mod"))
