"""The reference of the command line program, from the `--help` of each command."""

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from .reference import Reference, escape, table

_NAME = "gocore-etcd"
# A title, and the indented or empty lines below it.
_LIST = re.compile(r"^(\w[\w ]*):\n((?:(?: .*)?\n)+)", re.MULTILINE)
# A command, argument or option. Its text follows after two spaces, or in lines that are indented further.
_ENTRY = re.compile(r"^ {2,6}(\S(?:\S| (?! ))*)(.*\n(?:(?: {7,}.*)?\n)*)", re.MULTILINE)


def read(program: Path) -> Reference:
    """Ask the program."""
    reference = Reference("Command line", "command-line", source="cli/src/main.rs", item_sources=("cli/src/",))
    reference.pages["index.md"] = (_NAME, "")
    reference.pages["index.md"] = (_NAME, "\n\n".join(_command(reference, program, [], set())))
    return reference


def _command(reference: Reference, program: Path, words: list[str], inherited: set[tuple[str, str]]) -> Iterator[str]:
    """Yield the Markdown of a command, without the options that the commands above it have shown."""
    text = subprocess.check_output([program, *words, "--help"], text=True, env={})
    name, page = " ".join([_NAME, *words]), f"{words[0]}.md" if words else "index.md"
    anchor = name.replace(" ", "-")
    reference.items[anchor] = page
    reference.names[name] = anchor
    yield f"{'#' * max(1, len(words))} {name} {{#{anchor}}}"
    if text.startswith("Usage:"):
        reference.undocumented.append(name)

    commands, shown = [], set(inherited)
    parts = _LIST.split(text)
    for prose, title, lines in zip(parts[::3], [*parts[1::3], ""], [*parts[2::3], ""], strict=True):
        yield from map(_paragraph, filter(None, prose.strip().split("\n\n")))
        entries = [(term, " ".join(about.split())) for term, about in _ENTRY.findall(lines)]
        entries = [entry for entry in entries if entry not in inherited and entry[0] != "help"]
        reference.undocumented += [f"{name} {term}" for term, about in entries if not about]
        if title == "Commands":
            commands = [term for term, _ in entries]
            rows = [
                (f"[`{term}`]({page if words else term + '.md'}#{anchor}-{term})", escape(about))
                for term, about in entries
            ]
        else:
            shown.update(entries)
            rows = [(f"`{term}`", escape(about)) for term, about in entries]
        if rows:
            yield table((title.lower(), ""), rows)
    if len(words) == 1:
        yield f"The options for the connection are those of [`{_NAME}`](index.md)."

    for command in commands:
        blocks = _command(reference, program, [*words, command], shown)
        if words:
            yield from blocks
        else:
            reference.pages[f"{command}.md"] = (command, "\n\n".join(blocks))


def _paragraph(text: str) -> str:
    if code := re.match(r"(Usage|Examples?): ((?s:.*))", text):
        lines = "\n".join(line.strip() for line in code[2].splitlines())
        return f"{code[1]}:\n\n```sh\n{lines}\n```"
    return escape(text)
