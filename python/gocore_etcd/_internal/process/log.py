"""The library's log, in the loggers ``gocore_etcd.transport``, ``gocore_etcd.session`` and so on.

It reports connections, endpoints that go down or return, retries, sessions that are lost or whose renewal is overdue,
and watches that resume. It never contains the client's password or auth token. The handlers of Python's logging run on
a daemon thread of their own. If they are slow, only the log is delayed; its oldest records are then dropped, and their
number is logged. Only the blocking calls of the settings wait a moment for it, after a warning.
"""

from __future__ import annotations

import logging
import re
from contextlib import suppress
from contextvars import ContextVar
from time import monotonic
from typing import Final

from gocore_etcd._internal.process import signal_mask, threads
from gocore_etcd._internal.process.failure_text import substitute_traceback
from gocore_etcd._native import Log

NAME: Final = "gocore_etcd"

WARNING_TIMEOUT: Final = 0.5
"""How long `wait_for_warnings` waits, in seconds."""

_CONTROL: Final = r"[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ud800-\udfff\ufeff]"
"""The characters that the core escapes in its own records: they could forge a line, or control a terminal.

Also surrogates, for which a handler that writes UTF-8 would drop the record.
"""

_may_wait: Final = ContextVar("may_wait_for_warnings", default=True)


def emit(level: int, text: str, *args: object, name: str = NAME, with_traceback: bool = False) -> None:
    """Log one line. Errors of the application's filters and handlers are suppressed: they would end the caller."""
    with suppress(Exception):
        logger = logging.getLogger(name)
        if not logger.isEnabledFor(level):
            return
        line, escapes = re.subn(_CONTROL, lambda found: ascii(found[0])[1:-1], text % args if args else text)
        if escapes:
            text, args = "%s", (line,)
        if with_traceback and (substitute := substitute_traceback()) is not None:
            text, args, with_traceback = "%s\n%s", (line, substitute), False
        if not logger.hasHandlers():
            # If logging is not configured, Python writes warnings to stderr without the logger's name.
            text = f"{NAME}: {text}"
        with signal_mask.of_application():
            logger.log(level, text, *args, exc_info=with_traceback, stacklevel=2)


class SingleWarning:
    """A warning about a mistake that the application may repeat often."""

    def __init__(self) -> None:
        self._is_first = iter([True])

    def emit(self, text: str, *args: object) -> None:
        """Log the warning, unless that was done before."""
        if next(self._is_first, False):
            emit(logging.WARNING, text, *args)


class Reader:
    """The thread that passes the library's log records to Python's logging."""

    newest: Reader | None = None
    """The one that was started last, until it is stopped. A forked child starts its own."""

    _passed_warnings = 0
    """How many warnings and errors it has passed on. All dropped records count too."""
    _overdue_warnings = 0
    """How many there were when a caller last gave up waiting for them."""

    def __init__(self) -> None:
        self._log = Log()
        self._thread = threads.start(signal_mask.without_signals(self._run), "gocore-etcd-log")
        Reader.newest = self

    def wait_for_warnings(self) -> None:
        """Wait until the warnings so far are passed on. Handlers that are too slow delay only the first caller."""
        if self._passed_warnings < self._overdue_warnings:
            return
        logged = self._log.warning_count()
        until = monotonic() + WARNING_TIMEOUT
        while self._passed_warnings < logged:
            if monotonic() >= until:
                self._overdue_warnings = logged
                return
            threads.OneShotEvent().wait(threads.MIN_PAUSE)  # a sleep that lets other greenlets run

    def stop(self, timeout: float) -> None:
        """Pass on the remaining records, and end within ``timeout`` seconds."""
        Reader.newest = None
        self._log.close()
        self._thread.join(timeout)

    def _run(self) -> None:
        # A handler that reads settings would wait for itself.
        with WithoutWaiting():
            self._pass_on_records()

    def _pass_on_records(self) -> None:
        while (taken := self._log.take()) is not None:
            lines, dropped = taken
            if dropped:
                emit(logging.WARNING, "%d records of the log were dropped: its handlers are too slow", dropped)
                self._passed_warnings += dropped
            for level, target, text in lines:
                emit(level, "%s", text, name=".".join([NAME, *target.split("::")[1:]]))
                self._passed_warnings += level >= logging.WARNING


def wait_for_warnings() -> None:
    """Let the log name a mistake in the settings before the program acts on them, or fails because of it."""
    if Reader.newest is not None and _may_wait.get():
        Reader.newest.wait_for_warnings()


class WithoutWaiting:
    """A ``with`` block in which `wait_for_warnings` returns at once."""

    def __enter__(self) -> None:
        self._token = _may_wait.set(False)

    def __exit__(self, *_: object) -> None:
        _may_wait.reset(self._token)
