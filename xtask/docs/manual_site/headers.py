"""Reads the headers with libclang, and turns their comments into Markdown."""

import re
import subprocess
import textwrap
from functools import cache
from pathlib import Path

from clang.cindex import Cursor, Diagnostic, Index, TranslationUnit

from .reference import escape

# A name of the C interface, or a member of a C++ class, outside of backticks.
_NAME = re.compile(r"(`[^`]+`)|\b((?:gocore_etcd|GOCORE_ETCD)_\w+|[A-Z]\w+::\w+)")
_PARTS = re.compile(r"(?:^|(?<=\.)\s)(Ownership|Threads|Errors):")
# A reference to a section of the C header's opening comment, which is the first page of the reference.
_SECTION_REFERENCE = re.compile(r"(?<=\bSee\s)[A-Z]+(?:\s[A-Z]+)+(?=\.)")


def parse(header: Path, *arguments: str) -> Cursor:
    """Parse a header, with its macros and comments but without the bodies of functions."""
    # libclang comes without the compiler's own headers, such as stddef.h.
    builtin = subprocess.check_output(["cc", "-print-file-name=include"], text=True).strip()
    options = TranslationUnit.PARSE_SKIP_FUNCTION_BODIES | TranslationUnit.PARSE_DETAILED_PROCESSING_RECORD
    unit = Index.create().parse(str(header), [*arguments, "-isystem", builtin], options=options)
    for problem in unit.diagnostics:
        # A standard library that is newer than libclang may have errors. They do not change our declarations.
        is_ours = Path(str(problem.location.file)).is_relative_to(header.parent)
        if problem.severity >= (Diagnostic.Error if is_ours else Diagnostic.Fatal):
            raise ValueError(str(problem))
    return unit.cursor


@cache
def _content(path: str) -> bytes:
    return Path(path).read_bytes()


def source(cursor: Cursor) -> str:
    """Return the declaration as it is written, from the beginning of its line."""
    start = cursor.extent.start
    text = _content(start.file.name)[start.offset - start.column + 1 : cursor.extent.end.offset]
    return textwrap.dedent(text.decode()).rstrip()


def comment_above(cursor: Cursor) -> str:
    """Return the text of the comment with `/*` or `///` that ends in the line above the declaration."""
    start = cursor.extent.start
    above = _content(start.file.name)[max(0, start.offset - 20_000) : start.offset - start.column + 1]
    lines = above.decode(errors="ignore").splitlines()
    if lines and lines[-1].endswith("*/"):
        first = max(number for number, line in enumerate(lines) if line.lstrip().startswith("/*"))
    else:
        first = 1 + max(
            (number for number, line in enumerate(lines) if not line.lstrip().startswith("///")), default=-1
        )
    return without_markers("\n".join(lines[first:]))


def without_markers(comment: str) -> str:
    """Return the text of a comment."""
    comment = textwrap.dedent(comment).strip().removesuffix("*/")
    return re.sub(r"^(/\*| \*|///?|  ) ?", "", comment, flags=re.MULTILINE).strip()


def markdown(text: str, language: str) -> str:
    """Turn the text of a comment into Markdown. Indented paragraphs are code."""
    paragraphs = []
    for paragraph in re.split(r"\n{2,}", text):
        if paragraph.startswith("    "):
            paragraphs.append(f"```{language}\n{textwrap.dedent(paragraph)}\n```")
        elif paragraph.startswith("```"):
            paragraphs.append(paragraph)
        elif titled := re.match(r"([A-Z][A-Z ]+)\n((?s:  .*))", paragraph):
            paragraphs += [f"## {titled[1].capitalize()}", markdown(textwrap.dedent(titled[2]), language)]
        else:
            prose = _NAME.sub(lambda found: found[1] or f"`{found[2]}`{{.ref}}", escape(paragraph))
            prose = re.sub(r"^([^-\s].*)\n(?=- )", r"\1\n\n", prose, flags=re.MULTILINE)
            prose = _SECTION_REFERENCE.sub(_section_link, prose)
            paragraphs.append(_PARTS.sub(r"\n\n**\1:**", prose).strip())
    return "\n\n".join(paragraphs)


def _section_link(found: re.Match[str]) -> str:
    words = found[0].lower().split()
    return f"[{' '.join(words).capitalize()}](index.md#{'-'.join(words)})"


def item(level: int, name: str, anchor: str, code: str, language: str) -> str:
    """Return the heading of an item, and its declaration."""
    return f"{'#' * level} `{name}` {{#{anchor}}}\n\n```{language}\n{code}\n```"


def fields(cursors: list[Cursor], language: str) -> tuple[str, list[str]]:
    """Return the body of a struct with these fields, and the Markdown of their comments."""
    # The fields of one declaration have the same beginning, and the last has the whole text.
    declarations: dict[int, list[Cursor]] = {}
    for cursor in cursors:
        declarations.setdefault(cursor.extent.start.offset, []).append(cursor)
    body = "".join(textwrap.indent(f"{source(group[-1])};\n", "    ") for group in declarations.values())
    definitions = [
        definition(", ".join(f"`{each.spelling}`" for each in group), text, language)
        for group in declarations.values()
        if (text := comment_above(group[0]))
    ]
    return f" {{\n{body}}}" if body else "", definitions


def definition(term: str, text: str, language: str) -> str:
    """Return an entry of a list of definitions."""
    return f"{term}\n:   {textwrap.indent(markdown(text, language), '    ').lstrip()}"
