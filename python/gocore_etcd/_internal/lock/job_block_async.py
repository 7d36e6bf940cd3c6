"""The ``async with`` block of a ``Scheduler``."""

from __future__ import annotations

import asyncio
import sys
from contextlib import nullcontext, suppress
from typing import TYPE_CHECKING, NoReturn

from gocore_etcd._errors import ClosedError
from gocore_etcd._internal.lock.job_block import CLEANUP_TIME, BlockBase, DeclaredJobs, JobWork, logging_errors
from gocore_etcd._internal.lock.schedule import stop
from gocore_etcd._internal.process.forked_task import let_exit
from gocore_etcd._internal.waiting.call_async import run_async

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from types import TracebackType

    from gocore_etcd import _native
    from gocore_etcd._internal.client.base import ClientBase


class AsyncBlock(BlockBase):
    """Runs ``serve(schedule, work)`` for each job in a task. Only the stop of its run cancels work, not this class."""

    def __init__(
        self,
        jobs: DeclaredJobs,
        client: ClientBase,
        wait_ns: int,
        serve: Callable[[_native.Schedule, JobWork], Awaitable[None]],
    ) -> None:
        super().__init__(jobs, client, wait_ns)
        self._serve_job = serve
        self._tasks: set[asyncio.Task[None]] = set()

    async def __aenter__(self) -> None:
        self._begin(self._start)

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            if self.is_from_parent_process():
                let_exit(error)
                return
            # A cancelled scope of anyio would repeat its cancellation at each await.
            anyio = sys.modules.get("anyio") if isinstance(error, asyncio.CancelledError) else None
            with nullcontext() if anyio is None else anyio.CancelScope(shield=True):
                with suppress(ClosedError):  # the program is exiting
                    await run_async(stop(self._client, self._schedules, self._wait_ns))
                if self._tasks:
                    await asyncio.wait(self._tasks, timeout=CLEANUP_TIME)
        finally:
            self._end()

    def __enter__(self) -> NoReturn:
        raise TypeError("with a client of gocore_etcd.aio, use `async with`")

    def __exit__(self, *_: object) -> None:
        """Do nothing. Python looks for this method before it calls the other."""

    def _start(self, name: str, schedule: _native.Schedule, work: JobWork) -> None:
        task = asyncio.create_task(self._serve(name, schedule, work), name=f"job {name}")
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _serve(self, name: str, schedule: _native.Schedule, work: JobWork) -> None:
        with logging_errors(name):
            await self._serve_job(schedule, work)
