"""The base class of locks and leaderships."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, TypeVar

from gocore_etcd._bytes import Key, Value, key_bytes, value_bytes
from gocore_etcd._call import Call, same
from gocore_etcd._calls.lease import LeaseBase, lease_id
from gocore_etcd._calls.releasable import LosableBase
from gocore_etcd._errors import DeadlineExceededError, LostError
from gocore_etcd._time import Timeout, request_limit

if TYPE_CHECKING:
    from collections.abc import Callable

    from gocore_etcd._native import Guard, Leadership, Lock, Run

N = TypeVar("N")
W = TypeVar("W", bound="OwnedBase")


class OwnedBase(LosableBase):
    """What locks and leaderships share: they have one owner at a time."""

    _states: ClassVar[tuple[str, str]]
    """How ``repr`` shows that it is held, and that it is not."""
    _native: Lock | Leadership | Run

    @property
    def key(self) -> str:
        """The full key, ``{prefix}/locks/{key}`` or ``{prefix}/elections/{key}``, without the contender's part."""
        return self._native.key

    @property
    def token(self) -> int:
        """The fencing token. It increases strictly from owner to owner of this key.

        This holds until the cluster is restored from a backup. Pass the token to systems that can refuse a lower one.
        """
        return self._native.token

    def remaining(self) -> float:
        """Return for how many seconds it stays held if etcd confirms no further renewal; 0 once it is no longer held.

        The lease is renewed every third of the TTL, so less than half of the TTL means that renewals are overdue.
        """
        return self._native.remaining()

    def guard(self) -> Guard:
        """Return a condition that etcd checks, for ``kv.txn(guard=...)``. It is true while this owner holds the key."""
        return self._native.guard()

    def _shown(self) -> str:
        return f"{self.key!r} token={self.token} {self._states[0 if self._holds() else 1]}"

    def _put(self, key: Key, value: Value, lease: LeaseBase | int, timeout: Timeout) -> Call[int]:
        op, native = f"{self._op}.put", self._native
        wanted, content, nanos = key_bytes(op, "key", key), value_bytes("value", value), request_limit(op, timeout)
        under = lease_id(op, lease)
        return Call(op, lambda: native.put(nanos, wanted, content, under), same)

    def _check_entry(self) -> None:
        if not self._holds():
            op = f"{self._op}.enter"
            raise LostError(f"{op}: lost: it is {self._states[1]} any more key={self.key}", op=op, key=self.key)


def at_once(op: str, key: str, taken_by: str, make: Callable[[N], W]) -> Callable[[N | None], W]:
    """Return what converts the answer to a single attempt. It raises if another owner was in the way: ``taken_by``."""

    def finish(native: N | None) -> W:
        if native is None:
            message = f"{op}: deadline exceeded: {taken_by} key={key} (retryable)"
            raise DeadlineExceededError(message, op=op, key=key, retryable=True)
        return make(native)

    return finish
