"""The text of a failure, in a form that the native module and any log accept. Refusing it would lose the failure."""

from __future__ import annotations

import sys
import traceback
import weakref
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable

    from gocore_etcd._native import ConfigManager

_managers: Final[set[weakref.ref[ConfigManager[Any]]]] = set()
"""Not a ``WeakSet``, which cannot be read while another thread adds to it."""


def mask_secrets_of(manager: ConfigManager[Any]) -> None:
    """Keep the mounted secrets of a manager out of the tracebacks in the log, for as long as it exists."""
    _managers.add(weakref.ref(manager, _managers.discard))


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
    """Return a traceback of the current exception, if logging's own would fail or show a mounted secret."""
    if (error := sys.exception()) is None:
        return None
    try:
        text = "".join(traceback.format_exception(error))
        # Without the frames, whose paths may contain a mounted name of a user by chance.
        messages = without_surrogates("".join(traceback.format_exception(error, limit=0)))
    except Exception:  # noqa: BLE001 - from the exception's `__getattr__`
        frames = "".join(traceback.format_tb(error.__traceback__))
        return _masked(without_surrogates(f"{frames}{type(error).__name__}: {message_of(error)}"))
    encodable = without_surrogates(text)
    if _masked(messages) != messages:
        return _masked(encodable).rstrip()
    return None if encodable == text else encodable.rstrip()


def _masked(text: str) -> str:
    for reference in _managers.copy():
        if (manager := reference()) is not None:
            text = manager.mask_secrets(text) or text
    return text
