"""Lets a child that was forked inside an asyncio task exit.

In a forked child, Python 3.14 forgets the running loop and its current task. It then fails at the end of the task's
step, and that error replaces the task's SystemExit. The loop logs it, and waits forever.
"""

# ruff: noqa: SLF001 - these functions are in `asyncio.__all__`

from __future__ import annotations

import asyncio
import os
import sys
import threading

_at_fork = threading.local()


def _remember_task() -> None:
    _at_fork.task = asyncio.current_task() if asyncio._get_running_loop() else None


def _forget_task() -> None:
    _at_fork.task = None


if sys.version_info >= (3, 14):
    os.register_at_fork(before=_remember_task, after_in_parent=_forget_task)


def let_exit(error: BaseException | None) -> None:
    """Mark the forking task as running again, if this error leaves a block of the parent and is to end the child."""
    task = getattr(_at_fork, "task", None)
    if task and isinstance(error, SystemExit | KeyboardInterrupt) and asyncio._get_running_loop() is None:
        asyncio._set_running_loop(task.get_loop())
        if asyncio.current_task() is None:
            asyncio._enter_task(task.get_loop(), task)
