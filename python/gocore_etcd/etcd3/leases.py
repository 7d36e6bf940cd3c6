"""Leases, which the program renews."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gocore_etcd import NotFoundError

from ._connection import Connected
from .etcdrpc import LeaseKeepAliveResponse, LeaseTimeToLiveResponse

if TYPE_CHECKING:
    from collections.abc import Iterator


class Lease:
    """A lease with its ``id``, and the ``ttl`` that etcd has granted. Each property makes a request."""

    def __init__(self, lease_id: int, ttl: int, etcd_client: Leases | None = None) -> None:
        self.id, self.ttl = lease_id, ttl
        if etcd_client is not None:
            self.etcd_client = etcd_client

    def refresh(self) -> list[LeaseKeepAliveResponse]:
        """Start the TTL again. The one response has the ``TTL`` 0 if the lease has ended."""
        return list(self.etcd_client.refresh_lease(self.id))

    def revoke(self) -> None:
        """End the lease, which deletes its keys."""
        self.etcd_client.revoke_lease(self.id)

    @property
    def remaining_ttl(self) -> int:
        """The seconds until it ends; -1 if it has ended."""
        return self.etcd_client.get_lease_info(self.id).TTL

    @property
    def granted_ttl(self) -> int:
        """Its TTL in seconds; 0 if it has ended."""
        return self.etcd_client.get_lease_info(self.id).grantedTTL

    @property
    def keys(self) -> list[bytes]:
        """The keys under it."""
        return self.etcd_client.get_lease_info(self.id).keys


class Leases(Connected):
    """The part of a client that grants, renews and revokes leases."""

    def lease(self, ttl: int, lease_id: int | None = None) -> Lease:
        """Grant a lease of ``ttl`` seconds, with this id if one is given. A second request reads the granted TTL."""
        ttl = max(ttl, 1)
        with self._connection.use() as client:
            granted = client.leases.grant(ttl, id=lease_id or 0)
            info = client.leases.time_to_live(granted)
        return Lease(granted, int(info.granted_ttl) if info else ttl, self)

    def refresh_lease(self, lease_id: int) -> Iterator[LeaseKeepAliveResponse]:
        """Renew a lease when the result is iterated, and yield one response."""
        with self._connection.use() as client:
            try:
                ttl = int(client.leases.renew(lease_id))
            except NotFoundError:
                ttl = 0
        yield LeaseKeepAliveResponse(ID=lease_id, TTL=ttl)

    def revoke_lease(self, lease_id: int) -> None:
        """End a lease, which deletes its keys. No effect if it has ended."""
        with self._connection.use() as client:
            client.leases.revoke(lease_id)

    def get_lease_info(self, lease_id: int) -> LeaseTimeToLiveResponse:
        """Return the remaining and the granted TTL of a lease, and its keys."""
        with self._connection.use() as client:
            info = client.leases.time_to_live(lease_id, keys=True)
        if info is None:
            return LeaseTimeToLiveResponse(ID=lease_id, TTL=-1)
        return LeaseTimeToLiveResponse(ID=lease_id, TTL=int(info.ttl), grantedTTL=int(info.granted_ttl), keys=info.keys)
