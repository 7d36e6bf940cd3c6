"""Publications for asyncio."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gocore_etcd._internal.held.releasable_async import AsyncReleasable
from gocore_etcd._internal.kv.publication import PublicationBase
from gocore_etcd._internal.waiting.call_async import run_async
from gocore_etcd._time import DEFAULT, Timeout

if TYPE_CHECKING:
    from gocore_etcd._internal.arguments import Value


class Publication(PublicationBase, AsyncReleasable):
    """A published key, as :class:`gocore_etcd.Publication`, with coroutines and ``async with``.

    It outlives the task and the loop that published it. A method that is cancelled continues in the background.
    """

    async def update(self, value: Value, *, timeout: Timeout = DEFAULT) -> None:
        """Change the value, as :meth:`gocore_etcd.Publication.update`."""
        await run_async(self._update(value, timeout))

    async def pause(self, *, timeout: Timeout = DEFAULT) -> None:
        """Delete the key until :meth:`resume`, as :meth:`gocore_etcd.Publication.pause`."""
        await run_async(self._set_paused(timeout, is_paused=True))

    async def resume(self, *, timeout: Timeout = DEFAULT) -> None:
        """Write the key again, as :meth:`gocore_etcd.Publication.resume`."""
        await run_async(self._set_paused(timeout, is_paused=False))

    async def unpublish(self, *, timeout: Timeout = DEFAULT) -> None:
        """Remove the key, as :meth:`gocore_etcd.Publication.unpublish`."""
        await run_async(self._release(timeout))
