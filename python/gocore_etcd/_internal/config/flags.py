"""The flags of a configuration in an argparse parser. The Rust core names them and converts their values."""

from __future__ import annotations

import argparse
import sys
from functools import partial
from itertools import pairwise
from typing import TYPE_CHECKING, Any, TypeVar

from gocore_etcd._errors import InvalidArgumentError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gocore_etcd import _native

V = TypeVar("V")


class _ExactName(str):
    """The name of a flag that cannot be abbreviated, as in the library's other languages.

    argparse looks for abbreviations with ``startswith``. Otherwise ``--t 5`` would set ``--timeout``, or its error
    would list ``--tls=true``, and each new field could make an abbreviation of the program's own flags ambiguous.
    """

    __slots__ = ()

    def startswith(self, prefix: Any, *bounds: Any) -> bool:
        return len(prefix) <= len("--") and super().startswith(prefix, *bounds)


class _SetFlag(argparse.Action):
    """Passes a flag to the manager. It leaves the namespace alone, where a secret would show in ``repr``."""

    def __init__(self, option_strings: Sequence[str], dest: str, *, store: Callable[[str], None], **options: Any):  # noqa: ANN204
        super().__init__(option_strings, dest, default=argparse.SUPPRESS, **options)
        self._store = store

    def __call__(
        self,
        _parser: argparse.ArgumentParser,
        _namespace: argparse.Namespace,
        values: str | Sequence[Any] | None,
        option_string: str | None = None,
    ) -> None:
        try:
            self._store(values if isinstance(values, str) else (option_string or "").partition("=")[2] or "true")
        except InvalidArgumentError as error:
            raise argparse.ArgumentError(self, str(error).rpartition(f"{self.option_strings[0]}: ")[2]) from None

    def format_usage(self) -> str:
        return self.option_strings[0]


def add_flags(parser: argparse.ArgumentParser, manager: _native.ConfigManager[V]) -> None:
    """Add a group with the flags of a configuration manager."""
    group = parser.add_argument_group("settings")
    without_default = {}
    for flag in manager.flags():
        name, placeholder, description = flag.usage()
        options: dict[str, Any] = {
            "action": _SetFlag,
            "store": partial(manager.set_flag, flag),
            "dest": name,
            "help": description.replace("%", "%%") or None,
        }
        if placeholder:
            group.add_argument(_ExactName(name), metavar=placeholder, **options)
        elif flag.takes_as_value("true"):
            group.add_argument(_ExactName(name), nargs="?", metavar="BOOL", **options)
            without_default[name] = flag
        else:
            # As in the library's other languages, a boolean with a default never takes the next argument.
            group.add_argument(*map(_ExactName, [name, f"{name}=true", f"{name}=false"]), nargs=0, **options)
    if without_default:
        vars(parser)["parse_known_args"] = partial(_parse_known_args, parser.parse_known_args, without_default)


def _parse_known_args(
    parse: Callable[..., Any],
    booleans: dict[str, _native.ConfigFlag],
    args: Sequence[str] | None = None,
    namespace: Any = None,
) -> Any:
    """Keep a boolean from taking a following argument that is no boolean, which argparse has no option for."""
    args = list(sys.argv[1:] if args is None else args)
    for index, (name, following) in enumerate(pairwise(args[: args.index("--")] if "--" in args else args[:])):
        if name in booleans and not booleans[name].takes_as_value(following):
            args[index] = f"{name}=true"
    return parse(args, namespace)
