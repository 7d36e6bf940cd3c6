"""The exceptions. The error of gocore_etcd, with its longer message, is their ``__cause__``."""

from __future__ import annotations

import enum
import sys
from typing import Any


class Etcd3Exception(Exception):  # noqa: N818
    """The base of all exceptions here but :class:`RpcError`."""


class WatchTimedOut(Etcd3Exception):
    """A watch has not started, or has had no event, within the timeout."""


class InternalServerError(Etcd3Exception):
    """An internal error of etcd or of the client."""


class ConnectionFailedError(Etcd3Exception):
    """No endpoint could be reached within the timeout. If TLS has failed, the message says why."""

    def __str__(self) -> str:
        reason = str(self.args[0]) if self.args else ""
        return "etcd connection failed" + (f": {reason}" if "TLS" in reason or "expect https" in reason else "")


class ConnectionTimeoutError(Etcd3Exception):
    """etcd has not answered within the timeout."""

    def __str__(self) -> str:
        return "etcd connection timeout"


class PreconditionFailedError(Etcd3Exception):
    """The state of the cluster does not allow the call."""


class RevisionCompactedError(Etcd3Exception):
    """The changes that a watch needs are gone. A watch can start again at ``compacted_revision``."""

    def __init__(self, compacted_revision: int) -> None:
        super().__init__(compacted_revision)
        self.compacted_revision = compacted_revision


class NoServerAvailableError(Etcd3Exception):
    """Never raised: a client keeps trying all endpoints, and raises :class:`ConnectionFailedError`."""


class UnsupportedError(Etcd3Exception, NotImplementedError):
    """A part of python-etcd3 that has no counterpart in gocore_etcd was used."""

    def __str__(self) -> str:
        return f"not supported by gocore_etcd.etcd3: {super().__str__()}"


class StatusCode(enum.Enum):
    """The codes of an :class:`RpcError` in a program without grpcio."""

    UNKNOWN = 2
    INVALID_ARGUMENT = 3
    DEADLINE_EXCEEDED = 4
    NOT_FOUND = 5
    PERMISSION_DENIED = 7
    RESOURCE_EXHAUSTED = 8
    OUT_OF_RANGE = 11
    UNIMPLEMENTED = 12
    UNAVAILABLE = 14
    UNAUTHENTICATED = 16


class RpcError(Exception):
    """Any other refusal. If the program has imported ``grpc``, it is a ``grpc.RpcError`` too, as in python-etcd3."""

    def __new__(cls, *args: object) -> Any:
        """Create the error with ``grpc.RpcError`` as a further base, if there is one."""
        base = getattr(sys.modules.get("grpc"), "RpcError", None)
        kind: type[Exception] = cls if base is None else type(cls.__name__, (cls, base), {"__module__": __name__})
        return Exception.__new__(kind, *args)

    def __init__(self, code: StatusCode, details: str) -> None:
        super().__init__(details)
        self._code = code

    def __reduce__(self) -> tuple[Any, ...]:
        # Not the class that `__new__` has made, which has no name in this module.
        return globals().get(type(self).__name__, RpcError), (self._code, *self.args)

    def code(self) -> Any:
        """Return the status: a ``grpc.StatusCode`` if the program has imported ``grpc``, else a :class:`StatusCode`."""
        return getattr(sys.modules.get("grpc"), "StatusCode", StatusCode)[self._code.name]

    def details(self) -> str:
        """Return etcd's message, or that of the client if it has refused the request itself."""
        message = str(self.args[0])
        return message[max(message.rfind("etcdserver: "), 0) :]


class _FailedRpcError(RpcError, ConnectionFailedError):
    """A failed connection where python-etcd3 passes on the error of gRPC."""


class _TimedOutRpcError(RpcError, ConnectionTimeoutError):
    """A timeout where python-etcd3 passes on the error of gRPC."""
