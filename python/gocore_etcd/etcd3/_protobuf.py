"""Encodes and decodes the few messages of etcd for which gocore_etcd has only ``raw_call``."""

from __future__ import annotations

from .exceptions import InternalServerError

_NUMBER, _BYTES = 0, 2
_MORE = 0x80
_MALFORMED = "etcd's response is malformed"


def encode(*fields: tuple[int, int | str]) -> bytes:
    """Encode a message from pairs of a field's number and its value."""
    message = b""
    for number, value in fields:
        if isinstance(value, str):
            message += _varint(number << 3 | _BYTES) + _varint(len(value.encode())) + value.encode()
        else:
            message += _varint(number << 3 | _NUMBER) + _varint(value)
    return message


def _varint(value: int) -> bytes:
    if not 0 <= value < 2**64:
        raise ValueError(f"{value} is not between 0 and 2**64 - 1")
    return bytes([value]) if value < _MORE else bytes([value & 0x7F | _MORE]) + _varint(value >> 7)


class Message:
    """A decoded message, whose fields are read by their numbers."""

    def __init__(self, encoded: bytes) -> None:
        self._encoded, self._position = encoded, 0
        self._numbers: dict[int, int] = {}
        self._bytes: dict[int, list[bytes]] = {}
        while self._position < len(encoded):
            field, kind = divmod(self._read_varint(), 8)
            if kind == _NUMBER:
                self._numbers[field] = self._read_varint()
            elif kind == _BYTES:
                self._bytes.setdefault(field, []).append(self._read(self._read_varint()))
            else:  # etcd's API has no fields of a fixed size
                raise InternalServerError(_MALFORMED)

    def number(self, field: int) -> int:
        """Return an unsigned number."""
        return self._numbers.get(field, 0)

    def strings(self, field: int) -> list[str]:
        """Return a repeated string."""
        return [each.decode(errors="replace") for each in self._bytes.get(field, ())]

    def string(self, field: int) -> str:
        """Return a string."""
        return "".join(self.strings(field)[-1:])

    def messages(self, field: int) -> list[Message]:
        """Return a repeated message."""
        return [Message(each) for each in self._bytes.get(field, ())]

    def message(self, field: int) -> Message:
        """Return a message."""
        return Message(b"".join(self._bytes.get(field, ())))

    def _read(self, length: int) -> bytes:
        start, self._position = self._position, self._position + length
        if self._position > len(self._encoded):
            raise InternalServerError(_MALFORMED)
        return self._encoded[start : self._position]

    def _read_varint(self) -> int:
        value = 0
        for shift in range(0, 64, 7):
            (byte,) = self._read(1)
            value |= (byte & 0x7F) << shift
            if byte < _MORE:
                return value
        raise InternalServerError(_MALFORMED)
