"""System threads and locks, even where gevent or eventlet has replaced Python's with greenlets.

The dispatcher (the thread that delivers the results of calls) and the threads of handlers wait in native code, which
would block every greenlet. Waiting for the result of a call lets the other greenlets run.
"""

from __future__ import annotations

import _thread
import sys
import threading
import time
from _thread import TIMEOUT_MAX, RLock  # these two are never replaced
from contextlib import suppress
from contextvars import Context
from types import BuiltinFunctionType
from typing import TYPE_CHECKING, Any, Final, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = [
    "IS_FREE_THREADED",
    "WAKE_INTERVAL",
    "OneShotEvent",
    "RLock",
    "Thread",
    "disown",
    "ensure_gevent_hub",
    "sleep",
    "start",
    "uses_greenlets",
]

IS_FREE_THREADED: Final = "t" in getattr(sys, "abiflags", "")

MIN_PAUSE: Final = 0.001
MAX_PAUSE: Final = 0.05
"""How long a waiting greenlet sleeps before it checks again, in seconds: at first the minimum, later the maximum."""


def uses_greenlets() -> bool:
    """Whether Python's threads are greenlets now."""
    if isinstance(_thread.start_new_thread, BuiltinFunctionType):
        return False
    # Debuggers and profilers wrap that function too. A module that is being imported may not have its functions yet.
    gevent = getattr(sys.modules.get("gevent.monkey"), "is_module_patched", None)
    eventlet = getattr(sys.modules.get("eventlet.patcher"), "is_monkey_patched", None)
    return bool((gevent and gevent("_thread")) or (eventlet and eventlet("thread")))


def ensure_gevent_hub() -> None:
    """Make this thread's event loop of gevent now, before another thread may need one too.

    The first one imports modules. If two threads do that at once, they deadlock: the import's lock needs such a loop.
    """
    if uses_greenlets() and (gevent := sys.modules.get("gevent")) is not None:
        gevent.get_hub()


def _original(name: str) -> Any:
    """Return the member of ``_thread`` that had this name before it was patched."""
    found: Any = getattr(_thread, name)
    # A library that was not imported cannot have patched it.
    if not isinstance(found, BuiltinFunctionType) and (gevent := sys.modules.get("gevent.monkey")) is not None:
        found = gevent.get_original("_thread", name)
    if not isinstance(found, BuiltinFunctionType) and (eventlet := sys.modules.get("eventlet.patcher")) is not None:
        found = getattr(eventlet.original("_thread"), name)
    return found


def sleep(seconds: float) -> None:
    """Block this system thread. ``time.sleep`` may have been replaced with a function for greenlets."""
    lock = _original("allocate_lock")()
    lock.acquire()
    lock.acquire(timeout=seconds)


class OneShotEvent:
    """An event that any thread sets once, and one thread waits for."""

    __slots__ = ("_lock",)

    def __init__(self) -> None:
        self._lock = _original("allocate_lock")()
        self._lock.acquire()

    def set(self) -> None:
        """Set the event, even before a thread waits for it. Never blocks."""
        self._lock.release()

    def block(self) -> None:
        """Wait for the event on a thread of the library, which has no other greenlets to run meanwhile."""
        self._lock.acquire()

    def wait(self, seconds: float = -1) -> bool:
        """Wait for the event, for at most ``seconds`` if given. Return whether it was set."""
        if not uses_greenlets():
            return bool(self._lock.acquire(timeout=min(seconds, TIMEOUT_MAX)))
        until = None if seconds < 0 else time.monotonic() + seconds
        pause = MIN_PAUSE
        while not self._lock.acquire(blocking=False):
            if until is not None and time.monotonic() >= until:
                return False
            time.sleep(pause)
            pause = min(1.5 * pause, MAX_PAUSE)
        return True


class SystemThread:
    """A daemon thread of the system, for programs in which `threading` would start a greenlet."""

    def __init__(self, target: Callable[[], object]) -> None:
        self._target = target
        self._ended = _original("allocate_lock")()

    def start(self) -> None:
        """Start the thread. Raises RuntimeError if the system provides no thread."""
        self._ended.acquire()
        _original("start_new_thread")(self._run, ())

    def join(self, timeout: float) -> None:
        """Wait for the end of the thread, for at most ``timeout`` seconds."""
        if self._ended.acquire(timeout=timeout):
            self._ended.release()

    def _run(self) -> None:
        try:
            self._target()
        finally:
            self._ended.release()


Thread: TypeAlias = threading.Thread | SystemThread


def start(target: Callable[[], object], name: str, *, runs_at_breakpoints: bool = False) -> Thread:
    """Start a daemon thread with an empty context. Raises RuntimeError if the system provides none.

    A debugger does not pause a thread that ``runs_at_breakpoints``, and ignores the breakpoints that it reaches.
    """
    thread = SystemThread(target) if uses_greenlets() else threading.Thread(target=target, name=name, daemon=True)
    if runs_at_breakpoints:
        # These are read by pydevd, on which debugpy and PyCharm's debugger are built.
        vars(thread).update(pydev_do_not_trace=True, is_pydev_daemon_thread=True)
    # A thread of free-threaded Python inherits the context. It would keep the caller's values alive, and show them to
    # the handlers of all other callers.
    Context().run(thread.start)
    return thread


WAKE_INTERVAL: Final = 1.0
"""How often the dispatcher and the event loops of free-threaded Python are woken, in seconds; see `disown`."""


def disown(*objects: object) -> None:
    """Let any thread delete these new objects as soon as it drops their last reference.

    Free-threaded Python leaves that to the thread that has created an object, which may be blocked for good. That
    thread counts its references apart from those of the others, and stops owning the object when its count reaches
    zero. So another thread adds enough references, and this one drops them.
    """
    if not IS_FREE_THREADED:
        return
    references = list(objects)

    def multiply() -> None:
        references.extend(references * max(map(sys.getrefcount, references), default=0))

    try:
        with suppress(RuntimeError):  # no thread: the objects are only deleted later
            start(multiply, "gocore-etcd-disown").join(1)
    finally:
        # If a signal interrupts the start of a thread, `threading` keeps its function for good.
        references.clear()
