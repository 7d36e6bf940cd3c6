"""The client of gocore_etcd behind a client of this package, and the translation of its errors."""

from __future__ import annotations

import asyncio
import os
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

from gocore_etcd import Client, ErrorKind, EtcdError

from . import exceptions
from .exceptions import RpcError, StatusCode

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

_EXCEPTIONS: dict[ErrorKind, type[Exception]] = {
    ErrorKind.UNAVAILABLE: exceptions.ConnectionFailedError,
    ErrorKind.DEADLINE_EXCEEDED: exceptions.ConnectionTimeoutError,
    ErrorKind.INTERNAL: exceptions.InternalServerError,
    ErrorKind.ALREADY_EXISTS: exceptions.PreconditionFailedError,
    ErrorKind.CONFLICT: exceptions.PreconditionFailedError,
    ErrorKind.CLOSED: ValueError,  # as from a closed channel of gRPC
}
_CODES = {
    ErrorKind.INVALID_ARGUMENT: StatusCode.INVALID_ARGUMENT,
    ErrorKind.NOT_FOUND: StatusCode.NOT_FOUND,
    ErrorKind.PERMISSION_DENIED: StatusCode.PERMISSION_DENIED,
    ErrorKind.RESOURCE_EXHAUSTED: StatusCode.RESOURCE_EXHAUSTED,
    ErrorKind.COMPACTED: StatusCode.OUT_OF_RANGE,
    ErrorKind.UNSUPPORTED: StatusCode.UNIMPLEMENTED,
    ErrorKind.UNAUTHENTICATED: StatusCode.UNAUTHENTICATED,
}


@contextmanager
def blocking() -> Iterator[None]:
    """Allow blocking calls of gocore_etcd on this thread, and translate their errors.

    gocore_etcd refuses to block an event loop, but programs for python-etcd3 do that. The loop cannot run during the
    call, so it is marked as not running meanwhile. Unlike a helper thread, this costs no time and keeps Ctrl-C working.
    """
    loop = asyncio._get_running_loop()  # noqa: SLF001 - both are in `asyncio.__all__`
    try:
        asyncio._set_running_loop(None)  # noqa: SLF001
        yield
    except EtcdError as error:
        if error.kind in _EXCEPTIONS:
            raise _EXCEPTIONS[error.kind](str(error)) from error
        raise RpcError(_CODES.get(error.kind, StatusCode.UNKNOWN), str(error)) from error
    finally:
        asyncio._set_running_loop(loop)  # noqa: SLF001


class Connection:
    """Creates a client for each process that uses it, and closes it when nothing refers to it."""

    def __init__(self, connect: Callable[[], Client]) -> None:
        self._connect = connect
        self._clients: dict[int, Client] = {}
        self._is_closed = False

    @contextmanager
    def use(self) -> Iterator[Client]:
        """Provide the client of this process, as in :func:`blocking`."""
        with blocking():
            if self._is_closed:
                raise ValueError("the client was closed")
            pid = os.getpid()
            if pid not in self._clients:
                # Without a lock, which a fork could leave locked. Of two threads, the first to finish wins.
                new = self._connect()
                if self._clients.setdefault(pid, new) is not new or self._is_closed:
                    new.close()
            yield self._clients[pid]

    def close(self, timeout: float = 5) -> None:
        """Close the client of this process. What cannot be released in time ends with its TTL."""
        self._is_closed = True
        if (client := self._clients.get(os.getpid())) is not None:
            with blocking(), suppress(EtcdError):
                client.close(timeout=timeout)

    def __del__(self) -> None:
        # Few programs for python-etcd3 close their clients, so there must be no ResourceWarning. At the end of the
        # interpreter, the modules that this needs may be gone; the client was closed before that.
        with suppress(Exception):
            self.close(timeout=0)


class Connected:
    """The base of the parts of a client."""

    _connection: Connection
