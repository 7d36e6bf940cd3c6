"""Access to leases by their id for asyncio."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gocore_etcd._internal.lease.by_id import LeasesBase
from gocore_etcd._internal.waiting.call_async import run_async
from gocore_etcd._time import DEFAULT, Seconds, Timeout

if TYPE_CHECKING:
    from gocore_etcd._leases import LeaseInfo

    from .lease import Lease


class Leases(LeasesBase):
    """Grants, renews, reads and revokes leases by their id, as :class:`gocore_etcd.Leases`, with coroutines.

    If a call is cancelled, it may or may not have an effect. A lease that may have been granted is revoked,
    unless you chose its id.
    """

    async def grant(self, ttl: Seconds, *, id: int = 0, timeout: Timeout = DEFAULT) -> int:  # noqa: A002
        """Grant a lease and return its id, as :meth:`gocore_etcd.Leases.grant`."""
        return await run_async(self._grant(ttl, id, timeout))

    async def renew(self, lease: Lease | int, *, timeout: Timeout = DEFAULT) -> float:
        """Renew a lease and return its TTL in seconds, as :meth:`gocore_etcd.Leases.renew`."""
        return await run_async(self._renew(lease, timeout))

    async def time_to_live(
        self, lease: Lease | int, *, keys: bool = False, timeout: Timeout = DEFAULT
    ) -> LeaseInfo | None:
        """Return how long a lease still lives, as :meth:`gocore_etcd.Leases.time_to_live`."""
        return await run_async(self._time_to_live(lease, keys, timeout))

    async def list(self, *, timeout: Timeout = DEFAULT) -> list[int]:
        """Return the ids of all leases, as :meth:`gocore_etcd.Leases.list`."""
        return await run_async(self._list(timeout))

    async def revoke(self, lease: Lease | int, *, timeout: Timeout = DEFAULT) -> None:
        """Revoke a lease, which deletes its keys, as :meth:`gocore_etcd.Leases.revoke`."""
        await run_async(self._revoke(lease, timeout))
