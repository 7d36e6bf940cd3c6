"""A call of a service: picks an instance, and reports whether it could be reached."""

from __future__ import annotations

import errno
import logging
import string
import sys
import typing
from collections.abc import Callable
from contextlib import suppress
from types import UnionType
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from gocore_etcd._errors import EtcdError, UnavailableError
from gocore_etcd._internal.handlers.handlers import check_predicate_result, is_async
from gocore_etcd._internal.process.log import emit

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import TracebackType

    from gocore_etcd import _native
    from gocore_etcd._internal.discovery.calls import ServiceViewBase
    from gocore_etcd._registry import Descriptor

FailureRule: TypeAlias = type[Exception] | tuple[type[Exception], ...] | UnionType | Callable[[Any], object]
"""Which exceptions are failures of an instance, besides connection errors and timeouts."""

UNREACHABLE_ERRNOS: Final = {errno.EHOSTDOWN, errno.EHOSTUNREACH, errno.ENETDOWN, errno.ENETUNREACH}
"""Errors of the network for which Python has no ConnectionError."""

FAILURE_CLASSES: Final = {
    "socket.gaierror",
    "ssl.SSLEOFError",
    "ssl.SSLZeroReturnError",
    "http.IncompleteRead",
    "http.BadStatusLine",
    "urllib.ProtocolError",
    "aiohttp.ClientConnectionError",
    "aiohttp.ClientPayloadError",
    "httpx.NetworkError",
    "httpx.RemoteProtocolError",
    "httpx.TimeoutException",
}
"""Exceptions that are neither ConnectionError nor TimeoutError, and have none as their cause. See ``class_names``."""


class ServiceCall:
    """A call of one instance, for ``with`` and ``async with``. Created by ``ServiceView.call()``."""

    def __init__(
        self, view: ServiceViewBase, begin: Callable[[], _native.ServiceCall | str], failure_if: FailureRule | None
    ) -> None:
        self._view = view
        self._begin = begin
        self._rule = None if failure_if is None else as_function(failure_if)
        self._is_rule_of_classes = isinstance(failure_if, type | tuple | UnionType)
        self._with_blocks: list[tuple[int, _native.ServiceCall, BaseException | None]] = []
        """The blocks that use this object now, in several tasks or threads: the id of the frame with the ``with``
        statement, its call, and the exception that was being handled before it."""

    def __enter__(self) -> Descriptor:
        return self._enter(calling_frame())

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._exit(calling_frame(), error)

    def _enter(self, frame: int) -> Descriptor:
        call = self._begin()
        if isinstance(call, str):
            op, key = "discovery.call", self._view._native.key  # noqa: SLF001
            message = f"{op}: unavailable: {call} key={key} (retryable)"
            raise UnavailableError(message, op=op, key=key, retryable=True)
        self._with_blocks.append((frame, call, sys.exception()))
        return call.instance()

    def _exit(self, frame: int, error: BaseException | None) -> None:
        blocks = self._with_blocks.copy()
        if not blocks:
            return
        # An ExitStack enters and exits in different frames.
        _, call, earlier = block = next((each for each in reversed(blocks) if each[0] == frame), blocks[-1])
        with suppress(ValueError):
            self._with_blocks.remove(block)
        if error is None:
            call.report(succeeded=True)
            return
        chain = list(causes(error, earlier))
        # A rule that is a function gets no causes: it may expect the attributes of the exceptions the block raises.
        for_rule = [*flatten_group(error), *(chain if self._is_rule_of_classes else ())]
        if any(map(is_failure, chain)) or any(map(self._matches_rule, for_rule)):
            call.report(succeeded=False)

    def _matches_rule(self, error: BaseException) -> bool:
        if self._rule is None or not isinstance(error, Exception):
            return False
        try:
            return bool(check_predicate_result(self._rule(error)))
        except Exception:  # noqa: BLE001 - it must not replace the exception of the block
            emit(logging.ERROR, "failure_if of a call raised", with_traceback=True)
            return False

    async def __aenter__(self) -> Descriptor:
        return self._enter(calling_frame())

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._exit(calling_frame(), error)


def calling_frame() -> int:
    """Return the id of the frame that has called this function's caller."""
    return id(sys._getframe(2))  # noqa: SLF001


def as_function(rule: FailureRule) -> Callable[[Exception], object]:
    """Check a rule, and return it as a function."""
    if callable(rule) and not isinstance(rule, type):
        if is_async(rule):
            raise TypeError("failure_if must be a plain function")
        return rule
    classes = rule if isinstance(rule, tuple) else typing.get_args(rule) or (rule,)
    if not all(isinstance(each, type) and issubclass(each, Exception) for each in classes):
        raise TypeError(f"failure_if must be a function, a class of exceptions or a tuple of them, not {rule!r}")
    return lambda error: isinstance(error, classes)


def flatten_group(error: BaseException) -> Iterator[BaseException]:
    """Yield the exception or, for a group such as that of ``asyncio.TaskGroup``, each exception in it."""
    if isinstance(error, BaseExceptionGroup):
        for each in error.exceptions:
            yield from flatten_group(each)
    else:
        yield error


def causes(error: BaseException, earlier: BaseException | None) -> Iterator[BaseException]:
    """Yield the exception, its causes and the members of groups, except errors of the caller's side.

    ``earlier``, the exception that was being handled before the ``with`` block, is left out too.
    """
    seen: set[int] = set()
    pending: list[BaseException | None] = [error]
    while pending:
        each = pending.pop()
        if each is None or each is earlier or is_on_caller_side(each) or id(each) in seen:
            continue
        yield each
        seen.add(id(each))
        pending.append(each.__cause__ or (None if each.__suppress_context__ else each.__context__))
        if isinstance(each, BaseExceptionGroup):
            pending.extend(each.exceptions)


def class_names(error: BaseException) -> set[str]:
    """Return the exception's class and its bases as ``package.Class``.

    A number at the end of a package's name is left out: it is a version, as in ``urllib3`` and ``httpx2``.
    """
    return {f"{each.__module__.partition('.')[0].rstrip(string.digits)}.{each.__name__}" for each in type(error).mro()}


def is_on_caller_side(error: BaseException) -> bool:
    """Whether the error says nothing about the instance. httpx raises PoolTimeout if its connections are all in use."""
    return isinstance(error, EtcdError) or "httpx.PoolTimeout" in class_names(error)


def is_failure(error: BaseException) -> bool:
    """Whether an instance could not be reached or did not answer."""
    if isinstance(error, ConnectionError | TimeoutError | EOFError):
        return True
    if isinstance(error, OSError) and error.errno in UNREACHABLE_ERRNOS:
        return True
    # asyncio raises this without a cause if it cannot connect to any address of a name.
    if type(error) is OSError and str(error).startswith("Multiple exceptions: "):
        return True
    if class_names(error) & FAILURE_CLASSES:
        return True
    # Only a module that was imported can have raised it.
    grpc = sys.modules.get("grpc")
    if grpc is not None and isinstance(error, grpc.RpcError) and hasattr(error, "code"):
        return error.code() in {grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED}
    return False
