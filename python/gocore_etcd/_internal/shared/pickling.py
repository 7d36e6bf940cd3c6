"""Reads values that an earlier version has pickled."""

from __future__ import annotations

from dataclasses import fields
from typing import Any, TypeVar

T = TypeVar("T")


def with_added_fields(cls: type[T]) -> type[T]:
    """Decorate a frozen dataclass with slots that has grown at its end: fields missing in a pickle get defaults."""

    def set_state(self: Any, state: list[object]) -> None:
        for index, field in enumerate(fields(self)):
            object.__setattr__(self, field.name, state[index] if index < len(state) else field.default)

    # Not defined in the class, because `dataclass` replaces it there before Python 3.11.4.
    setattr(cls, "__setstate__", set_state)  # noqa: B010
    return cls
