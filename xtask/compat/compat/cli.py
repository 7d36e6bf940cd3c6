"""Compares the commands and flags of the command line program, as `--help` shows them."""

import re
from collections.abc import Iterator
from pathlib import Path

from .tools import TARGET, WORKSPACE, NotCheckedError, run
from .tree import BUILD, Tree

NAME = "gocore-etcd"
_COMMANDS = re.compile(r"^Commands:\n((?:  .*\n)+)", re.MULTILINE)
# The short name, the long name and the value of an option, and the text that belongs to it.
_OPTION = re.compile(r"^  (?:(-\w), | {4})(--[\w-]+)( <| ?\[)?(.*\n(?:(?: {7,}.*)?\n)*)", re.MULTILINE)


def breaks(old: Tree, new: Tree) -> Iterator[str]:
    """Yield what the release accepted and today's program does not."""
    before, after = (set(_uses(_program(tree), [])) for tree in (old, new))
    yield from (f"`{use}` was removed" for use in before - after)


def _program(tree: Tree) -> Path:
    def build() -> Path:
        if tree.root == WORKSPACE:
            # No `--package` is given, so this is the build of the demo and the tests.
            run("cargo", "build", "--locked", "--bin", NAME, "--target-dir", TARGET)
            return TARGET / "debug" / NAME
        # Cargo would take the crates of another tree with the same version number as up to date.
        tree.cargo("clean", "--package=gocore-etcd-core", "--package=gocore-etcd-cli")
        tree.cargo("build", "--package=gocore-etcd-cli")
        return BUILD / "debug" / NAME

    return tree.cached(NAME, build)


def _uses(program: Path, words: list[str]) -> Iterator[str]:
    """Yield a command and those below it: alone, with each flag, and with each listed value of a flag."""
    text, command = run(program, *words, "--help").stdout, " ".join([NAME, *words])
    options = _OPTION.findall(text)
    if not options:
        raise NotCheckedError(f"found no option in `{command} --help`: has its format changed?")
    yield command
    for short, long, value, about in options:
        values = {"": [""], "<": [" VALUE"], "[": ["", " VALUE"]}[value.strip()]
        values += [f" {choice}" for choice in _choices(about)]
        yield from (f"{command} {flag}{each}" for flag in (short, long) if flag for each in values)
    for name in re.findall(r"^  (\S+)", "".join(_COMMANDS.findall(text)), re.MULTILINE):
        if name != "help":
            yield from _uses(program, [*words, name])


def _choices(about: str) -> list[str]:
    if listed := re.search(r"\[possible values: (.*?)\]", about):
        return listed[1].split(", ")
    return re.findall(r"^ +- ([\w-]+)", about.partition("Possible values:")[2], re.MULTILINE)
