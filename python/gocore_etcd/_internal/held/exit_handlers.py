"""Recognizes the handlers of a loss that end the process. ``close`` lets the work end before it calls those."""

from __future__ import annotations

import os
from functools import partial
from itertools import pairwise
from types import CodeType


def ends_process(handler: object) -> bool:
    """Whether it is ``os._exit`` or ``os.abort``, or its own code names one of them without asking why it is called."""
    if isinstance(handler, partial):
        handler = handler.func
    code = getattr(handler, "__code__", None)
    if not isinstance(code, CodeType):
        return handler is os._exit or handler is os.abort
    if "loss_reason" in code.co_names or {"_exit", "abort"}.isdisjoint(code.co_names):
        return False
    import dis  # noqa: PLC0415 - few programs need it

    names = pairwise(each.argval for each in dis.get_instructions(code))
    return any(pair in (("os", "_exit"), ("os", "abort")) for pair in names)
