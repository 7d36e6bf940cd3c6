"""The asyncio base classes of what a client holds until it is released, such as locks and leaderships."""

from __future__ import annotations

from typing import TYPE_CHECKING, Self

from gocore_etcd._errors import DeadlineExceededError
from gocore_etcd._internal.shared.call_async import run_async
from gocore_etcd._internal.shared.handlers_async import IN_LOOP
from gocore_etcd._internal.shared.lock_like import LockLikeBase, LosableBase, ReleasableBase
from gocore_etcd._time import DEFAULT, Timeout

if TYPE_CHECKING:
    from types import TracebackType

    from gocore_etcd._internal.shared.arguments import Key, Value
    from gocore_etcd._internal.shared.handlers import HandlerRunner
    from gocore_etcd.aio.lease import Lease


class Releasable(ReleasableBase):
    """An asynchronous context manager that releases the object at the end."""

    def _handler_runner(self) -> HandlerRunner:
        return IN_LOOP

    async def __aenter__(self) -> Self:
        self._enter()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if not self._is_from_parent_process():
            with self._block_exit(error) as timeout:
                await run_async(self._release_at_block_end(error, timeout))


class Losable(LosableBase, Releasable):
    """What asyncio's locks, leaderships and leases share."""

    async def wait_lost(self, *, timeout: Timeout = DEFAULT) -> bool:
        """Wait until this is lost or released, as :meth:`gocore_etcd.Lock.wait_lost`."""
        if timeout == 0:
            return not self._is_held()
        try:
            await run_async(self._wait_lost(timeout))
        except DeadlineExceededError:
            return False
        return True


class LockLike(LockLikeBase, Losable):
    """What asyncio's locks and leaderships share."""

    async def put(self, key: Key, value: Value, *, lease: Lease | int = 0, timeout: Timeout = DEFAULT) -> int:
        """Write a key if this is still held when etcd applies the write, as :meth:`gocore_etcd.Lock.put`."""
        return await run_async(self._put(key, value, lease, timeout))
