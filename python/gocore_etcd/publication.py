"""Blocking publications: keys that stay in etcd as long as their program lives."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ._internal.held.releasable_sync import Releasable
from ._internal.kv.publication import PublicationBase
from ._internal.waiting.call import run_sync
from ._time import DEFAULT, Timeout

if TYPE_CHECKING:
    from ._internal.arguments import Value


class Publication(PublicationBase, Releasable):
    """A published key, until it is unpublished or its client is closed. Any thread may use it.

    It has the states of a :class:`Registration`. As a context manager it is unpublished at the end. The ``timeout`` of
    its methods is in seconds: at most the client's ``request_timeout``, which is the default.

    If a signal handler raises just as the block begins or ends, the key can stay; :meth:`unpublish` then removes it.
    """

    def update(self, value: Value, *, timeout: Timeout = DEFAULT) -> None:
        """Change the value, which has at most 1 MiB. The lease stays the same.

        Raises:
            DeadlineExceededError: etcd is unavailable. The change is kept, and written as soon as etcd answers.
            ConflictError: another process has the key. The change applies once the key is free.
            ClosedError: the key was unpublished.

        """
        run_sync(self._update(value, timeout))

    def pause(self, *, timeout: Timeout = DEFAULT) -> None:
        """Delete the key until :meth:`resume`, and keep its lease. The errors are those of :meth:`update`."""
        run_sync(self._set_paused(timeout, is_paused=True))

    def resume(self, *, timeout: Timeout = DEFAULT) -> None:
        """End the effect of :meth:`pause`. If the key exists by then, raise ConflictError."""
        run_sync(self._set_paused(timeout, is_paused=False))

    def unpublish(self, *, timeout: Timeout = DEFAULT) -> None:
        """Remove the key. A second call returns the result of the first.

        Raises:
            DeadlineExceededError: etcd is unavailable, or denies it. The removal continues in the background, and the
                lease ends with its TTL.

        """
        run_sync(self._release(timeout))
