"""Checks the arguments of a client, and converts them for the native module."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, TypeVar

from gocore_etcd._config import Pem, TlsConfig
from gocore_etcd._errors import invalid
from gocore_etcd._time import MAX_NANOSECONDS, NANOS_PER_SECOND, Default, Seconds, Timeout, nanoseconds

if not TYPE_CHECKING:
    from gocore_etcd._internal.frozen import dataclass, field
else:
    from dataclasses import dataclass, field

if TYPE_CHECKING:
    from types import UnionType

_OP = "client.connect"

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class _Tls:
    ca: bytes | str | None = field(repr=False)
    cert: bytes | str | None = field(repr=False)
    key: bytes | str | None = field(repr=False)
    server_name: str | None


@dataclass(frozen=True, slots=True)
class Settings:
    """The arguments of a client for the native module. Times are in nanoseconds; 0 means the default."""

    endpoints: list[str] = field(repr=False)
    prefix: str
    username: str | None
    password: str | None = field(repr=False)
    dial_timeout: int
    request_timeout: int
    tls: _Tls | None
    auto_sync_interval: int
    lazy: bool
    cache_dir: str | None
    password_file: str | None = field(repr=False)
    metric_labels: dict[str, str]

    def __post_init__(self) -> None:
        if self.password_file is not None and self.username is None:
            raise invalid(_OP, "password_file", "given without a username")
        if self.password_file is not None and self.password is not None:
            raise invalid(_OP, "password_file", "given together with a password")


def endpoint_list(endpoints: str | Iterable[str]) -> list[str]:
    """Return the endpoints as a list."""
    if isinstance(endpoints, str):
        return [endpoints]
    if isinstance(endpoints, bytes | bytearray | Mapping) or not isinstance(endpoints, Iterable):
        raise _wrong_type("endpoints", "str or several of them", endpoints)
    return [check_type(f"endpoints[{index}]", each, str, "str") for index, each in enumerate(endpoints)]


def check_labels(given: Mapping[str, str] | None) -> dict[str, str]:
    """Return a copy of the constant labels of the metrics."""
    name, expected = "metric_labels", "a mapping of str to str"
    items = (check_type(name, given, Mapping | None, expected) or {}).items()
    return {check_type(name, key, str, expected): check_type(name, value, str, expected) for key, value in items}


def check_type(argument: str, value: T, kind: type | UnionType, expected: str) -> T:
    """Return a setting after checking its type. Errors never contain the value, which may be a secret."""
    if not isinstance(value, kind):
        raise _wrong_type(argument, expected, value)
    if isinstance(value, str) and any("\ud800" <= char <= "\udfff" for char in value):
        raise invalid(_OP, argument, "is not UTF-8: surrogates not allowed")
    return value


def _wrong_type(argument: str, expected: str, value: object) -> TypeError:
    return TypeError(f"{argument} must be {expected}, not {type(value).__name__}")


def optional_path(argument: str, path: str | os.PathLike[str] | None) -> str | None:
    """Return an optional path as a string."""
    expected = "str or os.PathLike[str]"
    check_type(argument, path, str | os.PathLike | None, expected)
    return None if path is None else check_type(argument, os.fspath(path), str, expected)


def timeout_ns(argument: str, timeout: Timeout, *, longest: int) -> int:
    """Return the timeout of a request. A request always has one, so None selects ``longest`` (in seconds)."""
    if isinstance(timeout, Default):
        return 0
    if timeout is None:
        return longest * NANOS_PER_SECOND
    return _positive_ns(argument, timeout)


def optional_ns(argument: str, value: Seconds | None) -> int:
    """Return an optional duration; 0 means None."""
    return 0 if value is None else _positive_ns(argument, value)


def tls_settings(tls: TlsConfig | None) -> _Tls | None:
    """Return the TLS settings with file paths as strings."""
    if tls is None:
        return None
    check_type("tls", tls, TlsConfig, "a TlsConfig")
    name = check_type("tls.server_name", tls.server_name, str | None, "str")
    return _Tls(_pem("tls.ca", tls.ca), _pem("tls.cert", tls.cert), _pem("tls.key", tls.key), name)


def _positive_ns(argument: str, value: Seconds) -> int:
    nanos = nanoseconds(_OP, argument, value)
    if not 0 < nanos <= MAX_NANOSECONDS:
        raise invalid(_OP, argument, "must be above 0")
    return nanos


def _pem(argument: str, pem: Pem | None) -> bytes | str | None:
    if pem is None or isinstance(pem, bytes):
        return pem
    if not isinstance(pem, str | os.PathLike):
        raise _wrong_type(argument, "PEM as bytes or str, or the path of a file", pem)
    return os.fspath(pem)
