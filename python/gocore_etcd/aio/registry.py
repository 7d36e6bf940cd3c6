"""Service registration for asyncio."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from gocore_etcd._internal.client.base import ClientBase
from gocore_etcd._internal.handlers.handlers_async import EVENT_LOOP_RUNNER
from gocore_etcd._internal.held.releasable_async import AsyncReleasable
from gocore_etcd._internal.kv.publication import retain_in_client
from gocore_etcd._internal.registry import calls
from gocore_etcd._internal.registry.health_check_async import HealthCheck
from gocore_etcd._internal.waiting.call_async import run_async
from gocore_etcd._internal.waiting.pending import Pending
from gocore_etcd._time import DEFAULT, Seconds, Timeout

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from gocore_etcd._registry import Descriptor


class Registration(calls.RegistrationBase, AsyncReleasable):
    """A registered instance, as :class:`gocore_etcd.Registration`, with coroutines and ``async with``.

    It stays registered until it is deregistered or its client is closed. It outlives the task and the loop that
    registered it.
    """

    async def update(
        self, *, address: str | None = None, metadata: Mapping[str, str] | None = None, timeout: Timeout = DEFAULT
    ) -> None:
        """Change the address or metadata of the instance, as :meth:`gocore_etcd.Registration.update`.

        If cancelled, the change is kept and written in the background.
        """
        await run_async(self._update(address, metadata, timeout))

    async def pause(self, *, timeout: Timeout = DEFAULT) -> None:
        """Remove the instance from discovery, as :meth:`gocore_etcd.Registration.pause`.

        If cancelled, this continues in the background.
        """
        await run_async(self._set_paused(timeout, is_paused=True))

    async def resume(self, *, timeout: Timeout = DEFAULT) -> None:
        """Put the instance back, as :meth:`gocore_etcd.Registration.resume`. A cancellation does not stop it."""
        await run_async(self._set_paused(timeout, is_paused=False))

    async def deregister(self, *, timeout: Timeout = DEFAULT) -> None:
        """Deregister it, as :meth:`gocore_etcd.Registration.deregister`. A cancellation does not stop it."""
        await run_async(self._release(timeout))


class WithRegistry(ClientBase):
    """The method of a client that registers instances of services."""

    def register(
        self,
        descriptor: Descriptor,
        ttl: Seconds = 15,
        *,
        exclusive: bool = False,
        background: bool = False,
        check: Callable[[], object] | None = None,
        check_interval: Seconds = 5,
        check_timeout: Seconds | None = None,
        check_failures: int = 1,
        timeout: Timeout = DEFAULT,
    ) -> Pending[Registration]:
        """Register an instance of a service, as :meth:`gocore_etcd.Client.register`. Await it, or use ``async with``.

        >>> async def main():
        ...     async with aio.Client(endpoint) as client:
        ...         async with client.register(Descriptor("billing", "billing-1", "10.0.0.5:8080")) as registration:
        ...             return registration.state
        >>> asyncio.run(main())
        <RegistrationState.REGISTERED: 'registered'>

        If the task is cancelled while it waits, the instance is deregistered in the background. ``check`` runs in the
        running loop and may be ``async def``; then it is cancelled at ``check_timeout``. It also fails while the loop
        is blocked, and after the loop has ended.
        """
        start_check = partial(
            HealthCheck(check, check_interval, check_timeout, check_failures).start, self, EVENT_LOOP_RUNNER
        )

        async def register() -> Registration:
            call = calls.register(self, Registration, descriptor, ttl, exclusive, background, start_check, timeout)
            return retain_in_client(await run_async(call))

        return Pending("register(...)", register())
