"""Event loops for the ``async def`` methods of a program's objects, where the program runs no loop itself.

An object keeps its loop, because a connection works only in the loop that has opened it. The loop has a thread of its
own: the callers come from any thread, and the object's tasks, such as a keepalive, must run between the calls too.
"""

from __future__ import annotations

import weakref
from contextlib import suppress
from functools import partial
from time import monotonic
from typing import TYPE_CHECKING, Final, Generic, TypeVar

from gocore_etcd._internal.process import threads
from gocore_etcd._internal.waiting import dispatch

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Awaitable

T = TypeVar("T")


class _Outcome(Generic[T]):
    """A result or an exception that one system thread passes to another. gevent replaces the locks of a ``Future``."""

    _result: T

    def __init__(self) -> None:
        self._error: BaseException | None = None
        self._is_set = threads.OneShotEvent()

    def succeed(self, result: T) -> None:
        self._result = result
        self._is_set.set()

    def fail(self, error: BaseException) -> None:
        self._error = error
        self._is_set.set()

    def wait(self) -> T:
        self._is_set.block()
        if self._error is not None:
            raise self._error
        return self._result


class LoopThread:
    """An event loop that runs on a daemon thread until it is stopped. Its callers block, so they are not greenlets."""

    def __init__(self) -> None:
        self._process = dispatch.process_state()
        self._is_stopped = False
        started: _Outcome[asyncio.AbstractEventLoop] = _Outcome()
        self._thread = threads.start(partial(self._run_loop, started), "gocore-etcd-loop")
        self._loop = started.wait()

    def run(self, awaitable: Awaitable[T], timeout: float) -> T:
        """Return the result of the awaitable, or raise its exception. It is cancelled after ``timeout`` seconds."""
        import asyncio  # noqa: PLC0415 - blocking programs do not need it

        outcome: _Outcome[T] = _Outcome()

        async def deliver() -> None:
            try:
                async with asyncio.timeout(timeout):
                    result = await awaitable
            except BaseException as error:  # noqa: BLE001 - the caller gets it, also SystemExit
                outcome.fail(error)
            else:
                outcome.succeed(result)

        # The loop refers to its tasks only weakly.
        tasks = []
        self._loop.call_soon_threadsafe(lambda: tasks.append(self._loop.create_task(deliver())))
        return outcome.wait()

    def stop(self) -> None:
        """Make the thread cancel the remaining tasks, close the loop and end. Never waits."""
        # A forked child shares the loop's file descriptors with its parent, and must leave them alone.
        if not self._process.is_inherited():
            with suppress(RuntimeError):  # it is closed already
                self._loop.call_soon_threadsafe(self._stop_in_loop)

    def _stop_in_loop(self) -> None:
        # A second stop would interrupt the closing.
        if not self._is_stopped:
            self._is_stopped = True
            self._loop.stop()

    def _run_loop(self, started: _Outcome[asyncio.AbstractEventLoop]) -> None:
        import asyncio  # noqa: PLC0415 - blocking programs do not need it

        from gocore_etcd._internal.handlers.own_loop import OwnLoop  # noqa: PLC0415

        runner = asyncio.Runner(loop_factory=OwnLoop)
        try:
            # On this thread, because gevent binds a socket to the thread that has made it.
            loop = runner.get_loop()
        except BaseException as error:  # noqa: BLE001 - the caller gets it
            started.fail(error)
            return
        _running.add(self)
        started.succeed(loop)
        while not self._is_stopped:
            # asyncio lets these escape from any task. As in a handler, they end neither the program nor the thread.
            with suppress(SystemExit, KeyboardInterrupt):
                loop.run_forever()
        # Closing starts a thread, which an ending interpreter refuses. The loop is closed nevertheless.
        with suppress(RuntimeError):
            runner.close()
        _running.discard(self)


_running: Final[set[LoopThread]] = set()
"""The loops that are not closed. In a forked child also those of the parent, so that the child never collects them."""


class _LoopsByOwner:
    """The loops of this process, by ``id(owner)``, because an owner may be unhashable or frozen."""

    def __init__(self) -> None:
        self._lock = threads.RLock()
        self._loops: dict[int, LoopThread] = {}

    def get(self, owner: object) -> LoopThread:
        with self._lock:
            if id(owner) not in self._loops:
                self._loops[id(owner)] = LoopThread()
                weakref.finalize(owner, self._stop, id(owner)).atexit = False
            return self._loops[id(owner)]

    def _stop(self, owner_id: int) -> None:
        self._loops.pop(owner_id).stop()


def loop_of(owner: object) -> LoopThread:
    """Return the loop that runs for as long as ``owner`` exists. The owner must support weak references."""
    return dispatch.process_state().singleton(_LoopsByOwner).get(owner)


def stop_all(timeout: float) -> None:
    """End all loops, and wait for their threads for at most ``timeout`` seconds in all."""
    until = monotonic() + timeout
    for loop in list(_running):
        loop.stop()
        loop._thread.join(max(0.0, until - monotonic()))  # noqa: SLF001
