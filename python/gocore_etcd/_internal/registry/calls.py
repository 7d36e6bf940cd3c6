"""Calls for registrations."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeVar

from gocore_etcd import _native
from gocore_etcd._internal.arguments import check_str, check_str_map
from gocore_etcd._internal.kv.publication import PublishedBase
from gocore_etcd._internal.waiting.call import Call, unchanged_result
from gocore_etcd._registry import Descriptor
from gocore_etcd._time import Seconds, Timeout, nanoseconds, request_timeout_ns

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from gocore_etcd._internal.client.base import ClientBase
    from gocore_etcd._native import Registration as NativeRegistration

R = TypeVar("R", bound="RegistrationBase")


class RegistrationBase(PublishedBase):
    """What blocking and asyncio registrations share."""

    _op = "registration"
    _release_op = "registration.deregister"
    # For errors in the states CONFLICT and DEREGISTERED.
    _end_messages = ("another process has registered the same id", "it was deregistered")
    _native: NativeRegistration

    @property
    def key(self) -> str:
        """The full key in etcd, ``{prefix}/services/{name}/{id}``."""
        return self._native.key

    @property
    def info(self) -> Descriptor:
        """The newest descriptor, even if it is not in etcd yet."""
        return self._native.info

    def _update(self, address: str | None, metadata: Mapping[str, str] | None, timeout: Timeout) -> Call[None]:
        op, native, nanos = "registration.update", self._native, request_timeout_ns("registration.update", timeout)
        new_address = None if address is None else check_str(op, "address", address)
        new_metadata = None if metadata is None else check_str_map(op, "metadata", metadata)
        return Call(op, lambda: _native.registration_update(native, nanos, new_address, new_metadata), unchanged_result)


def register(  # noqa: PLR0917
    client: ClientBase,
    wrap_native: Callable[[ClientBase, _native.Registration], R],
    descriptor: Descriptor,
    ttl: Seconds,
    exclusive: bool,
    background: bool,
    check: Callable[[], _native.HealthCheck | None],
    timeout: Timeout,
) -> Call[R]:
    """Register an instance of a service. ``check`` starts its health check, if it has one."""
    op = "registry.register"
    if not isinstance(descriptor, Descriptor):
        raise TypeError(f"descriptor must be a Descriptor, not {type(descriptor).__name__}")
    for argument in ("name", "id", "address"):
        check_str(op, argument, getattr(descriptor, argument))
    check_str_map(op, "metadata", descriptor.metadata)
    native, nanos, ttl_nanos = client._native_client(op), request_timeout_ns(op, timeout), nanoseconds(op, "ttl", ttl)  # noqa: SLF001

    def start() -> _native.Operation[_native.Registration]:
        return _native.registry_register(
            native, nanos, descriptor, ttl_nanos, exclusive=exclusive, background=background, check=check()
        )

    return Call(op, start, lambda registration: wrap_native(client, registration))
