"""Blocking access to leases by their id."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ._internal.lease.by_id import LeasesBase
from ._internal.waiting.call import run_sync
from ._time import DEFAULT, Seconds, Timeout

if TYPE_CHECKING:
    from ._leases import LeaseInfo
    from .lease import Lease


class Leases(LeasesBase):
    """Grants, renews, reads and revokes leases by their id, without renewing any automatically.

    A lease ends when its TTL has passed without a renewal, or when it is revoked; its keys are deleted then. It does
    not end with this process or its client. For a lease that is renewed automatically, use :meth:`Client.lease`.

    Any thread may use it. ``timeout`` is in seconds and includes retries; by default it is the client's
    ``request_timeout``.

    >>> invitation = client.leases.grant(3600)
    >>> revision = client.kv.put("/invitations/42", "guest", lease=invitation)
    >>> client.leases.renew(invitation)
    3600.0
    >>> client.leases.time_to_live(invitation, keys=True).keys
    [b'/invitations/42']
    >>> client.leases.revoke(invitation)
    >>> client.kv.get("/invitations/42") is None
    True
    """

    def grant(self, ttl: Seconds, *, id: int = 0, timeout: Timeout = DEFAULT) -> int:  # noqa: A002
        """Grant a lease and return its id.

        Args:
            ttl: how long the lease lives without a renewal, in seconds. Values below 1 are raised to 1, and fractions
                are rounded up. The server may grant a longer TTL, which then applies.
            id: the id of the lease; 0 selects a random one. With an id, the grant is a write like a put. If its
                response is lost, it is not sent again, and the lease is not revoked, because a lease with this id may
                be that of another program. The error then has ``maybe_applied``.
            timeout: seconds, retries included; by default the client's ``request_timeout``.

        Raises:
            InvalidArgumentError: for ``ttl``, also if it is 0, or for a negative ``id``. Nothing was sent.
            AlreadyExistsError: the ``id`` was taken before this call. That lease is unchanged.

        """
        return run_sync(self._grant(ttl, id, timeout))

    def renew(self, lease: Lease | int, *, timeout: Timeout = DEFAULT) -> float:
        """Renew a lease, so that its whole TTL starts again, and return that TTL in seconds.

        Raises:
            NotFoundError: the lease does not exist (any more).

        """
        return run_sync(self._renew(lease, timeout))

    def time_to_live(self, lease: Lease | int, *, keys: bool = False, timeout: Timeout = DEFAULT) -> LeaseInfo | None:
        """Return how long a lease still lives, or None if it does not exist (any more).

        Args:
            lease: the id of the lease.
            keys: whether to read the keys of the lease too.
            timeout: seconds, retries included; by default the client's ``request_timeout``.

        Raises:
            PermissionDeniedError: the user may not read one of the keys.

        """
        return run_sync(self._time_to_live(lease, keys, timeout))

    def list(self, *, timeout: Timeout = DEFAULT) -> list[int]:
        """Return the ids of all leases of all clients, in ascending order.

        One member answers from its own state, so a lease that was just granted at another member may be missing.
        """
        return run_sync(self._list(timeout))

    def revoke(self, lease: Lease | int, *, timeout: Timeout = DEFAULT) -> None:
        """Revoke a lease, which deletes its keys. No effect if it does not exist (any more)."""
        run_sync(self._revoke(lease, timeout))
