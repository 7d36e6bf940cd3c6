"""Access to the cluster itself, and raw calls, for asyncio."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gocore_etcd._internal.client.base import ClientBase
from gocore_etcd._internal.cluster import ClusterBase, raw_call
from gocore_etcd._internal.waiting.call_async import run_async
from gocore_etcd._time import DEFAULT, Timeout

if TYPE_CHECKING:
    from gocore_etcd._cluster import Member, MemberStatus


class Cluster(ClusterBase):
    """The members, the revision and compaction, as :class:`gocore_etcd.Cluster`, with coroutines."""

    async def members(self, *, timeout: Timeout = DEFAULT) -> list[Member]:
        """Return the members, as :meth:`gocore_etcd.Cluster.members`."""
        return await run_async(self._members(timeout))

    async def status(self, *, timeout: Timeout = DEFAULT) -> list[MemberStatus]:
        """Return the status of each member, as :meth:`gocore_etcd.Cluster.status`."""
        return await run_async(self._status(timeout))

    async def revision(self, *, timeout: Timeout = DEFAULT) -> int:
        """Return the current revision, as :meth:`gocore_etcd.Cluster.revision`."""
        return await run_async(self._revision(timeout))

    async def compact(self, revision: int, *, timeout: Timeout = DEFAULT) -> None:
        """Remove the history, as :meth:`gocore_etcd.Cluster.compact`. If cancelled, it may or may not be removed."""
        await run_async(self._compact(revision, timeout))


class WithCluster(ClientBase):
    """The part of a client that gives access to the cluster and to the rest of etcd's API."""

    @property
    def cluster(self) -> Cluster:
        """Access to the members, the revision and compaction."""
        return Cluster._of(self)  # noqa: SLF001

    async def raw_call(
        self, method: str, request: bytes | bytearray | memoryview = b"", *, timeout: Timeout = DEFAULT
    ) -> bytes:
        """Send a unary call, as :meth:`gocore_etcd.Client.raw_call`. If cancelled, it may or may not be applied."""
        return await run_async(raw_call(self, method, request, timeout))
