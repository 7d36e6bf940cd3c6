"""Recognizes the handlers of a loss that only end the process. ``close`` lets the work end before it calls those."""

from __future__ import annotations

import logging
import os
from functools import partial
from types import FunctionType, ModuleType
from typing import Final

_EXITS: Final = frozenset({"_exit", "abort"})
_OUTPUT: Final = frozenset({"print", "stderr", "write", "flush", "info", "warning", "error", "critical"})


def ends_process(handler: object) -> bool:
    """Whether it is ``os._exit`` or ``os.abort``, or calls one of them, and apart from that only writes a message.

    A handler that does anything else may have to stop something, so it must not be skipped.
    """
    if isinstance(handler, partial):
        handler = handler.func
    function = getattr(handler, "__func__", handler)
    if not isinstance(function, FunctionType):
        return handler is os._exit or handler is os.abort
    code = function.__code__
    names = set(code.co_names)
    others = [function.__globals__.get(name) for name in names - _EXITS - _OUTPUT]
    only_writes = not code.co_freevars and all(isinstance(each, (ModuleType, logging.Logger)) for each in others)
    return only_writes and os in others and not names.isdisjoint(_EXITS)
