"""The wait of ``cancel_wait``. It polls: handlers pay nothing for it, and any thread, greenlet or task can wait."""

from __future__ import annotations

import threading
import weakref
from time import monotonic_ns
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from gocore_etcd._errors import DeadlineExceededError
from gocore_etcd._internal.handlers.running_work import current_task
from gocore_etcd._internal.process.threads import MIN_PAUSE
from gocore_etcd._internal.waiting import dispatch
from gocore_etcd._time import NANOS_PER_SECOND

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

Caller: TypeAlias = int | weakref.ref[Any]
"""The identifier of a thread, or a task."""

MAX_PAUSE: Final = 0.02
"""How late the end of a handler may be noticed, in seconds."""


class _Waits:
    """Who waits for whom in this process."""

    def __init__(self) -> None:
        self.awaited_by: dict[Caller, Callable[[], Caller | None]] = {}
        """For each waiter, a function that returns who is calling the handler that it waits for."""

    def can_end(self, caller: Caller | None, waiters: set[Caller]) -> bool:
        """Whether the caller of a handler can go on while the waiters wait."""
        if isinstance(caller, weakref.ref) and ((task := caller()) is None or not task.get_loop().is_running()):
            return False
        chain = set()
        while caller is not None and caller not in chain:
            chain.add(caller)
            caller = self.awaited_by.get(caller, lambda: None)()
        return bool(chain) and chain.isdisjoint(waiters)


def pauses_until_ended(op: str, caller: Callable[[], Caller | None], nanos: int | None) -> Generator[float, None, None]:
    """Yield seconds to sleep, for as long as a handler has a caller that can be waited for."""
    deadline = None if nanos is None or nanos < 0 else monotonic_ns() + nanos
    waits, thread, task = dispatch.process_state().singleton(_Waits), threading.get_ident(), current_task()
    waiter: Caller = thread if task is None else weakref.ref(task)
    waits.awaited_by[waiter], pause = caller, MIN_PAUSE
    try:
        while waits.can_end(caller(), {thread, waiter}):
            if pause == MIN_PAUSE:
                dispatch.state_unless_exiting(op)  # by then, a handler that waits for etcd never returns
            left = pause if deadline is None else (deadline - monotonic_ns()) / NANOS_PER_SECOND
            if left <= 0:
                why = "deadline exceeded: the handler still runs (retryable)"
                raise DeadlineExceededError(f"{op}: {why}", op=op, retryable=True)
            yield min(pause, left)
            pause = min(1.5 * pause, MAX_PAUSE)
    finally:
        waits.awaited_by.pop(waiter, None)
