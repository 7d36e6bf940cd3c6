"""What operators are told about this program: its name, and whether it crashes."""

from __future__ import annotations

import os
import sys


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
    """Return whether an exception is being handled, as in ``finally``. SystemExit and Ctrl-C do not count."""
    return isinstance(sys.exception(), Exception)


def has_crashed() -> bool:
    """Return whether such an exception has ended the program. An interactive interpreter goes on after one."""
    return isinstance(getattr(sys, "last_value", None), Exception) and not hasattr(sys, "ps1")
