"""The benchmark process for the blocking Python client: ``worker.py ENDPOINT``. The protocol is in worker.c."""

from __future__ import annotations

import sys
import threading
import time
from typing import TYPE_CHECKING

from protocol import CONCURRENT_GETS, KEY, commands, prefix, print_durations

import gocore_etcd
from gocore_etcd import Changes, Client, Range, Snapshot

if TYPE_CHECKING:
    from collections.abc import Callable

    from gocore_etcd import ServiceView, WatchUpdate

PICKS_PER_SAMPLE = 1000


def repeat(work: Callable[[], object], until: int, took: list[int]) -> None:
    """Repeat the operation until this time, and record how long each call took."""
    start = time.perf_counter_ns()
    while start < until:
        work()
        ended = time.perf_counter_ns()
        took.append(ended - start)
        start = ended


class Events:
    """Counts the changes of a watch. Wakes the waiting thread only once, because wake-ups are not to be measured."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._watching = False
        self._seen = 0
        self._wanted = 0

    def handle(self, update: WatchUpdate) -> None:
        """Count the changes of an update."""
        with self._changed:
            if isinstance(update, Changes):
                self._seen += len(update.changes)
            elif isinstance(update, Snapshot):
                self._watching = True
            if self._seen >= self._wanted:
                self._changed.notify_all()

    def wait_started(self) -> None:
        """Wait until the watch has started."""
        with self._changed:
            self._changed.wait_for(lambda: self._watching)

    def measure_cpu_time(self, wanted: int) -> int:
        """Wait for this many changes, and return the processor time used meanwhile."""
        start = time.process_time_ns()
        with self._changed:
            self._wanted = wanted
            self._changed.wait_for(lambda: self._seen >= wanted)
            self._seen = 0
        return time.process_time_ns() - start


def lock(client: Client) -> None:
    """Lock and unlock."""
    client.lock("sync", ttl=60).unlock()


def measure_picks(view: ServiceView, until: int) -> list[int]:
    """Pick instances until this time. Return the average time of each 1,000 picks."""
    took: list[int] = []
    while (start := time.perf_counter_ns()) < until:
        for _ in range(PICKS_PER_SAMPLE):
            view.pick()
        took.append((time.perf_counter_ns() - start) // PICKS_PER_SAMPLE)
    return took


def main() -> None:
    """Run the commands."""
    with gocore_etcd.Client([sys.argv[1]]) as client:
        kv, events, view = client.kv, Events(), client.service_view("bench")
        operations: dict[str, Callable[[], object]] = {"get": lambda: kv.get(KEY), "lock": lambda: lock(client)}
        for what, number in commands():
            took: list[int] = []
            until = time.perf_counter_ns() + number * 1_000_000
            if what == "watch":
                kv.watch(Range.prefix(prefix(number)), handler=events.handle)
                events.wait_started()
            elif what == "events":
                took = [events.measure_cpu_time(number)]
            elif what == "pick":
                view.wait_synced(min_instances=1000)
                took = measure_picks(view, time.perf_counter_ns() + number * 1_000_000)
            elif what == "gets":
                get = operations["get"]
                threads = [threading.Thread(target=repeat, args=[get, until, took]) for _ in range(CONCURRENT_GETS)]
                for thread in threads:
                    thread.start()
                for thread in threads:
                    thread.join()
            else:
                repeat(operations[what], until, took)
            print_durations(took)


main()
