"""The clients of gocore_etcd behind a client of this package, and the translation of their errors."""

from __future__ import annotations

import logging
import os
import sys
import time
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any

from gocore_etcd import Client, DeadlineExceededError, ErrorKind, EtcdError, UnavailableError
from gocore_etcd._internal.cluster import add_members
from gocore_etcd._internal.waiting.call import run_sync

from . import exceptions
from .exceptions import RpcError, StatusCode

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from gocore_etcd import ClientStatus

OUTAGE_WARNING_DELAY = 3
"""How long watches may be without a member before a warning is logged, in seconds."""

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

_log = logging.getLogger(__package__)


def exception_for(error: EtcdError) -> Exception:
    """Return the exception of python-etcd3 for an error."""
    if error.kind in _EXCEPTIONS:
        return _EXCEPTIONS[error.kind](str(error))
    return RpcError(_CODES.get(error.kind, StatusCode.UNKNOWN), str(error))


@contextmanager
def blocking() -> Iterator[None]:
    """Allow blocking calls of gocore_etcd on this thread, and translate their errors.

    gocore_etcd refuses to block an event loop, but programs for python-etcd3 do that. The loop cannot run during the
    call, so it is marked as not running meanwhile. Unlike a helper thread, this costs no time and keeps Ctrl-C working.
    """
    # Only a program that has imported asyncio can run an event loop. Importing it here would cost time.
    events: Any = sys.modules.get("asyncio.events")
    loop = getattr(events, "_get_running_loop", lambda: None)()
    try:
        if loop is not None:
            events._set_running_loop(None)  # noqa: SLF001 - both are in `asyncio.__all__`
        yield
    except EtcdError as error:
        raise exception_for(error) from error
    finally:
        if loop is not None:
            events._set_running_loop(loop)  # noqa: SLF001


@contextmanager
def also_as_rpc_errors() -> Iterator[None]:
    """Make the errors of an outage RpcErrors too, for the calls whose errors python-etcd3 does not translate."""
    try:
        yield
    except exceptions.ConnectionFailedError as error:
        raise exceptions._FailedRpcError(StatusCode.UNAVAILABLE, *error.args) from error.__cause__  # noqa: SLF001
    except exceptions.ConnectionTimeoutError as error:
        raise exceptions._TimedOutRpcError(StatusCode.DEADLINE_EXCEEDED, *error.args) from error.__cause__  # noqa: SLF001


def _status(client: Client) -> ClientStatus:
    """Return the status without the list of watches, for which each request would pay."""
    return client._native_client("client.status").connection_status()  # noqa: SLF001


@contextmanager
def _classified_by_endpoints(client: Client) -> Iterator[Client]:
    """Report an outage as gRPC does: a timeout if an endpoint is silent, and a failure if all refuse the connection.

    gocore_etcd tries again until the deadline, so its own error depends on what it was doing at that moment.
    """
    try:
        yield client
    except (DeadlineExceededError, UnavailableError) as error:
        failures = [each["failure"] or "" for each in _status(client)["endpoints"]]
        # A member without a quorum is connected.
        if not all(failures) or any("quorum" in failure or "etcdserver" in failure for failure in failures):
            raise
        if any("no answer" in failure for failure in failures):
            raise exceptions.ConnectionTimeoutError(str(error)) from error
        raise exceptions.ConnectionFailedError("; ".join(failures)) from error


def _must_follow(given: Client, watching: Client) -> bool:
    """Return whether the given host is down. An idle client has not noticed that; watches have.

    The other members need not work yet: they may be electing a leader, and the watching client tries the host too.
    """
    own, other = _status(given), _status(watching)
    failed = {(each["address"], each["ip"]) for each in other["endpoints"] if each["state"] != "healthy"}
    return not own["connected"] or all((each["address"], each["ip"]) in failed for each in own["endpoints"])


class Connection:
    """Creates the clients of each process that uses it, and closes them when nothing refers to it.

    With a single host, the first watch creates a second client, which also uses the members that the cluster names.
    """

    def __init__(self, connect: Callable[[], Client], *, has_one_host: bool) -> None:
        self._connect = connect
        self._has_one_host = has_one_host
        self._clients: dict[tuple[int, bool], Client] = {}
        """By the process, and by whether they use the other members."""
        self._reported_outage: int | None = None
        self._is_closed = False

    @contextmanager
    def use(self, *, only_given_hosts: bool = False) -> Iterator[Client]:
        """Provide a client for a request, as in :func:`blocking`.

        While the given host is down, requests follow the watches, because callbacks need them to work.
        """
        with blocking():
            client, other = self._client(uses_members=False), self._clients.get((os.getpid(), True))
            if other and not only_given_hosts and _must_follow(client, other):
                client = other
            with _classified_by_endpoints(client):
                yield client

    @contextmanager
    def use_for_watch(self) -> Iterator[Client]:
        """Provide the client for watches, as in :func:`blocking`."""
        with blocking(), _classified_by_endpoints(self._client(uses_members=self._has_one_host)) as client:
            yield client

    def warn_of_outage(self) -> None:
        """Log once for each outage that the watches have no member."""
        with suppress(EtcdError):
            status = _status(self._clients[os.getpid(), self._has_one_host])
            is_new = not status["connected"] and status["since"] != self._reported_outage
            if is_new and time.time() - status["since"] >= OUTAGE_WARNING_DELAY:
                self._reported_outage = status["since"]
                failures = "; ".join(each["failure"] or each["address"] for each in status["endpoints"])
                _log.warning("no member of etcd can be reached; the watches continue when one is back: %s", failures)

    def _client(self, *, uses_members: bool) -> Client:
        if self._is_closed:
            raise ValueError("the client was closed")
        key = os.getpid(), uses_members
        if key not in self._clients:
            # Without a lock, which a fork could leave locked. Of two threads, the first to finish wins.
            new = self._connect()
            try:
                if uses_members:
                    with _classified_by_endpoints(new):
                        run_sync(add_members(new))
                self._clients.setdefault(key, new)
            finally:
                if self._clients.get(key) is not new or self._is_closed:
                    new.close()
        return self._clients[key]

    def close(self, timeout: float = 5) -> None:
        """Close the clients of this process. What cannot be released in time ends with its TTL."""
        self._is_closed = True
        for uses_members in (False, True):
            if (client := self._clients.get((os.getpid(), uses_members))) is not None:
                with blocking(), suppress(EtcdError):
                    client.close(timeout=timeout)

    def __del__(self) -> None:
        # Few programs for python-etcd3 close their clients, so there must be no ResourceWarning. At the end of the
        # interpreter, the modules that this needs may be gone; the client was closed before that.
        with suppress(Exception):
            self.close(timeout=0.001)  # a finalizer must not wait for etcd


class Connected:
    """The base of the parts of a client."""

    _connection: Connection
