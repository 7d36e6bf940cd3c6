"""The protocol of the benchmark processes in Python: how they read commands and print answers."""

from __future__ import annotations

import json
import sys
import time
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator

KEY = b"/bench/key"
# How many gets are in flight at the same time.
CONCURRENT_GETS = 32


def prefix(number: int) -> str:
    """Return the key prefix of the watch with this number."""
    return f"/bench/events/{number}/"


def commands() -> Iterator[tuple[str, int]]:
    """Yield each command from stdin with its numeric argument, or 0."""
    while line := sys.stdin.readline():
        what, _, number = line.strip().partition(" ")
        yield what, int(number or 0)


async def repeat(work: Callable[[], Awaitable[object]], until: int, durations_ns: list[int]) -> None:
    """Repeat the operation until this ``perf_counter_ns`` time, and record how long each call took."""
    start = time.perf_counter_ns()
    while start < until:
        await work()
        ended = time.perf_counter_ns()
        durations_ns.append(ended - start)
        start = ended


def print_durations(durations_ns: list[int]) -> None:
    """Print the measured times, in nanoseconds."""
    print(json.dumps(durations_ns), flush=True)


class SelfTimed:
    """An operation that measures itself, and returns nanoseconds."""

    def __init__(self, measure: Callable[[], int]) -> None:
        self.measure = measure


def serve(prepare: Callable[[], Callable[[], object] | SelfTimed]) -> None:
    """Run the commands of src/sizes.rs for the operation that ``prepare`` returns."""
    print_durations([])
    for what, number in commands():
        if what == "prepare":
            call = prepare()
            (call.measure if isinstance(call, SelfTimed) else call)()
            print_durations([])
        else:
            print_durations([call.measure() if isinstance(call, SelfTimed) else time_per_call(call, number)])


def time_per_call(call: Callable[[], object], milliseconds: int) -> int:
    """Return the processor time of one call in nanoseconds. Reads the clock rarely, because that takes time too."""
    start, until = time.process_time_ns(), time.perf_counter_ns() + milliseconds * 1_000_000
    calls = 0
    while time.perf_counter_ns() < until or not calls:
        batch = calls // 4 + 1
        for _ in range(batch):
            call()
        calls += batch
    return (time.process_time_ns() - start) // calls
