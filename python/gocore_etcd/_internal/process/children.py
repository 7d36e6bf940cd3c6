"""Exit handling for processes that call no ``atexit`` functions: those of multiprocessing and Celery's billiard."""

from __future__ import annotations

import sys
import threading
from functools import partial
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable

EXIT_THREAD_NAME: Final = "gocore-etcd-exit"

EXECUTOR_CHECK_INTERVAL: Final = 0.05
"""How often to ask again whether a thread is an executor's, in seconds. An executor lists it only after its start."""


def at_multiprocessing_child_exit(shut_down: Callable[[], None], *, joins_in_finalizer: bool = True) -> None:
    """Call ``shut_down`` at exit if this is a child process of multiprocessing or billiard. It may be called twice.

    Without ``joins_in_finalizer``, only the exit thread waits for the application's threads.
    """
    # Both packages use these modules. A process that has not imported them is not one of theirs, and importing them
    # here would cost time.
    if "multiprocessing.util" not in sys.modules:
        return
    from multiprocessing import process, util  # noqa: PLC0415

    # `parent_process()` does not know the parents of billiard's processes.
    current: Any = process.current_process()
    if getattr(current, "_inheriting", False):
        # A child of the fork server is still importing the program. It then forgets all finalizers. It may never have a
        # client, so it must end as it would without the library, also if a thread waits for the main thread.
        util.register_after_fork(shut_down, partial(at_multiprocessing_child_exit, joins_in_finalizer=False))
        return
    if getattr(current, "_parent_pid", None) is None:
        return
    # multiprocessing waits for all threads after its finalizers. billiard waits for none.
    waits_for_threads = process.parent_process() is not None

    caller = threading.current_thread()
    if util.is_exiting() and waits_for_threads and not caller.daemon and caller is not threading.main_thread():
        # This thread has outlived the target, and the finalizers may have run.
        _start_exit_thread(shut_down)
        return

    def finalize() -> None:
        if joins_in_finalizer:
            _join_present_threads()
        if waits_for_threads and _other_non_daemon_threads():
            _start_exit_thread(shut_down)
        else:
            shut_down()

    # These processes call no `atexit` functions, or (3.13) none that were registered before the fork. But they run the
    # finalizers of multiprocessing, whose queues have the exit priority -5 and must end first.
    util.Finalize(None, finalize, exitpriority=-10)
    _before_exit_of_worker(getattr(current, "_target", None), shut_down)


def _join_present_threads() -> None:
    """Wait for the non-daemon threads that exist now. Later ones might never stop, as with a repeating timer.

    Those of executors are left out, because they end only after the finalizers.
    """
    for thread in _other_non_daemon_threads():
        while thread.is_alive() and not _belongs_to_executor(thread):
            thread.join(EXECUTOR_CHECK_INTERVAL)


def _start_exit_thread(shut_down: Callable[[], None]) -> None:
    """Start a thread that calls the function when the application's non-daemon threads have ended."""

    def shut_down_after_threads() -> None:
        while threads := _other_non_daemon_threads():
            threads.pop().join()
        shut_down()

    threading.Thread(target=shut_down_after_threads, name=EXIT_THREAD_NAME, daemon=False).start()


def _other_non_daemon_threads() -> set[threading.Thread]:
    # With an inherited finalizer there can be two exit threads, which must not wait for each other.
    others = set(threading.enumerate()) - {threading.current_thread()}
    return {thread for thread in others if not thread.daemon and thread.is_alive() and thread.name != EXIT_THREAD_NAME}


def _belongs_to_executor(thread: threading.Thread) -> bool:
    tables = (("concurrent.futures.thread", "_threads_queues"), ("concurrent.futures.process", "_threads_wakeups"))
    return any(thread in getattr(sys.modules.get(module), name, ()) for module, name in tables)


def _before_exit_of_worker(worker: Any, shut_down: Callable[[], None]) -> None:
    """Call the function at the end of a worker of billiard's pool, which runs no finalizers but calls ``on_exit``."""
    if not hasattr(worker, "on_exit"):
        return
    on_exit = worker.on_exit

    def on_exit_and_shut_down(*args: object) -> None:
        try:
            if on_exit is not None:
                on_exit(*args)
        finally:
            shut_down()

    worker.on_exit = on_exit_and_shut_down
