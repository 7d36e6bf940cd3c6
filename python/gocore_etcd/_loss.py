"""Why locks, leaderships and leases are lost, for the blocking API and asyncio."""

from __future__ import annotations

import enum


class LossReason(enum.StrEnum):
    """Why a lock, a leadership or a lease was lost."""

    EXPIRED = "expired"
    """etcd did not confirm a renewal within the TTL: it could not be reached, or this process was suspended."""
    DELETED = "deleted"
    """Its key or lease ended in etcd before the TTL had passed: it was deleted or revoked, or is missing after a
    restore from a backup."""
    CLOSED = "closed"
    """The client was closed."""
    STOPPED = "stopped"
    """The run of a job must stop: at its time limit, or because the wait of ``stop_jobs`` has run out. Its key stays in
    etcd until its work has ended."""


def convert_loss_reason(name: str | None) -> LossReason | None:
    """Return the reason with this name."""
    return None if name is None else LossReason(name)
