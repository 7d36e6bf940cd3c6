"""The ``with`` block of a ``Scheduler``, and what it shares with the ``async with`` block."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NoReturn, TypeAlias

from gocore_etcd._errors import ClosedError, WrongContextError, invalid
from gocore_etcd._internal.lock.job_work import refuse_async
from gocore_etcd._internal.lock.schedule import OP, ScheduledJob, interrupt, serve_blocking, start_thread, stop
from gocore_etcd._internal.process.log import emit
from gocore_etcd._internal.waiting import dispatch
from gocore_etcd._internal.waiting.call import run_sync

if TYPE_CHECKING:
    import threading
    from collections.abc import Iterator

    from gocore_etcd import _native
    from gocore_etcd._internal.client.base import ClientBase
    from gocore_etcd._internal.lock.job import RunBase

JobWork: TypeAlias = Callable[[Any], Any]
"""A plain function of a blocking run, or a coroutine function of an asyncio run."""

CLEANUP_TIME: Final = 2.5
"""How long the end of a block waits for work that it has interrupted, in seconds. ``close`` waits as long."""


class DeclaredJobs:
    """The jobs of a ``Scheduler``, and the blocks that run them now."""

    def __init__(self) -> None:
        self.by_name: dict[str, tuple[ScheduledJob, JobWork]] = {}
        self.blocks: set[BlockBase] = set()

    def add(self, job: ScheduledJob, work: JobWork) -> None:
        """Add a job. Raise if it would run twice, or not at all."""
        name = job.name.strip("/")  # as in its key
        if name in self.by_name:
            raise invalid(OP, "name", f"this scheduler already has the job {name!r}")
        if any(not block.is_from_parent_process() for block in self.blocks.copy()):
            raise WrongContextError(f"{OP}: wrong context: declare the job {name!r} before its scheduler runs", op=OP)
        self.by_name[name] = job, work


class BlockBase:
    """Runs the declared jobs on one client."""

    def __init__(self, jobs: DeclaredJobs, client: ClientBase, wait_ns: int) -> None:
        self._jobs = jobs
        self._client = client
        self._wait_ns = wait_ns
        self._schedules: list[_native.Schedule] = []

    def is_from_parent_process(self) -> bool:
        """Whether its jobs run in the parent of this forked process, which must not stop them."""
        return self._client._is_from_parent_process()  # noqa: SLF001

    def _begin(self, start: Callable[[str, _native.Schedule, JobWork], None]) -> None:
        """Make the client a host of each job, and call ``start`` for it. If that fails, no job goes on."""
        self._client._check_not_closed(OP)  # noqa: SLF001
        if self in self._jobs.blocks:
            raise WrongContextError(f"{OP}: wrong context: call `running` for each block", op=OP)
        try:
            self._jobs.blocks.add(self)
            for name, (job, work) in self._jobs.by_name.items():
                self._schedules.append(job.begin(self._client, outlasts_refusals=True))
                start(name, self._schedules[-1], work)
        except BaseException:
            self._end()
            raise

    def _end(self) -> None:
        """Interrupt whatever still runs, without waiting for it."""
        self._jobs.blocks.discard(self)
        schedules, self._schedules = self._schedules, []
        interrupt(self._client, schedules)
        for schedule in schedules:
            schedule.leave()


@contextmanager
def logging_errors(name: str) -> Iterator[None]:
    """Log an error that ends the loop of a job, for which no caller waits. Those of etcd and of the work end none."""
    try:
        with suppress(ClosedError):  # the program is exiting
            yield
    except Exception:  # noqa: BLE001
        emit(logging.ERROR, "the job %s is no longer scheduled in this process", name, with_traceback=True)


class Block(BlockBase):
    """Runs each job in a thread."""

    def __init__(
        self,
        jobs: DeclaredJobs,
        client: ClientBase,
        wait_ns: int,
        make_run: Callable[[ClientBase, _native.Run], RunBase],
    ) -> None:
        super().__init__(jobs, client, wait_ns)
        self._make_run = make_run
        self._threads: list[threading.Thread] = []

    def __enter__(self) -> None:
        # Otherwise only the end of the block would fail.
        dispatch.check_may_block(OP, advice="use an aio.Client, and `async with`")
        for name, (_, work) in self._jobs.by_name.items():
            refuse_async(name, work)
        self._begin(self._start)

    def __exit__(self, *_: object) -> None:
        threads, self._threads = self._threads, []
        try:
            if not self.is_from_parent_process():
                with suppress(ClosedError):  # the program is exiting
                    run_sync(stop(self._client, self._schedules, self._wait_ns))
                end = time.monotonic() + CLEANUP_TIME
                for thread in threads:
                    thread.join(max(0, end - time.monotonic()))
        finally:
            self._end()

    async def __aenter__(self) -> NoReturn:
        raise TypeError("with a blocking Client, use `with`; `async with` needs a client of gocore_etcd.aio")

    async def __aexit__(self, *_: object) -> None:
        """Do nothing. Python looks for this method before it calls the other."""

    def _start(self, name: str, schedule: _native.Schedule, work: JobWork) -> None:
        self._threads.append(start_thread(name, partial(self._serve, name, schedule, work)))

    def _serve(self, name: str, schedule: _native.Schedule, work: JobWork) -> None:
        with logging_errors(name):
            serve_blocking(self._client, schedule, self._make_run, work, is_own_thread=True)
