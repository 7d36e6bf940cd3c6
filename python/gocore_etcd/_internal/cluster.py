"""Calls for the cluster, and raw calls: any unary gRPC method of etcd, with serialized messages."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gocore_etcd import _native
from gocore_etcd._cluster import Member, MemberStatus
from gocore_etcd._internal.arguments import check_str
from gocore_etcd._internal.client.client_part import ClientPart
from gocore_etcd._internal.waiting.call import Call, unchanged_result
from gocore_etcd._time import Timeout, request_timeout_ns
from gocore_etcd._txn import check_revision

if TYPE_CHECKING:
    from gocore_etcd._internal.client.base import ClientBase
    from gocore_etcd._native import _MemberFields, _StatusFields


class ClusterBase(ClientPart):
    """What blocking and asyncio access to the cluster share."""

    def __init__(self, client: ClientBase) -> None:
        super().__init__(client)
        self._native = client._native_client("cluster")  # noqa: SLF001

    def _members(self, timeout: Timeout) -> Call[list[Member]]:
        op, native = "cluster.members", self._native
        nanos = request_timeout_ns(op, timeout)
        return Call(op, lambda: _native.cluster_members(native, nanos), _read_members)

    def _status(self, timeout: Timeout) -> Call[list[MemberStatus]]:
        op, native = "cluster.status", self._native
        nanos = request_timeout_ns(op, timeout)
        return Call(op, lambda: _native.cluster_status(native, nanos), _read_status)

    def _revision(self, timeout: Timeout) -> Call[int]:
        op, native = "cluster.revision", self._native
        nanos = request_timeout_ns(op, timeout)
        return Call(op, lambda: _native.cluster_revision(native, nanos), unchanged_result)

    def _compact(self, revision: int, timeout: Timeout) -> Call[None]:
        op, native = "cluster.compact", self._native
        nanos, number = request_timeout_ns(op, timeout), check_revision(op, "revision", revision)
        return Call(op, lambda: _native.cluster_compact(native, nanos, number), unchanged_result)


def raw_call(client: ClientBase, method: str, request: bytes | bytearray | memoryview, timeout: Timeout) -> Call[bytes]:
    """Send a unary call of etcd's API."""
    op = "client.raw_call"
    if not isinstance(request, bytes | bytearray | memoryview):
        raise TypeError(f"request must be bytes, not {type(request).__name__}")
    native, nanos = client._native_client(op), request_timeout_ns(op, timeout)  # noqa: SLF001
    name, message = check_str(op, "method", method), bytes(request)
    return Call(op, lambda: _native.client_raw_call(native, nanos, name, message), unchanged_result)


def add_members(client: ClientBase) -> Call[None]:
    """Make a client use the members that its cluster names, besides its own endpoints."""
    op = "cluster.members"
    native = client._native_client(op)  # noqa: SLF001
    return Call(op, lambda: _native.cluster_add_members(native), unchanged_result)


def _read_members(answer: list[_MemberFields]) -> list[Member]:
    return [Member(*fields) for fields in answer]


def _read_status(answer: list[tuple[_MemberFields, _StatusFields]]) -> list[MemberStatus]:
    return [MemberStatus(Member(*member), **fields) for member, fields in answer]
