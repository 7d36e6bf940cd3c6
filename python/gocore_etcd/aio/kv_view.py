"""Views of keys for asyncio."""

from __future__ import annotations

from typing import TYPE_CHECKING, Self

from gocore_etcd._internal.kv.view import KvViewBase
from gocore_etcd._internal.waiting.call_async import run_async
from gocore_etcd._time import DEFAULT, Timeout

from .watch import subscribe

if TYPE_CHECKING:
    from collections.abc import Callable

    from gocore_etcd._internal.handlers.handlers import Subscription


class KvView(KvViewBase):
    """A local copy of a range of keys, as :class:`gocore_etcd.KvView`, used with ``async with``.

    It is not bound to an event loop. The methods that read it are plain functions, and never wait in a loop. So await
    :meth:`wait_synced` first: before the first read they raise UnavailableError, unless the client is lazy.
    """

    async def wait_synced(self, min_keys: int = 0, *, timeout: Timeout = DEFAULT) -> None:
        """Wait until the range was read, as :meth:`gocore_etcd.KvView.wait_synced`."""
        await run_async(self._wait_synced(min_keys, timeout))

    def on_change(self, handler: Callable[[int], object]) -> Subscription:
        """Call ``handler(revision)`` in the running loop, as :meth:`gocore_etcd.KvView.on_change`."""
        return subscribe(self._changes(), handler)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
