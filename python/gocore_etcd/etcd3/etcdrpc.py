"""The constants of etcd's API, and the messages that calls return. They are dataclasses, not protobuf messages."""

from __future__ import annotations

import enum
import sys
from dataclasses import dataclass, field
from typing import Any, ClassVar

from gocore_etcd import KeyValue

from .exceptions import UnsupportedError

NONE, NOSPACE, CORRUPT = range(3)

_NO_KEY = KeyValue(b"", b"", 0, 0, 0, 0)


class _Message:
    def HasField(self, name: str) -> bool:  # noqa: N802
        """Whether this field is set. One that is not has an empty message as its value."""
        return bool(getattr(self, name) != getattr(type(self)(), name))


@dataclass
class ResponseHeader:
    """The revision of the store when it answered. The other fields are always 0."""

    revision: int = 0
    cluster_id: int = 0
    member_id: int = 0
    raft_term: int = 0


@dataclass
class _Response(_Message):
    header: ResponseHeader = field(default_factory=ResponseHeader)


@dataclass
class RangeResponse(_Response):
    """The keys that were read. ``count`` is the number of keys in the range, regardless of a limit."""

    kvs: list[KeyValue] = field(default_factory=list)
    more: bool = False
    count: int = 0


@dataclass
class PutResponse(_Response):
    """The result of a put."""

    prev_kv: KeyValue = _NO_KEY


@dataclass
class DeleteRangeResponse(_Response):
    """The result of a delete."""

    deleted: int = 0
    prev_kvs: list[KeyValue] = field(default_factory=list)


@dataclass
class TxnResponse(_Response):
    """The result of a nested transaction."""

    succeeded: bool = False
    responses: list[ResponseOp] = field(default_factory=list)


@dataclass
class ResponseOp(_Message):
    """The result of one operation of a transaction. One of its fields is set."""

    response_range: RangeResponse = field(default_factory=RangeResponse)
    response_put: PutResponse = field(default_factory=PutResponse)
    response_delete_range: DeleteRangeResponse = field(default_factory=DeleteRangeResponse)
    response_txn: TxnResponse = field(default_factory=TxnResponse)

    def WhichOneof(self, _group: str) -> str | None:  # noqa: N802
        """Return the name of the field that is set."""
        return next((name for name, response in vars(self).items() if response.header.revision), None)


@dataclass
class LeaseKeepAliveResponse(_Response):
    """The result of a renewal. ``TTL`` is 0 if the lease has ended. The header is empty."""

    ID: int = 0
    TTL: int = 0


@dataclass
class LeaseTimeToLiveResponse(_Response):
    """The state of a lease. ``TTL`` is -1 if it has ended. The header is empty."""

    ID: int = 0
    TTL: int = 0
    grantedTTL: int = 0  # noqa: N815
    keys: list[bytes] = field(default_factory=list)


@dataclass
class Event(_Message):
    """A change of a key."""

    PUT: ClassVar[int] = 0
    DELETE: ClassVar[int] = 1

    type: int = 0
    kv: KeyValue = _NO_KEY
    prev_kv: KeyValue = _NO_KEY


@dataclass
class Compare:
    """A condition of a transaction. ``target`` says what is compared with ``operand``, and ``result`` how."""

    EQUAL, GREATER, LESS, NOT_EQUAL = range(4)
    VERSION, CREATE, MOD, VALUE = range(4)

    result: int
    target: int
    key: bytes
    range_end: bytes
    operand: int | bytes


class WatchCreateRequest:
    """The ``filters`` of a watch."""

    class FilterType(enum.IntEnum):
        """The kind of events to leave out."""

        NOPUT = 0
        NODELETE = 1

        @classmethod
        def Value(cls, name: str) -> int:  # noqa: N802
            """Return the filter with this name."""
            return cls[name]

    NOPUT = FilterType.NOPUT
    NODELETE = FilterType.NODELETE


# The original has its messages in these modules too.
rpc_pb2 = kv_pb2 = sys.modules[f"{__name__}.rpc_pb2"] = sys.modules[f"{__name__}.kv_pb2"] = sys.modules[__name__]


def __getattr__(name: str) -> Any:
    if name.endswith(("Stub", "Request", "_pb2", "_pb2_grpc")):
        raise UnsupportedError(f"etcdrpc.{name}: there are no gRPC stubs or requests; see gocore_etcd.Client.raw_call")
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
