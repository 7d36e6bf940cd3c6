"""Blocking access to the cluster itself, and raw calls."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ._internal.client.base import ClientBase
from ._internal.cluster import ClusterBase, raw_call
from ._internal.waiting.call import run_sync
from ._time import DEFAULT, Timeout

if TYPE_CHECKING:
    from ._cluster import Member, MemberStatus


class Cluster(ClusterBase):
    """Reads the members of the cluster, their status and the current revision, and compacts the history.

    Any thread may use it. ``timeout`` is in seconds and includes retries; by default it is the client's
    ``request_timeout``. Some versions of etcd allow these calls only to root; other users get PermissionDeniedError.

    >>> [(status.is_leader, status.alarms) for status in client.cluster.status()]
    [(True, [])]
    >>> client.cluster.compact(client.cluster.revision())
    """

    def members(self, *, timeout: Timeout = DEFAULT) -> list[Member]:
        """Return the members, sorted by name. Needs a quorum."""
        return run_sync(self._members(timeout))

    def status(self, *, timeout: Timeout = DEFAULT) -> list[MemberStatus]:
        """Return the status of each member, sorted by name. Works without a quorum.

        The members are asked at the client's endpoints and at the URLs that they advertise, with the client's TLS
        settings and token. A member that does not answer has an ``error``; the call waits for it until the timeout.
        """
        return run_sync(self._status(timeout))

    def revision(self, *, timeout: Timeout = DEFAULT) -> int:
        """Return the current revision of the store. It includes every write that was finished before."""
        return run_sync(self._revision(timeout))

    def compact(self, revision: int, *, timeout: Timeout = DEFAULT) -> None:
        """Remove the history before ``revision``, for all keys of all users. No effect if it was removed already.

        Raises:
            InvalidArgumentError: ``revision`` is not above 0, or the store has not reached it.

        """
        run_sync(self._compact(revision, timeout))


class WithCluster(ClientBase):
    """The part of a client that gives access to the cluster and to the rest of etcd's API."""

    @property
    def cluster(self) -> Cluster:
        """Access to the members, the revision and compaction."""
        return Cluster._of(self)  # noqa: SLF001

    def raw_call(
        self, method: str, request: bytes | bytearray | memoryview = b"", *, timeout: Timeout = DEFAULT
    ) -> bytes:
        """Send a unary call of etcd's API with the client's connections, TLS and token, and return the response.

        >>> b"3." in client.raw_call("/etcdserverpb.Maintenance/Status")
        True

        The call goes to any healthy member. It is treated as a write: once it may have been applied, the client does
        not send it again.

        Args:
            method: the gRPC name, such as ``/etcdserverpb.Maintenance/Alarm``.
            request: the protobuf message as bytes, as ``SerializeToString()`` returns it. The response is encoded too.
            timeout: seconds; by default the client's ``request_timeout``.

        Raises:
            InvalidArgumentError: ``method`` is not a unary method of etcd, or etcd cannot decode ``request``.
            EtcdError: the error of the server.

        For a call that affects only one member, such as ``Defragment``, use a client with one endpoint. Streams
        (``Watch``, ``LeaseKeepAlive``, ``Snapshot``, ``Observe``) and methods that etcd 3.7 does not have are refused.

        """
        return run_sync(raw_call(self, method, request, timeout))
