"""The text of a failure, in a form that the native module and any log accept. Refusing it would lose the failure."""

from __future__ import annotations

import sys
import traceback
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable


def without_surrogates(text: str) -> str:
    """Replace what UTF-8 cannot encode, as in the name of a file in Latin-1."""
    return str.encode(text, errors="replace").decode()


def message_of(error: BaseException, describe: Callable[[BaseException], str] = str) -> str:
    """Return the message of an exception of the program; empty if asking for it raises."""
    try:
        return without_surrogates(describe(error))
    except Exception:  # noqa: BLE001 - the program's exception may raise anything
        return ""


def substitute_traceback() -> str | None:
    """Return a traceback of the current exception, if logging could not format or encode its own."""
    if (error := sys.exception()) is None:
        return None
    try:
        text = "".join(traceback.format_exception(error))
    except Exception:  # noqa: BLE001 - from the exception's `__getattr__`
        frames = "".join(traceback.format_tb(error.__traceback__))
        return without_surrogates(f"{frames}{type(error).__name__}: {message_of(error)}")
    encodable = without_surrogates(text)
    return None if encodable == text else encodable.rstrip()
