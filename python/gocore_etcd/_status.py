"""The types of :meth:`gocore_etcd.Client.status`."""

from __future__ import annotations

from typing import Literal, NotRequired, TypedDict


class EndpointStatus(TypedDict):
    """One endpoint. A host name has one for each of its addresses."""

    address: str
    ip: str | None
    """The IP address, if the host is a name that was looked up."""
    cluster_id: str | None
    """The id of the cluster that has answered there last, in hexadecimal digits."""
    state: Literal["healthy", "suspect", "down"]
    """It is ``suspect`` until a check at the start or after a failure ends, and for its first 3 s without quorum."""
    in_use: bool
    """Whether watches and renewals use it. Other requests use all healthy endpoints in turn."""
    failure: str | None
    """Why the last check failed."""


class HoldingStatus(TypedDict):
    """Something that the client holds or watches."""

    key: str
    """The key in etcd. For a lease, its id in hexadecimal digits."""
    state: str
    since: int
    """When it started, in seconds since 1970."""
    age_seconds: NotRequired[float]
    """For watches: for how long changes may have been missed."""


class LastError(TypedDict):
    """A request that failed."""

    at: int
    """When it failed, in seconds since 1970."""
    kind: str
    message: str


class ClientStatus(TypedDict):
    """The state of a client."""

    connected: bool
    """Whether an endpoint answers, as far as the client knows."""
    since: int
    """When ``connected`` last changed, in seconds since 1970."""
    endpoints: list[EndpointStatus]
    last_error: LastError | None
    """The last request that failed. It stays after later requests have succeeded."""
    locks: list[HoldingStatus]
    """Each is ``held``, ``suspect`` while a renewal is overdue, ``lost`` or ``released``."""
    leaderships: list[HoldingStatus]
    """With the states of locks."""
    instances: list[HoldingStatus]
    """The registered service instances.

    Each is ``registered``, ``suspect``, ``recovering``, ``paused``, ``conflict`` or ``deregistered``; see
    :class:`gocore_etcd.RegistrationState`.
    """
    leases: list[HoldingStatus]
    """With the states of locks."""
    watches: list[HoldingStatus]
    """Each is ``current``, or ``behind`` while it is disconnected or has yet to deliver its state."""
