"""Calls for leases by their id."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gocore_etcd import _native
from gocore_etcd._errors import invalid
from gocore_etcd._internal.arguments import lease_id
from gocore_etcd._internal.client.client_part import ClientPart
from gocore_etcd._internal.waiting.call import Call, unchanged_result
from gocore_etcd._leases import LeaseInfo
from gocore_etcd._time import Seconds, Timeout, nanoseconds, request_timeout_ns

if TYPE_CHECKING:
    from gocore_etcd._internal.client.base import ClientBase
    from gocore_etcd._internal.lease.calls import LeaseBase


class LeasesBase(ClientPart):
    """What blocking and asyncio access to leases share."""

    def __init__(self, client: ClientBase) -> None:
        super().__init__(client)
        self._native = client._native_client("leases")  # noqa: SLF001

    def _grant(self, ttl: Seconds, chosen_id: int, timeout: Timeout) -> Call[int]:
        op, native = "leases.grant", self._native
        nanos, ttl_nanos = request_timeout_ns(op, timeout), nanoseconds(op, "ttl", ttl)
        if not isinstance(chosen_id, int) or isinstance(chosen_id, bool):
            raise TypeError(f"id must be int, not {type(chosen_id).__name__}")
        if not 0 <= chosen_id < 2**63:
            raise invalid(op, "id", "must not be negative, and must fit into 63 bits")
        return Call(op, lambda: _native.leases_grant(native, nanos, ttl_nanos, chosen_id), unchanged_result)

    def _renew(self, lease: LeaseBase | int, timeout: Timeout) -> Call[float]:
        op, native = "leases.renew", self._native
        nanos, checked_id = request_timeout_ns(op, timeout), _checked_id(op, lease)
        return Call(op, lambda: _native.leases_renew(native, nanos, checked_id), unchanged_result)

    def _time_to_live(self, lease: LeaseBase | int, keys: bool, timeout: Timeout) -> Call[LeaseInfo | None]:
        op, native = "leases.time_to_live", self._native
        nanos, checked_id = request_timeout_ns(op, timeout), _checked_id(op, lease)
        if not isinstance(keys, bool):
            raise TypeError(f"keys must be bool, not {type(keys).__name__}")
        return Call(op, lambda: _native.leases_time_to_live(native, nanos, checked_id, keys), _read_info)

    def _list(self, timeout: Timeout) -> Call[list[int]]:
        op, native = "leases.list", self._native
        nanos = request_timeout_ns(op, timeout)
        return Call(op, lambda: _native.leases_list(native, nanos), unchanged_result)

    def _revoke(self, lease: LeaseBase | int, timeout: Timeout) -> Call[None]:
        op, native = "leases.revoke", self._native
        nanos, checked_id = request_timeout_ns(op, timeout), _checked_id(op, lease)
        return Call(op, lambda: _native.leases_revoke(native, nanos, checked_id), unchanged_result)


def _checked_id(op: str, lease: LeaseBase | int) -> int:
    checked_id = lease_id(op, lease)
    if checked_id <= 0:
        raise invalid(op, "lease", "must be above 0")
    return checked_id


def _read_info(answer: tuple[float, float, list[bytes]] | None) -> LeaseInfo | None:
    return None if answer is None else LeaseInfo(*answer)
