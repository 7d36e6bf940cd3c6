"""Time the start of many scheduled jobs and their waiting, beside APScheduler with its store in memory.

Any Python with this package and APScheduler can run it: ``python jobs.py [SECONDS]``, with the time for which the jobs
wait. It starts the etcd of ``ETCD_BIN`` or of the PATH.
"""

from __future__ import annotations

import asyncio
import statistics
import sys
import time
from datetime import UTC, datetime

from apscheduler.schedulers.asyncio import AsyncIOScheduler
from apscheduler.triggers.cron import CronTrigger

from gocore_etcd import Client, Scheduler, aio
from gocore_etcd.testing import Etcd

SIZES = (20, 1_000)
ROUNDS = 3
IDLE_SECONDS = float(sys.argv[1]) if len(sys.argv) > 1 else 2
ZONE = "Europe/Berlin"
CRON = f"0 2 1 {(datetime.now(UTC).month + 5) % 12 + 1} *"
"""In half a year, so that nothing runs."""
QUIET_SECONDS = 0.25
"""The start is over if the process has used less than a hundredth of this time."""


def work(*_: object) -> None:
    """Do nothing."""


def declare(size: int) -> Scheduler:
    """Declare our jobs."""
    jobs = Scheduler()
    for number in range(size):
        jobs.job(f"report{number}", cron=CRON, time_zone=ZONE)(work)
    return jobs


def share_of_core(seconds: float) -> float:
    """Return the share of a core that the process uses in so many seconds."""
    began = time.process_time()
    time.sleep(seconds)
    return (time.process_time() - began) / seconds


def observe(began: float) -> tuple[float, float]:
    """Return the processor time of a start that ``began`` then, and that of one second of waiting."""
    while share_of_core(QUIET_SECONDS) > 1 / 100:
        pass
    return time.process_time() - began, share_of_core(IDLE_SECONDS)


async def in_asyncio(endpoint: str, size: int) -> tuple[float, float]:
    """Measure our jobs in tasks."""
    async with aio.Client(endpoint) as client:
        began = time.process_time()
        async with declare(size).running(client, wait=0):
            return await asyncio.to_thread(observe, began)


def in_threads(endpoint: str, size: int) -> tuple[float, float]:
    """Measure our jobs in threads."""
    with Client(endpoint) as client:
        began = time.process_time()
        with declare(size).running(client, wait=0):
            return observe(began)


async def in_apscheduler(size: int) -> tuple[float, float]:
    """Measure the same jobs with APScheduler."""
    began = time.process_time()
    scheduler = AsyncIOScheduler()
    for number in range(size):
        scheduler.add_job(work, CronTrigger.from_crontab(CRON, timezone=ZONE), id=f"report{number}")
    scheduler.start()
    measured = await asyncio.to_thread(observe, began)
    scheduler.shutdown()
    return measured


def main(endpoint: str) -> None:
    """Print the medians. The schedules are stored already, as at each start of a program but the first."""
    print("| jobs | scheduler | start, ms | ÷ APScheduler | waiting, ms per second |\n|--:|---|--:|--:|--:|")
    for size in SIZES:
        asyncio.run(in_asyncio(endpoint, size))
        rounds = [
            (asyncio.run(in_apscheduler(size)), asyncio.run(in_asyncio(endpoint, size)), in_threads(endpoint, size))
            for _ in range(ROUNDS)
        ]
        sides = zip(*rounds, strict=True)
        medians = [[statistics.median(times) for times in zip(*side, strict=True)] for side in sides]
        for name, (start, waiting) in zip(["APScheduler", "asyncio", "threads"], medians, strict=True):
            print(f"| {size:,} | {name} | {start * 1e3:.1f} | {start / medians[0][0]:.2f} | {waiting * 1e3:.2f} |")


with Etcd() as etcd:
    main(etcd.endpoint)
