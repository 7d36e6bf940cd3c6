"""Keeps the library's threads from taking the signals of the process.

Python runs its handlers on the main thread, and does not wake it if another thread takes a signal. Any thread that does
not block it may take one that arrives together with another, or while the process is stopped. So a thread that runs no
handlers blocks signals for good. The application's code gets the application's mask, because processes inherit it.
"""

from __future__ import annotations

import _signal as signal  # type: ignore[import-not-found]  # `signal` is slow to import
import threading
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from gocore_etcd._internal.process.threads import MIN_PAUSE, sleep

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

MAX_PAUSES: Final = 100
"""How often a thread pauses for a pending signal. The main thread never takes one that it has blocked."""

_SIGNALS: Final = frozenset(
    signal.valid_signals()
    - {signal.SIGSEGV, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGTRAP, signal.SIGSYS}
)
"""All but those of faults, whose blocking is undefined if the thread causes them."""

_this_thread: Final = threading.local()


def without_signals(target: Callable[[], object]) -> Callable[[], None]:
    """Return the function for a new thread that blocks signals for good."""
    inherited = _saved_mask()

    def run() -> None:
        before = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)
        _this_thread.application_mask = before if inherited is None else inherited
        target()

    return run


def with_signals(target: Callable[[], object]) -> Callable[[], None]:
    """Return the function for a new thread that has the application's mask, even if this thread blocks signals."""
    mask = _saved_mask()

    def run() -> None:
        if mask is not None:
            _restore(mask)
        target()

    return run


@contextmanager
def of_application() -> Iterator[None]:
    """Give this thread the application's mask for a while."""
    mask = _saved_mask()
    if mask is None:
        yield
        return
    _restore(mask)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)


def _saved_mask() -> set[int] | None:
    """Return the application's mask if this thread blocks signals for good."""
    return getattr(_this_thread, "application_mask", None)


def _restore(mask: set[int]) -> None:
    # A thread that unblocks a signal also takes it if it is still on its way to the main thread, which may be waiting
    # for a processor.
    for _ in range(MAX_PAUSES):
        if signal.sigpending() <= mask:
            break
        sleep(MIN_PAUSE)
    signal.pthread_sigmask(signal.SIG_SETMASK, mask)
