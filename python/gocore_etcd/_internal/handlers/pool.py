"""The daemon threads that run the handlers of the blocking API."""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from time import monotonic
from typing import TYPE_CHECKING, Any, Final, TypeAlias
from weakref import WeakSet

from gocore_etcd._internal.process.log import emit
from gocore_etcd._internal.process.signal_mask import with_signals, without_signals
from gocore_etcd._internal.process.threads import RLock, Thread, sleep, start
from gocore_etcd._internal.waiting import dispatch
from gocore_etcd._native import JobQueue

if TYPE_CHECKING:
    from gocore_etcd._internal.waiting.events import EventSource

Job: TypeAlias = Callable[[], None]

MAX_EAGER_THREADS: Final = 32
"""Up to this many threads are started at once. More would not speed up handlers that need the processor or a lock."""

STALL_TIMEOUT: Final = 0.1
"""If jobs are queued and none has returned for this many seconds, the running ones are assumed to be blocked."""

GROWTH_INTERVAL: Final = 0.005
"""How often a thread is added from then on, until a job returns, in seconds."""

IDLE_TIMEOUT: Final = 10.0
"""How long an idle thread waits for another job, in seconds."""

NEXT_EVENT_WAIT_NS: Final = 50_000_000
"""How long a handler's thread waits for the next event before it returns to the pool, in nanoseconds. An event that
arrives meanwhile reaches the thread directly, without the dispatcher thread (see ``dispatch``)."""

MAX_WAITING_THREADS: Final = 4
"""The maximum number of threads that wait like this. Each is an additional thread in the pool."""


class Pool:
    """Daemon threads for handlers. A job that finds no idle thread starts one, so a slow handler does not delay others.

    Beyond ``MAX_EAGER_THREADS``, a thread is only added while no job returns, or for an urgent job.

    One thread never ends. If the system provides no more threads, jobs wait until one is idle or can be started.
    """

    def __init__(self) -> None:
        # An RLock, because a signal handler may interrupt the thread that holds it and subscribe.
        self._lock = RLock()
        self._process = dispatch.process_state()
        self._jobs = JobQueue(self._process.queue)
        # Urgent jobs for which no thread could be started. Each has a turn in `_jobs` too.
        self._urgent: deque[Job] = deque()
        self._started: WeakSet[Thread] = WeakSet()
        # The number of threads that wait for a job, minus the number of jobs that wait for a thread.
        self._idle = 0
        self._threads = 0
        self._waiting_threads = 0
        self._returned_jobs = 0
        self._is_monitored = False
        self._is_open = False
        self._is_stopped = False

    def ensure_started(self) -> None:
        """Start the permanent thread. Raises RuntimeError if the system provides none."""
        with self._lock:
            if not self._is_open:
                self._start(None)
                self._is_open = True

    def submit(self, job: Job, *, is_urgent: bool = False) -> None:
        """Run the job soon. Never waits. An urgent job does not wait for a busy thread or for queued jobs."""
        with self._lock:
            if self._is_stopped:
                return
            if is_urgent and self._idle <= 0:
                with suppress(RuntimeError):  # reported below
                    self._start(IDLE_TIMEOUT, [job])
                    return
                self._urgent.append(job)
                job = self._run_urgent
                self._process.retry = self._start_missing_threads
            self._jobs.put(job)
            self._idle -= 1
            try:
                self._grow()
            except RuntimeError as error:
                if dispatch.is_exiting():
                    emit(logging.DEBUG, "a handler was not run: the program is exiting")
                else:
                    self._process.retry = self._start_missing_threads
                    emit(logging.ERROR, "a handler must wait for a thread: %s", error)

    def stop(self, timeout: float) -> None:
        """End all threads after the queued jobs, and wait for that. Later jobs never run."""
        until = monotonic() + timeout
        with self._lock:
            self._is_stopped = self._is_open = True
            for _ in range(self._threads):
                self._jobs.put(None)
            started = list(self._started)
        for thread in started:
            thread.join(max(0.0, until - monotonic()))

    def wait_for_next(self, source: EventSource[Any]) -> bool:
        """Wait for the next event of a source for a while, on a thread of the pool. Return whether there may be one."""
        with self._lock:
            # Jobs that wait for a thread have priority.
            if self._waiting_threads >= MAX_WAITING_THREADS or self._idle < 0:
                return False
            self._waiting_threads += 1
        try:
            return source.wait_timeout(NEXT_EVENT_WAIT_NS)
        finally:
            with self._lock:
                self._waiting_threads -= 1

    def _run_urgent(self) -> None:
        """Run the oldest urgent job that still waits."""
        with self._lock:
            job = self._urgent.popleft() if self._urgent else None
        if job is not None:
            job()

    def _start_missing_threads(self) -> None:
        """Try again to start the threads that the system has refused."""
        with self._lock, suppress(RuntimeError):  # the dispatcher calls this again
            if not (self._is_stopped or dispatch.is_exiting()):
                while self._urgent:
                    self._start(IDLE_TIMEOUT, [self._urgent[0]])
                    self._urgent.popleft()
                self._grow()
            self._process.retry = None

    def _grow(self) -> None:
        """Add threads for the queued jobs, now or when they make no progress. The caller must hold the lock."""
        while self._idle < 0 and self._threads < MAX_EAGER_THREADS:
            self._start(IDLE_TIMEOUT)
        if self._idle < 0 and not self._is_monitored:
            self._started.add(start(without_signals(self._monitor), "gocore-etcd-monitor"))
            self._is_monitored = True

    def _monitor(self) -> None:
        """Add threads while no job returns. Ends when no job waits for a thread."""
        pause, has_backlog = STALL_TIMEOUT, True
        while has_backlog:
            returned = self._returned_jobs
            sleep(pause)
            with self._lock:
                is_stalled = self._returned_jobs == returned
                if is_stalled and self._idle < 0 and not self._is_stopped:
                    with suppress(RuntimeError):  # tried again after the next pause
                        self._start(IDLE_TIMEOUT)
                has_backlog = self._is_monitored = self._idle < 0 and not (self._is_stopped or dispatch.is_exiting())
            pause = GROWTH_INTERVAL if is_stalled else STALL_TIMEOUT

    def _start(self, idle_timeout: float | None, first: list[Job] | None = None) -> None:
        """Start a thread. ``first`` contains a job that it runs before any other."""
        self._started.add(start(with_signals(partial(self._work, idle_timeout, first)), "gocore-etcd-handler"))
        self._threads += 1
        if first is None:
            self._idle += 1

    def _work(self, idle_timeout: float | None, first: list[Job] | None) -> None:
        # The job is taken out of its list, so that the thread does not keep it alive.
        while (job := first.pop() if first else self._next_job(idle_timeout)) is not None:
            job()
            del job
            if self._process.is_inherited():
                # A forked child has returned from a handler. This thread is its only one, and the lock may stay locked.
                return
            with self._lock:
                self._idle += 1
                self._returned_jobs += 1

    def _next_job(self, idle_timeout: float | None) -> Job | None:
        """Wait for a job. Return None if this thread is no longer needed."""
        try:
            return self._jobs.take(None if idle_timeout is None else int(idle_timeout * 1e9))
        except TimeoutError:
            with self._lock:
                if self._idle > 0:
                    self._idle -= 1
                    self._threads -= 1
                    return None
        # A job was submitted for this thread just now. It is in the queue.
        return self._jobs.take(None)


_current = Pool()


def current() -> Pool:
    """Return the pool of this process."""
    global _current  # noqa: PLW0603
    if _current._process.is_inherited():  # noqa: SLF001
        _current = dispatch.process_state().singleton(Pool)
    return _current
