"""Leases for asyncio."""

from __future__ import annotations

from gocore_etcd._internal.client.base import ClientBase
from gocore_etcd._internal.held.lock_like_async import AsyncLosable
from gocore_etcd._internal.lease import calls
from gocore_etcd._internal.waiting.call_async import run_async
from gocore_etcd._internal.waiting.pending import Pending
from gocore_etcd._time import DEFAULT, Seconds, Timeout

from .leases import Leases


class Lease(calls.LeaseBase, AsyncLosable):
    """A lease that is kept alive, as :class:`gocore_etcd.Lease`, with coroutines and ``async with``.

    It outlives the task and the loop that granted it.
    """

    async def release(self, *, timeout: Timeout = DEFAULT) -> None:
        """Revoke the lease, as :meth:`gocore_etcd.Lease.release`. If cancelled, this continues in the background."""
        await run_async(self._release(timeout))


class WithLeases(ClientBase):
    """The part of a client that gives access to leases."""

    @property
    def leases(self) -> Leases:
        """Access to leases by their id, which are not renewed automatically. :meth:`lease` grants one that is."""
        return Leases._of(self)  # noqa: SLF001

    def lease(self, ttl: Seconds, *, timeout: Timeout = DEFAULT) -> Pending[Lease]:
        """Grant a lease and keep it alive, as :meth:`gocore_etcd.Client.lease`. Await it, or use ``async with``.

        If the task is cancelled while it waits, a lease that may have been granted is revoked in the background.
        """

        async def grant() -> Lease:
            return await run_async(calls.grant(self, Lease, ttl, timeout))

        return Pending("lease(...)", grant())
