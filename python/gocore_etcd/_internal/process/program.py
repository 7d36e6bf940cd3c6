"""What operators are told about this program: its name, and whether it crashes."""

from __future__ import annotations

import os
import sys
import threading
import traceback
from typing import Final

_MAIN_FUNCTIONS: Final = {("__main__", "<module>"), ("runpy", "_run_module_as_main")}
"""The main module, and what starts it for ``python -m`` and imports its package before."""


def name() -> str:
    """Return the name of the script or module that the interpreter runs. Empty if there is none, as with ``-c``."""
    main = sys.modules.get("__main__")
    module: str = getattr(getattr(main, "__spec__", None), "name", "__main__")
    if module != "__main__":
        return module.removesuffix(".__main__")
    arguments: list[str] = getattr(sys, "argv", None) or [""]
    if arguments[0] == "-m" and len(sys.orig_argv) > len(arguments):
        # The package of the module is still being imported.
        return sys.orig_argv[-len(arguments)].removeprefix("-m")
    script = "" if arguments[0] in ("-c", "-") else os.path.basename(arguments[0].rstrip("/"))  # noqa: PTH119
    return script.encode(errors="replace").decode()


def is_crashing() -> bool:
    """Return whether an exception is being handled, as in ``finally``, or has ended the main module.

    SystemExit and Ctrl-C do not count.
    """
    return isinstance(sys.exception(), Exception) or (has_crashed() and not threading.main_thread().is_alive())


def has_crashed() -> bool:
    """Return whether such an exception has left the main module. An interactive interpreter goes on after one."""
    if not isinstance(getattr(sys, "last_value", None), Exception) or hasattr(sys, "ps1"):
        return False
    # uWSGI, tkinter and pytest also record exceptions as the last one, and go on.
    frame = getattr(getattr(sys, "last_traceback", None), "tb_frame", None)
    if frame is None or frame.f_back is not None:
        return False
    # The main module need not be the outermost frame: a frozen executable starts it with a launcher.
    frames = (frame for frame, _ in traceback.walk_tb(sys.last_traceback))
    return any((frame.f_globals.get("__name__"), frame.f_code.co_name) in _MAIN_FUNCTIONS for frame in frames)
