"""Recognizes the handlers of a loss that can only stop work. ``close`` need not wait before it calls those."""

from __future__ import annotations

import sys
from functools import partial
from typing import Final

_STOP_METHODS: Final = (
    ("threading", "Event", "set"),
    ("multiprocessing.synchronize", "Event", "set"),
    ("asyncio", "Event", "set"),
    ("asyncio", "Future", "cancel"),
    ("anyio", "Event", "set"),
    ("anyio", "CancelScope", "cancel"),
    ("gevent.event", "Event", "set"),
)
"""The module, class and name of each method. A module that the program has not imported has no instances."""


def only_stops(handler: object) -> bool:
    """Whether the handler sets an event or cancels a task."""
    if isinstance(handler, partial):
        handler = handler.func
    owner, name = getattr(handler, "__self__", None), getattr(handler, "__name__", None)
    return any(
        name == method and isinstance(owner, getattr(sys.modules.get(module), kind, ()))
        for module, kind, method in _STOP_METHODS
    )
