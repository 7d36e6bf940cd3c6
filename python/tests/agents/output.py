"""The events that the Python agents (processes that tests control) print to stdout, one JSON object per line."""

import json
import sys
import time

# The clock of tests/src/clock.rs. Only Linux has the first.
CLOCK = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)


def emit(event, **fields):
    # A single write, because handlers print from their own threads.
    sys.stdout.write(json.dumps({"event": event, **fields}) + "\n")
    sys.stdout.flush()


def boottime_ns():
    return time.clock_gettime_ns(CLOCK)


def emit_failure(what, error):
    # The Rust core's name of the error kind is the name of the class without "Error".
    kind = type(error).__name__.removesuffix("Error").replace("OperationCancelled", "Cancelled")
    emit("failed", do=what, kind=kind, message=str(error))
