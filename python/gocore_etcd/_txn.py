"""Ranges, transactions and their results, for the blocking API and asyncio."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Literal, TypeAlias, TypedDict, TypeVar, Union, Unpack

from ._errors import invalid
from ._internal.arguments import Key, Value, key_bytes, lease_id, value_bytes
from ._native import Guard, KeyValue

if not TYPE_CHECKING:
    from ._internal.frozen import dataclass, replace
else:
    from dataclasses import dataclass, replace

if TYPE_CHECKING:
    from ._internal.lease.calls import LeaseBase
    from ._native import _ListingFields, _TxnFields

Order: TypeAlias = Literal["key", "create_revision", "mod_revision", "version", "value"]
"""The order of the keys in a response: by a field of :class:`KeyValue`."""

Cmp: TypeAlias = Literal["==", "!=", ">", "<"]
"""The operator of a comparison."""

T = TypeVar("T")

_OP = "kv.range"
_MAX_LIMIT = 2**32 - 1


@dataclass(frozen=True, slots=True)
class Listing:
    """The result of reading a range."""

    kvs: list[KeyValue]
    """The requested keys."""
    count: int
    """The number of keys in the range, regardless of the limit and of bounds such as ``created_since``.

    A later page counts only the keys from that page on.
    """
    more: bool
    """Whether there are more keys than the limit allowed."""
    revision: int
    """The revision at which the keys were read. All pages have that of the first."""


@dataclass(frozen=True, slots=True)
class PutResult:
    """The result of :meth:`Kv.put_with_prev`."""

    revision: int
    """The revision of the write."""
    prev_kv: KeyValue | None
    """The key as it was before. None if it did not exist."""


class RangeOptions(TypedDict, total=False):
    """The keyword arguments of a :class:`Range`."""

    limit: int
    revision: int
    keys_only: bool
    count_only: bool
    order: Order
    created_until: int
    descending: bool
    serializable: bool
    created_since: int
    modified_since: int
    modified_until: int


def _check_i64(argument: str, value: int) -> int:
    if not isinstance(value, int) or isinstance(value, bool):
        raise TypeError(f"{argument} must be int, not {type(value).__name__}")
    if not -(2**63) <= value < 2**63:
        raise invalid(_OP, argument, "does not fit into 64 bits")
    return value


def check_revision(op: str, argument: str, revision: int) -> int:
    """Check a revision; 0 means none."""
    if _check_i64(argument, revision) < 0:
        raise invalid(op, argument, "must not be negative")
    return revision


def _checked_tuple(argument: str, values: Sequence[T], kind: type[T]) -> tuple[T, ...]:
    if not isinstance(values, Iterable):
        raise TypeError(f"{argument} must be a sequence of {kind.__name__}, not {type(values).__name__}")
    given = tuple(values)
    for index, each in enumerate(given):
        if not isinstance(each, kind):
            is_guard = isinstance(each, Guard) or callable(getattr(each, "guard", None))
            hint = ": pass it to kv.txn as guard=" if is_guard else ""
            raise TypeError(f"{argument}[{index}] must be {kind.__name__}, not {type(each).__name__}{hint}")
    return given


def _prefix_end(prefix: bytes) -> bytes:
    """Return the first key after all those that begin with ``prefix``."""
    trimmed = prefix.rstrip(b"\xff")
    return trimmed[:-1] + bytes([trimmed[-1] + 1]) if trimmed else b"\0"


@dataclass(frozen=True, slots=True)
class Range:
    """Which keys to read or delete, and how to read them. Created by :meth:`key`, :meth:`prefix` or :meth:`between`.

    ``limit``: the maximum number of keys, 0 for all. ``revision``: reads the state at this revision, 0 for the current
    one. ``keys_only``: reads no values; etcd 3.7 then returns 0 as the lease of each key. ``count_only``: reads only
    the number of keys. ``serializable``: any member may answer from its own data, without consulting the others. This
    also works while the cluster has no quorum, and the response may be older than the last write.

    ``order``: sorts by ``"key"``, ``"create_revision"``, ``"mod_revision"``, ``"version"`` or ``"value"``, ascending
    unless ``descending`` is set. Keys that are equal in that field come in any order. ``limit`` applies after sorting.

    ``created_since``, ``created_until``: only keys created at or after, or at or before this revision, 0 for all.
    ``modified_since``, ``modified_until``: the same for their last change. ``limit`` and pages apply to the keys that
    remain. The ``count`` of the listing includes the others too, so ``count_only`` cannot be used with
    ``created_since``, ``modified_since`` or ``modified_until``.
    """

    first: bytes
    end: bytes = b""
    limit: int = 0
    revision: int = 0
    keys_only: bool = False
    count_only: bool = False
    order: Order = "key"
    created_until: int = 0
    descending: bool = False
    serializable: bool = False
    created_since: int = 0
    modified_since: int = 0
    modified_until: int = 0

    def __post_init__(self) -> None:
        """Check the options, with clearer errors than those of the native module."""
        for name in ("limit", "revision", "created_since", "created_until", "modified_since", "modified_until"):
            _check_i64(name, getattr(self, name))
        for name in ("keys_only", "count_only", "descending", "serializable"):
            if not isinstance(getattr(self, name), bool):
                raise TypeError(f"{name} must be bool, not {type(getattr(self, name)).__name__}")
        if not 0 <= self.limit <= _MAX_LIMIT:
            raise invalid(_OP, "limit", f"{self.limit} is not between 0 and {_MAX_LIMIT}")

    def next_page(self, page: Listing) -> Range | None:
        """Return the range of the next page, after ``page`` was read with this range and a ``limit``.

        None after the last page. All pages are of the revision of the first one.

        >>> range = Range.prefix("/jobs/", limit=1000)
        >>> while range:
        ...     page = client.kv.list(range)
        ...     print(len(page.kvs), "jobs")
        ...     range = range.next_page(page)
        0 jobs

        Raises:
            InvalidArgumentError: the range is not sorted by key, but etcd can only continue after a key; or ``page``
                was read with another range.

        """
        if not isinstance(page, Listing):
            raise TypeError(f"page must be a Listing, not {type(page).__name__}")
        if not page.more or not page.kvs:
            return None
        if self.order != "key":
            raise invalid(_OP, "order", 'only a range with the order "key" has pages')
        last = page.kvs[-1].key
        # Each page shortens the range, so that reading in pages ends, whatever the server answers.
        if last < self.first or (self.end != b"\0" and last >= self.end):
            raise invalid(_OP, "page", "is not a page of this range")
        revision = self.revision or page.revision
        if self.descending:
            return replace(self, end=last, revision=revision)
        return replace(self, first=last + b"\0", revision=revision)

    @classmethod
    def key(cls, key: Key, **options: Unpack[RangeOptions]) -> Range:
        """Select a single key."""
        return cls(key_bytes(_OP, "key", key), **options)

    @classmethod
    def prefix(cls, prefix: Key, **options: Unpack[RangeOptions]) -> Range:
        """Select every key that begins with ``prefix``. An empty prefix selects all keys."""
        first = key_bytes(_OP, "prefix", prefix)
        return cls(first or b"\0", _prefix_end(first), **options)

    @classmethod
    def between(cls, first: Key, end: Key, **options: Unpack[RangeOptions]) -> Range:
        """Select the keys from ``first`` up to but not including ``end``. An empty ``end`` selects only ``first``.

        An ``end`` of one NUL byte selects all keys from ``first`` on.
        """
        return cls(key_bytes(_OP, "first", first), key_bytes(_OP, "end", end), **options)


_RANGE_SETTERS = [getattr(Range, name).__set__ for name in Range.__slots__]
_RANGE_DEFAULTS = [getattr(Range(b""), name) for name in Range.__slots__[1:]]


def as_range(op: str, key: Key | Range) -> Range:
    """Return the range of a key, or the range itself."""
    if isinstance(key, Range):
        return key
    # The default options need none of the constructor's checks, which cost more than all else in `Op.get`.
    single = object.__new__(Range)
    for set_field, value in zip(_RANGE_SETTERS, (key_bytes(op, "key", key), *_RANGE_DEFAULTS), strict=True):
        set_field(single, value)
    return single


@dataclass(frozen=True, slots=True)
class Compare:
    """One condition of a transaction. For a key that does not exist, revisions, version and lease are 0.

    >>> Compare.absent("/jobs/1")
    Compare(target='create_revision', key=b'/jobs/1', cmp='==', operand=0, end=b'')
    """

    target: Literal["create_revision", "mod_revision", "version", "lease", "value"]
    key: bytes
    cmp: Cmp
    operand: int | bytes
    end: bytes = b""

    @classmethod
    def absent(cls, key: Key) -> Compare:
        """Require that the key does not exist."""
        return cls.create_revision(key, "==", 0)

    @classmethod
    def create_revision(cls, key: Key, cmp: Cmp, revision: int) -> Compare:
        """Compare the revision at which the key was last created."""
        return cls("create_revision", key_bytes("kv.commit", "key", key), cmp, _check_i64("revision", revision))

    @classmethod
    def mod_revision(cls, key: Key, cmp: Cmp, revision: int) -> Compare:
        """Compare the revision of the key's last change."""
        return cls("mod_revision", key_bytes("kv.commit", "key", key), cmp, _check_i64("revision", revision))

    @classmethod
    def version(cls, key: Key, cmp: Cmp, version: int) -> Compare:
        """Compare how often the key was put since its creation."""
        return cls("version", key_bytes("kv.commit", "key", key), cmp, _check_i64("version", version))

    @classmethod
    def lease(cls, key: Key, cmp: Cmp, lease: LeaseBase | int) -> Compare:
        """Compare the key's lease, which is given as a lease or as its id."""
        return cls("lease", key_bytes("kv.commit", "key", key), cmp, lease_id("kv.commit", lease))

    @classmethod
    def value(cls, key: Key, cmp: Cmp, value: Value) -> Compare:
        """Compare the value. If the key does not exist, the condition is false with every operator."""
        return cls("value", key_bytes("kv.commit", "key", key), cmp, value_bytes("value", value))

    def until(self, end: Key) -> Compare:
        """Apply the condition to every key from this one up to but not including ``end``.

        If there is no key in that range, etcd treats it as one key that does not exist.
        """
        return replace(self, end=key_bytes("kv.commit", "end", end))


