"""Calls for registrations."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, TypeVar

from gocore_etcd import _lazy, _native
from gocore_etcd._bytes import text, texts
from gocore_etcd._call import Call, nothing
from gocore_etcd._calls.releasable import ReleasableBase
from gocore_etcd._errors import ClosedError, ConflictError, WrongContextError
from gocore_etcd._events import Events
from gocore_etcd._handlers import Subscription
from gocore_etcd._time import Seconds, Timeout, nanoseconds, request_limit

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from gocore_etcd._calls.client import ClientBase
    from gocore_etcd._native import Registration as NativeRegistration
    from gocore_etcd._registry import Descriptor, RegistrationState

R = TypeVar("R", bound="RegistrationBase")


class RegistrationBase(ReleasableBase):
    """What blocking and asyncio registrations share."""

    _release_op = "registration.deregister"
    _native: NativeRegistration

    @property
    def key(self) -> str:
        """The full key in etcd, ``{prefix}/services/{name}/{id}``."""
        return self._native.key

    @property
    def info(self) -> Descriptor:
        """The newest descriptor, even if it is not in etcd yet."""
        return self._native.info

    @property
    def lease_id(self) -> int:
        """The id of the instance's current lease; 0 before the first write. It changes when it is registered again."""
        return self._native.lease_id

    @property
    def state(self) -> RegistrationState:
        """The current state. Compares clocks, sends nothing and never waits."""
        return _lazy.registry.RegistrationState(self._native.state)

    def on_state(self, handler: Callable[[RegistrationState], object]) -> Subscription:
        """Call ``handler(state)`` with the current state and then with each new one. DEREGISTERED is the last.

        The blocking API calls it on a daemon thread, where it may block. asyncio calls it in the running loop, where it
        may be ``async def``. Exceptions are logged. A slow handler may miss states, but never the newest.
        """
        op, native = "registration.on_state", self._native
        states = Events(
            self._client, op, lambda: _native.registration_changes(native), _lazy.registry.RegistrationState
        )
        return Subscription(states, handler, self._runner()).begin()

    def _shown(self) -> str:
        try:
            return f"{self.key!r} {self.state.value}"
        except WrongContextError:
            return f"{self.key!r} of the process before the fork"

    def _check_entry(self) -> None:
        op, state = "registration.enter", self.state
        if state is _lazy.registry.RegistrationState.CONFLICT:
            message = f"{op}: conflict: another process has registered the same id key={self.key}"
            raise ConflictError(message, op=op, key=self.key)
        if state is _lazy.registry.RegistrationState.DEREGISTERED:
            raise ClosedError(f"{op}: closed: it was deregistered key={self.key}", op=op, key=self.key)

    def _update(self, address: str | None, metadata: Mapping[str, str] | None, timeout: Timeout) -> Call[None]:
        op, native, nanos = "registration.update", self._native, request_limit("registration.update", timeout)
        place = None if address is None else text(op, "address", address)
        facts = None if metadata is None else texts(op, "metadata", metadata)
        return Call(op, lambda: _native.registration_update(native, nanos, place, facts), nothing)

    def _pause(self, timeout: Timeout, *, is_paused: bool) -> Call[None]:
        op = "registration.pause" if is_paused else "registration.resume"
        native, nanos = self._native, request_limit(op, timeout)
        return Call(op, lambda: _native.registration_pause(native, nanos, is_paused), nothing)

    def _release(self, timeout: Timeout) -> Call[None]:
        call = super()._release(timeout)

        def start() -> _native.Operation:
            operation = call.start()
            self._client._kept.pop(self._native, None)  # noqa: SLF001
            return operation

        return Call(call.op, start, call.finish, cancels=call.cancels)


def register(  # noqa: PLR0917
    client: ClientBase,
    make: Callable[[ClientBase, _native.Registration], R],
    descriptor: Descriptor,
    ttl: Seconds,
    exclusive: bool,
    background: bool,
    check: Callable[[], _native.HealthCheck | None],
    timeout: Timeout,
) -> Call[R]:
    """Register an instance of a service. ``check`` starts its health check, if it has one."""
    op = "registry.register"
    if not isinstance(descriptor, _lazy.registry.Descriptor):
        raise TypeError(f"descriptor must be a Descriptor, not {type(descriptor).__name__}")
    for argument in ("name", "id", "address"):
        text(op, argument, getattr(descriptor, argument))
    texts(op, "metadata", descriptor.metadata)
    native, nanos, ttl_nanos = client._connected(op), request_limit(op, timeout), nanoseconds(op, "ttl", ttl)  # noqa: SLF001

    def start() -> _native.Operation:
        return _native.registry_register(native, nanos, descriptor, ttl_nanos, (exclusive, background), check())

    return Call(op, start, partial(make, client))


def keep(registration: R) -> R:
    """Make the client keep the registration alive, even if nobody else refers to it any more."""
    kept, native = registration._client._kept, registration._native  # noqa: SLF001
    # Signal handlers run only after function calls, and none follows. So either the caller gets the registration, or it
    # is deregistered.
    kept[native] = None
    return registration
