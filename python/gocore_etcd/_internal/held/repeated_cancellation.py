"""Cancels a task again if it has swallowed its cancellation, but not while it cleans up."""

from __future__ import annotations

import asyncio
import gc
import weakref
from typing import Any


class _Message(str):  # noqa: SLOT000 - it needs weak references
    """The message of a cancellation. It exists for as long as the CancelledError does."""


class RepeatedCancellation:
    """Cancels the task now, and looks after each ``interval`` whether that must be repeated.

    Code in ``except`` or ``finally`` still has the exception. It may wait for its thread on purpose, and is left alone.
    """

    def __init__(self, task: asyncio.Task[Any], reason: str, interval: float) -> None:
        self._task = task
        self._reason = reason
        self._interval = interval
        self._cancel()
        self._timer = task.get_loop().call_later(interval, self._check)

    def end(self) -> None:
        """Repeat it no more."""
        self._timer.cancel()

    def _cancel(self) -> None:
        message = _Message(self._reason)
        self._message = weakref.ref(message)
        self._has_collected_garbage = False
        self._task.cancel(message)

    def _check(self) -> None:
        self._take_message_from_tasks()
        if self._message() is not None and not self._has_collected_garbage:
            # A TaskGroup that swallows the exception leaves it in a cycle.
            self._has_collected_garbage = True
            gc.collect()
        if self._message() is None:
            self._cancel()
        self._timer = self._task.get_loop().call_later(self._interval, self._check)

    def _take_message_from_tasks(self) -> None:
        """Let tasks forget the message. One that was not waiting when it was cancelled would keep it for ever."""
        if (message := self._message()) is not None:
            for task in asyncio.all_tasks():
                if getattr(task, "_cancel_message", None) is message:
                    task._cancel_message = None  # type: ignore[attr-defined]  # noqa: SLF001