@dataclass(frozen=True, slots=True)
class Op:
    """One operation inside a transaction. Created by :meth:`put`, :meth:`get` or another of its methods."""

    kind: Literal["put", "get", "delete", "txn", "put_with_prev", "delete_with_prev"]
    key: bytes = b""
    value: bytes = b""
    lease: int = 0
    range: Range | None = None
    when: Sequence[Compare] = ()
    then: Sequence[Op] = ()
    otherwise: Sequence[Op] = ()

    @classmethod
    def put(cls, key: Key, value: Value, *, lease: LeaseBase | int = 0) -> Op:
        """Write a key, under a lease (or its id) if it is not 0. The result is None."""
        content = value_bytes("value", value)
        return cls("put", key_bytes("kv.commit", "key", key), content, lease_id("kv.commit", lease))

    @classmethod
    def put_with_prev(cls, key: Key, value: Value, *, lease: LeaseBase | int = 0) -> Op:
        """Write a key as :meth:`put`. The result is the :class:`KeyValue` as it was before, or None if it was absent.

        The user needs the permission to read the key too.
        """
        return replace(cls.put(key, value, lease=lease), kind="put_with_prev")

    @classmethod
    def get(cls, key: Key | Range) -> Op:
        """Read a key or a range. The result is a list of :class:`KeyValue`."""
        return cls("get", range=as_range("kv.commit", key))

    @classmethod
    def delete(cls, key: Key | Range) -> Op:
        """Delete a key or a range, as :meth:`gocore_etcd.Kv.delete` does. The result is the number of deleted keys."""
        return cls("delete", range=as_range("kv.commit", key))

    @classmethod
    def delete_with_prev(cls, key: Key | Range) -> Op:
        """Delete a key or a range as :meth:`delete`. The result is a list of the deleted :class:`KeyValue`.

        The user needs the permission to read the keys too.
        """
        return cls("delete_with_prev", range=as_range("kv.commit", key))

    @classmethod
    def txn(cls, when: Sequence[Compare] = (), then: Sequence[Op] = (), otherwise: Sequence[Op] = ()) -> Op:
        """Nest a transaction. The result is a :class:`TxnResult`. If its conditions fail, the outer one continues."""
        return cls(
            "txn",
            when=_checked_tuple("when", when, Compare),
            then=_checked_tuple("then", then, Op),
            otherwise=_checked_tuple("otherwise", otherwise, Op),
        )


OpResult: TypeAlias = Union[list[KeyValue], KeyValue, int, "TxnResult", None]
"""The result of one operation of a transaction, see the methods of :class:`Op`."""


@dataclass(frozen=True, slots=True)
class TxnResult:
    """The result of a transaction. It is true if the transaction has :attr:`succeeded`."""

    succeeded: bool
    """Whether all conditions held."""
    revision: int
    """The revision of the transaction. 0 for a nested one."""
    results: list[OpResult]
    """One result for each operation, in order."""

    def __bool__(self) -> bool:
        return self.succeeded


def convert_listing(answer: _ListingFields) -> Listing:
    """Convert the native listing."""
    return Listing(*answer)


def convert_put_result(answer: tuple[int, KeyValue | None]) -> PutResult:
    """Convert the native result of a put with the previous value."""
    return PutResult(*answer)


def convert_txn_result(answer: _TxnFields) -> TxnResult:
    """Convert the native result of a transaction."""
    succeeded, revision, results = answer
    converted = [convert_txn_result(each) if isinstance(each, tuple) else each for each in results]
    return TxnResult(succeeded, revision, converted)
