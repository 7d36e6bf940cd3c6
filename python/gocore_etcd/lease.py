"""Blocking leases. The keys of a lease are deleted when the process that keeps it alive dies."""

from __future__ import annotations

from ._internal.client.base import ClientBase
from ._internal.held.lock_like_sync import Losable
from ._internal.lease import calls
from ._internal.waiting.call import run_sync
from ._time import DEFAULT, Seconds, Timeout
from .leases import Leases


class Lease(calls.LeaseBase, Losable):
    """A lease that is kept alive until it is released or lost. Any thread may use it.

    A lease that is no longer referenced expires with its TTL, as after a crash, or when its client is closed.

    It is lost when etcd could not be reached for the TTL, or when it was revoked. However it ends, its keys are
    deleted.

    As a context manager it is released at the end. Entering a lease that has ended raises LostError without running the
    body.
    """

    def release(self, *, timeout: Timeout = DEFAULT) -> None:
        """Revoke the lease, which deletes its keys. No effect after it was released or lost.

        Args:
            timeout: seconds, retries included; at most the client's ``request_timeout``, which is the default.

        Raises:
            DeadlineExceededError: etcd is unavailable, or denies it. The lease ends with its TTL.

        """
        run_sync(self._release(timeout))


class WithLeases(ClientBase):
    """The part of a client that gives access to leases."""

    @property
    def leases(self) -> Leases:
        """Access to leases by their id, which are not renewed automatically. :meth:`lease` grants one that is."""
        return Leases._of(self)  # noqa: SLF001

    def lease(self, ttl: Seconds, *, timeout: Timeout = DEFAULT) -> Lease:
        """Grant a lease, and keep it alive.

        >>> with client.lease(10) as lease:
        ...     revision = client.kv.put("/online/me", "since noon", lease=lease)
        >>> client.kv.get("/online/me") is None
        True

        Args:
            ttl: how long the lease and its keys remain after this process has died or lost its network, in seconds.
                Values below 1 are raised to 1, and fractions are rounded up. 0 is refused.
            timeout: seconds, retries included; at most the client's ``request_timeout``, which is the default.

        """
        return run_sync(calls.grant(self, Lease, ttl, timeout))
