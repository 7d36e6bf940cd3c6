"""The conditions and operations of a transaction."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Self, TypeAlias

from gocore_etcd import Key

from .etcdrpc import Compare
from .leases import Lease
from .utils import to_bytes


class BaseCompare:  # noqa: PLW1641 - `==` builds a condition
    """A property of a key, or of all keys up to ``range_end``. ``==``, ``!=``, ``<`` or ``>`` makes it a condition."""

    _target: ClassVar[int]

    def __init__(self, key: Key, range_end: Key | None = None) -> None:
        self.key = key
        self.range_end = range_end
        self.op: int | None = None
        self.value: Any = None

    def _with(self, op: int, value: Key | int) -> Self:
        self.op, self.value = op, value
        return self

    def __eq__(self, other: Key | int) -> Self:  # type: ignore[override]
        return self._with(Compare.EQUAL, other)

    def __ne__(self, other: Key | int) -> Self:  # type: ignore[override]
        return self._with(Compare.NOT_EQUAL, other)

    def __lt__(self, other: Key | int) -> Self:
        return self._with(Compare.LESS, other)

    def __gt__(self, other: Key | int) -> Self:
        return self._with(Compare.GREATER, other)

    def build_message(self) -> Compare:
        """Return the condition with its key and operand converted."""
        if self.op is None:
            raise ValueError(f"the condition on {self.key!r} needs ==, !=, < or >")
        operand = to_bytes(self.value) if self._target == Compare.VALUE else int(self.value)
        return Compare(self.op, self._target, to_bytes(self.key), to_bytes(self.range_end or b""), operand)


class Value(BaseCompare):
    """The value of a key."""

    _target = Compare.VALUE


class Version(BaseCompare):
    """How often a key was put since its creation."""

    _target = Compare.VERSION


class Create(BaseCompare):
    """The revision at which a key was created; 0 if it does not exist."""

    _target = Compare.CREATE


class Mod(BaseCompare):
    """The revision of a key's last change."""

    _target = Compare.MOD


@dataclass(eq=False)
class Put:
    """Writes a key."""

    key: Key
    value: str | bytes
    lease: Lease | int | None = None
    prev_kv: bool = False


@dataclass(eq=False)
class Get:
    """Reads a key, or the keys up to ``range_end``."""

    key: Key
    range_end: Key | None = None


@dataclass(eq=False)
class Delete:
    """Deletes a key, or the keys up to ``range_end``."""

    key: Key
    range_end: Key | None = None
    prev_kv: bool = False


@dataclass(eq=False)
class Txn:
    """A nested transaction."""

    compare: Sequence[BaseCompare]
    success: Sequence[Operation] | None = None
    failure: Sequence[Operation] | None = None


Operation: TypeAlias = Put | Get | Delete | Txn


class Transactions:
    """The conditions and operations under the names that ``client.transactions`` has for them."""

    value, version, create, mod = Value, Version, Create, Mod
    put, get, delete, txn = Put, Get, Delete, Txn
