"""The work that ``close`` waits for: the body of a ``with`` block of a lock, leadership or run, or a leader's function.

The core does the waiting. This module knows which thread or task runs the work, and what that work has seen.
"""

from __future__ import annotations

import sys
import threading
import weakref
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from asyncio import Task

    from gocore_etcd._native import WorkGuard

_jobs: ContextVar[tuple[weakref.ref[Work], ...]] = ContextVar("gocore_etcd_jobs", default=())
"""The jobs that the current code works for. Tasks and ``asyncio.to_thread`` inherit them."""


def note_stop_seen() -> None:
    """Record that the current code has seen that it must stop. Its jobs get no result if their client is closing."""
    for reference in _jobs.get():
        if (job := reference()) is not None:
            job.guard.mark_interrupted()


def _current_task() -> Task[Any] | None:
    # Importing asyncio would cost time, and without it there is no task.
    running_loop = getattr(sys.modules.get("asyncio.events"), "_get_running_loop", None)
    return sys.modules["asyncio"].current_task() if running_loop is not None and running_loop() is not None else None


class Work:
    """Work that the current thread, greenlet or task begins."""

    __slots__ = ("__weakref__", "_task", "_thread", "_thread_id", "guard")

    def __init__(self, guard: WorkGuard) -> None:
        self.guard = guard
        task, thread = _current_task(), threading.current_thread()
        # A task refers to the lock, and the lock to this. A cycle would delay the release of a dropped lock.
        self._task = None if task is None else weakref.ref(task)
        self._thread_id = threading.get_ident()
        # `threading` knows nothing about greenlets and the threads of a server in C, and calls them all daemons.
        self._thread = None if isinstance(thread, threading._DummyThread) else thread  # noqa: SLF001

    def mark_as_job(self) -> None:
        """Let :func:`note_stop_seen` in the current context apply to this work, for as long as it exists."""
        _jobs.set((*(job for job in _jobs.get() if job() is not None), weakref.ref(self)))

    def runs_in(self, task: Task[Any]) -> bool:
        """Whether this task has begun it."""
        return self._task is not None and self._task() is task

    def has_lasting_thread(self) -> bool:
        """Whether its thread runs, and is no daemon."""
        return self._thread is None or (not self._thread.daemon and self._thread.is_alive())

    def can_be_awaited(self) -> bool:
        """Whether the caller can expect it to end while it waits."""
        is_on_this_thread = self._thread_id == threading.get_ident()
        if self._task is None:
            return not is_on_this_thread and self.has_lasting_thread()
        task = self._task()
        if task is None or task.done() or task is _current_task() or not task.get_loop().is_running():
            return False
        return is_on_this_thread or self.has_lasting_thread()


class RunningWork:
    """The work under the locks of one client. It takes no lock, because a signal handler may close the client."""

    def __init__(self) -> None:
        self._references: set[weakref.ref[Work]] = set()

    def add(self, work: Work) -> None:
        """Add work, for as long as something else refers to it."""
        self._references.add(weakref.ref(work, self._references.discard))

    def all(self) -> list[Work]:
        """Return all work."""
        return [work for reference in self._references.copy() if (work := reference()) is not None]
