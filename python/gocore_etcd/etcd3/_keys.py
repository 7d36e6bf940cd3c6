"""The calls of a client for keys and transactions."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Literal, TypeAlias, TypedDict, Unpack, overload

from gocore_etcd import DEFAULT, Cmp, Compare, Key, KeyValue, Op, Order, Range, TxnResult
from gocore_etcd._internal.waiting.call import run_sync

from ._connection import Connected
from .etcdrpc import DeleteRangeResponse, PutResponse, RangeResponse, ResponseHeader, ResponseOp, TxnResponse
from .exceptions import RpcError, StatusCode
from .transactions import BaseCompare, Create, Delete, Get, Operation, Put, Txn, Value
from .utils import lease_to_id, to_bytes

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from . import etcdrpc
    from .leases import Lease

_ORDERS: dict[str | None, Order] = {
    None: "key",
    "key": "key",
    "version": "version",
    "create": "create_revision",
    "mod": "mod_revision",
    "value": "value",
}
# Both in the order of the constants of `etcdrpc.Compare`.
_OPERATORS: tuple[Cmp, ...] = ("==", ">", "<", "!=")
_CONDITIONS: tuple[Any, ...] = (Compare.version, Compare.create_revision, Compare.mod_revision, Compare.value)


class KVMetadata:
    """A key without its value, and the header of the response that had it."""

    def __init__(self, keyvalue: KeyValue, header: ResponseHeader) -> None:
        self.response_header = header
        self.key, self.version, self.lease_id = keyvalue.key, keyvalue.version, keyvalue.lease
        self.create_revision, self.mod_revision = keyvalue.create_revision, keyvalue.mod_revision


Entry: TypeAlias = tuple[bytes, KVMetadata]


class ReadOptions(TypedDict, total=False):
    """The keyword arguments of all reads, besides ``sort_order`` and ``sort_target``."""

    limit: int | None
    revision: int | None
    serializable: bool
    keys_only: bool
    count_only: bool
    min_mod_revision: int | None
    max_mod_revision: int | None
    min_create_revision: int | None
    max_create_revision: int | None


_RANGE_FIELDS = {
    "min_mod_revision": "modified_since",
    "max_mod_revision": "modified_until",
    "min_create_revision": "created_since",
    "max_create_revision": "created_until",
}


class Keys(Connected):
    """The part of a client that reads and writes keys."""

    def get_range_response(
        self,
        range_start: Key,
        range_end: Key | None,
        sort_order: str | None = None,
        sort_target: str | None = "key",
        **options: Unpack[ReadOptions],
    ) -> RangeResponse:
        """Read the keys from ``range_start`` up to but not including ``range_end``. All other reads use this one.

        ``sort_order`` is ``"ascend"`` or ``"descend"``, and ``sort_target`` is ``"key"``, ``"version"``, ``"create"``,
        ``"mod"`` or ``"value"``. The options are ``limit``, ``revision``, ``serializable``, ``keys_only``,
        ``count_only``, ``min_mod_revision``, ``max_mod_revision``, ``min_create_revision`` and ``max_create_revision``.
        """
        fields = _range_fields(sort_order, sort_target, options)
        first, end = to_bytes(range_start), to_bytes(range_end or b"")
        with self._connection.use() as client:
            if end not in {b"", b"\0"} and end <= first:  # etcd finds no keys there, and gocore_etcd refuses to ask
                return RangeResponse(ResponseHeader(client.kv.list(Range.key(first, count_only=True)).revision))
            keys = Range.between(first, end, **fields)
            found = run_sync(client.kv._list(keys, DEFAULT, store_revision=True))  # noqa: SLF001
        return RangeResponse(ResponseHeader(found.revision), found.kvs, found.more, found.count)

    def get_response(self, key: Key, serializable: bool = False, **options: Any) -> RangeResponse:
        """Read one key, and return the whole response."""
        return self.get_range_response(key, options.pop("range_end", None), serializable=serializable, **options)

    def get_prefix_response(self, key_prefix: Key, **options: Any) -> RangeResponse:
        """Read the keys with this prefix, and return the whole response."""
        if options.keys() & {"key", "range_end"}:
            raise TypeError("Don't use key or range_end with a prefix")
        keys = _prefix(key_prefix)
        return self.get_range_response(keys.first, keys.end, **options)

    def get_all_response(
        self, sort_order: str | None = None, sort_target: str | None = "key", keys_only: bool = False
    ) -> RangeResponse:
        """Read all keys, and return the whole response."""
        return self.get_range_response(b"\0", b"\0", sort_order, sort_target, keys_only=keys_only)

    def get(self, key: Key, **options: Any) -> Entry | tuple[None, None]:
        """Return the value of a key and its metadata, or ``(None, None)``."""
        return next(_entries(self.get_response(key, **options)), (None, None))

    def get_range(self, range_start: Key, range_end: Key, **options: Any) -> Iterator[Entry]:
        """Return the value and metadata of each key from ``range_start`` up to but not including ``range_end``."""
        yield from _entries(self.get_range_response(range_start, range_end, **options))

    def get_prefix(self, key_prefix: Key, **options: Any) -> Iterator[Entry]:
        """Return the value and metadata of each key with this prefix."""
        return _entries(self.get_prefix_response(key_prefix, **options))

    def get_all(self, **options: Any) -> Iterator[Entry]:
        """Return the value and metadata of every key."""
        yield from _entries(self.get_all_response(**options))

    def put(self, key: Key, value: str | bytes, lease: Lease | int | None = None, prev_kv: bool = False) -> PutResponse:
        """Write a key, under a lease if one is given."""
        with self._connection.use() as client:
            if prev_kv:
                result = client.kv.put_with_prev(key, to_bytes(value), lease=lease_to_id(lease))
                return _put_response(result.revision, result.prev_kv)
            return _put_response(client.kv.put(key, to_bytes(value), lease=lease_to_id(lease)), None)

    def put_if_not_exists(self, key: Key, value: str | bytes, lease: Lease | int | None = None) -> bool:
        """Write a key unless it exists. Return whether it was written."""
        return self.transaction([Create(key) == 0], [Put(key, value, lease)])[0]

    def replace(self, key: Key, initial_value: str | bytes, new_value: str | bytes) -> bool:
        """Write a key if it has ``initial_value``. Return whether it was written."""
        return self.transaction([Value(key) == initial_value], [Put(key, new_value)])[0]

    @overload
    def delete(self, key: Key, prev_kv: bool = False, return_response: Literal[False] = False) -> bool: ...
    @overload
    def delete(self, key: Key, prev_kv: bool = False, return_response: bool = ...) -> Any: ...
    def delete(self, key: Key, prev_kv: bool = False, return_response: bool = False) -> bool | DeleteRangeResponse:
        """Delete a key. Return whether it existed, or with ``return_response`` the whole response."""
        response = self._delete(key, prev_kv)
        return response if return_response else response.deleted > 0

    def delete_prefix(self, prefix: Key) -> DeleteRangeResponse:
        """Delete the keys with this prefix, which must not be empty."""
        return self._delete(_prefix(prefix), prev_kv=False)

    def _delete(self, keys: Key | Range, prev_kv: bool) -> DeleteRangeResponse:
        with self._connection.use() as client:
            deleted = client.kv.delete_with_prev(keys) if prev_kv else client.kv.delete_with_revision(keys)
        return DeleteRangeResponse(ResponseHeader(deleted.revision), deleted.count, deleted.kvs)

    def transaction(
        self,
        compare: Iterable[BaseCompare],
        success: Iterable[Operation] | None = None,
        failure: Iterable[Operation] | None = None,
    ) -> tuple[bool, list[Any]]:
        """Run ``success`` if all conditions hold, else ``failure``. Return whether they held, and the results.

        The result of a get is a list of values with their metadata. That of any other operation is a ``ResponseOp``.
        """
        txn = Txn(list(compare), list(success or ()), list(failure or ()))
        with self._connection.use() as client:
            op = _op(txn)
            result = client.kv.txn(op.when, op.then, op.otherwise)
        responses = _response(txn, result, ResponseHeader(result.revision)).response_txn.responses
        return result.succeeded, [
            list(_entries(each.response_range)) if each.HasField("response_range") else each for each in responses
        ]


def _range_fields(sort_order: str | None, sort_target: str | None, options: ReadOptions) -> dict[str, Any]:
    """Return the options of a ``Range`` for those of a read."""
    if sort_order not in {None, "ascend", "descend"}:
        raise ValueError(f'sort_order must be "ascend" or "descend", not {sort_order!r}')
    if sort_target not in _ORDERS:
        raise ValueError(f'sort_target must be "key", "version", "create", "mod" or "value", not {sort_target!r}')
    fields: dict[str, Any] = {"order": _ORDERS[sort_target], "descending": sort_order == "descend"}
    for name, value in options.items():
        if name not in ReadOptions.__optional_keys__:
            raise TypeError(f"unexpected keyword argument {name!r}")
        # etcd counts the whole range, whatever the bounds are.
        if value and not (name in _RANGE_FIELDS and options.get("count_only")):
            fields[_RANGE_FIELDS.get(name, name)] = True if name.endswith(("_only", "serializable")) else value
    return fields


def _prefix(prefix: Key) -> Range:
    # For gocore_etcd an empty prefix means all keys. A program for python-etcd3 relies on the refusal.
    if not to_bytes(prefix):
        raise RpcError(StatusCode.INVALID_ARGUMENT, "the prefix must not be empty")
    return Range.prefix(prefix)


def _entries(response: RangeResponse) -> Iterator[Entry]:
    return ((kv.value, KVMetadata(kv, response.header)) for kv in response.kvs)


def _put_response(revision: int, prev_kv: KeyValue | None) -> PutResponse:
    response = PutResponse(ResponseHeader(revision))
    return replace(response, prev_kv=prev_kv) if prev_kv else response


def _condition(compare: etcdrpc.Compare) -> Compare:
    condition: Compare = _CONDITIONS[compare.target](compare.key, _OPERATORS[compare.result], compare.operand)
    return condition.until(compare.range_end)


def _op(operation: Operation) -> Op:
    match operation:
        case Put(key, value, lease, prev_kv):
            return (Op.put_with_prev if prev_kv else Op.put)(key, to_bytes(value), lease=lease_to_id(lease))
        case Get(key, end):
            return Op.get(Range.between(key, end or b""))
        case Delete(key, end, prev_kv):
            return (Op.delete_with_prev if prev_kv else Op.delete)(Range.between(key, end or b""))
        case Txn(compare, success, failure):
            when = [_condition(each.build_message()) for each in compare]
            return Op.txn(when, [_op(each) for each in success or ()], [_op(each) for each in failure or ()])
    raise TypeError(f"an operation must be a put, get, delete or txn of `transactions`, not {type(operation).__name__}")


def _response(operation: Operation, result: Any, header: ResponseHeader) -> ResponseOp:
    match operation, result:
        case Txn(_, success, failure), TxnResult(succeeded, _, results):
            done = zip((success if succeeded else failure) or (), results, strict=True)
            return ResponseOp(response_txn=TxnResponse(header, succeeded, [_response(*each, header) for each in done]))
        case Put(), _:
            return ResponseOp(response_put=_put_response(header.revision, result))
        case Get(), _:
            return ResponseOp(response_range=RangeResponse(header, result, count=len(result)))
        case _, list():
            return ResponseOp(response_delete_range=DeleteRangeResponse(header, len(result), result))
    return ResponseOp(response_delete_range=DeleteRangeResponse(header, result))
