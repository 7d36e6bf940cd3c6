"""The event loop that `loop_thread` runs. Only programs that need one import this module, and with it asyncio."""

from __future__ import annotations

import asyncio
import selectors
import sys
import weakref
from typing import TYPE_CHECKING, Any, TypeVar, TypeVarTuple

from gocore_etcd._internal.process import threads
from gocore_etcd._internal.waiting import dispatch

if TYPE_CHECKING:
    from collections.abc import Callable
    from concurrent.futures import Executor, ThreadPoolExecutor

T = TypeVar("T")
Ts = TypeVarTuple("Ts")


class OwnLoop(asyncio.SelectorEventLoop):
    """A loop that works beside the program's forks, greenlets and event loop policy.

    It uses ``poll``, so it is not the policy's loop. A forked child shares an ``epoll`` with its parent. By dropping an
    inherited connection, it would keep the parent from hearing of that connection again.
    """

    def __init__(self) -> None:
        self._process = dispatch.process_state()
        self._has_executor = False
        # eventlet removes `PollSelector`.
        super().__init__(getattr(selectors, "PollSelector", selectors.SelectSelector)())

    def is_closed(self) -> bool:
        """Return True in a forked child too, where the loop never runs. A source then knows to connect again."""
        return self._process.is_inherited() or super().is_closed()

    def set_default_executor(self, executor: Any) -> None:
        super().set_default_executor(executor)
        self._has_executor = True

    def run_in_executor(self, executor: Executor | None, func: Callable[[*Ts], T], *args: *Ts) -> asyncio.Future[T]:
        if executor is None and not self._has_executor and threads.uses_greenlets():
            self.set_default_executor(_executor_without_idle_workers())
        return super().run_in_executor(executor, func, *args)

    async def subprocess_exec(self, *args: Any, **kwargs: Any) -> Any:
        _ensure_child_watcher()
        return await super().subprocess_exec(*args, **kwargs)

    async def subprocess_shell(self, *args: Any, **kwargs: Any) -> Any:
        _ensure_child_watcher()
        return await super().subprocess_shell(*args, **kwargs)


def _executor_without_idle_workers() -> ThreadPoolExecutor:
    """Return an executor whose workers end with their job.

    At its exit, Python joins all workers. It cannot wake an idle one that is a greenlet of another thread.
    """
    # An interpreter that is exiting refuses this import, and must still be able to run a loop.
    from concurrent.futures import Future, ThreadPoolExecutor, wait  # noqa: PLC0415

    jobs: weakref.WeakSet[Future[Any]] = weakref.WeakSet()

    class WorkerPerJob(ThreadPoolExecutor):
        def submit(self, /, *args: Any, **kwargs: Any) -> Any:
            executor = ThreadPoolExecutor(1)
            job = executor.submit(*args, **kwargs)
            jobs.add(job)
            executor.shutdown(wait=False)
            return job

        def shutdown(self, *_: object, **__: object) -> None:
            wait(jobs)  # Their greenlets would end with the loop's thread.

    return WorkerPerJob()


def _ensure_child_watcher() -> None:
    """Before Python 3.14, asyncio's loop starts a process only if the policy has a child watcher. uvloop's has none."""
    if sys.version_info < (3, 14):
        policy: Any = asyncio.get_event_loop_policy()
        if getattr(policy.get_child_watcher, "__func__", None) is asyncio.AbstractEventLoopPolicy.get_child_watcher:
            policy.get_child_watcher = asyncio.DefaultEventLoopPolicy().get_child_watcher
