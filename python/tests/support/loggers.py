"""The loggers of the library, which are named after the modules of the core."""

import logging
from pathlib import Path

CORE = Path(__file__).parents[3] / "core"
SOURCES = {"gocore_etcd": CORE / "src", "gocore_etcd.config": CORE / "settings" / "src"}


def create_library_loggers():
    """Create them now, so that the library's log thread does not.

    Before each phase of a test, pytest iterates over all loggers without a lock. It fails with "dictionary changed size
    during iteration" if another thread creates one meanwhile.
    """
    for parent, folder in SOURCES.items():
        for source in folder.rglob("*.rs"):
            if any(call in source.read_bytes() for call in (b"tracing::", b"log!(")):
                modules = source.relative_to(folder).with_suffix("").parts
                logging.getLogger(".".join([parent, *modules]).removesuffix(".mod"))
