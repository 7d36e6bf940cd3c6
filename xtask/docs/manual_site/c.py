"""The reference of the C interface: a page for each topic among the sections of the C headers."""

import re
from pathlib import Path

from clang.cindex import Cursor, CursorKind

from . import headers
from .reference import Reference, escape, first_sentence

_SECTION = re.compile(rb"^/\* ={10,}\n \* (.+)\n((?s:.*?))\*/", re.MULTILINE)


def read(header: Path, *further: Path) -> Reference:
    """Read the header, and the sections of further ones."""
    reference = Reference("C", "c", source="include/gocore_etcd.h", item_sources=("include/",))
    topics: dict[str, list[str]] = {}
    for each in (header, *further):
        _add_sections(reference, each, topics)

    opening = headers.without_markers(header.read_bytes().decode().split("*/", maxsplit=1)[0])
    # The first two paragraphs name the file, and say what writes it.
    rules = headers.markdown(opening.split("\n\n", maxsplit=2)[-1], "c")
    reference.pages["index.md"] = ("C", f"# C reference\n\n`#include <{header.name}>`. {rules}")
    reference.pages |= {_page(topic): (topic, "\n\n".join(blocks)) for topic, blocks in topics.items()}
    return reference


def _add_sections(reference: Reference, header: Path, topics: dict[str, list[str]]) -> None:
    """Add the Markdown of each section to its topic. The section "Lock: callbacks" continues the topic "Lock"."""
    content = header.read_bytes()
    declarations = _declarations(header)
    sections = list(_SECTION.finditer(content))
    for section, end in zip(sections, [*(each.start() for each in sections[1:]), len(content)], strict=True):
        topic, _, part = section[1].decode().partition(": ")
        text = headers.without_markers("/*" + section[2].decode().removeprefix(" *"))
        reference.summaries.setdefault(_page(topic), escape(first_sentence(text)))
        blocks = topics.setdefault(topic, [f"# C: {topic}"])
        blocks += [f"## {part[0].upper()}{part[1:]}"] if part else []
        blocks.append(headers.markdown(text, "c"))
        for cursor in (each for each in declarations if section.end() <= each.location.offset < end):
            blocks.append(_item(reference, cursor, _page(topic), level=3 if part else 2))


def _page(topic: str) -> str:
    return topic.lower().replace(" ", "-") + ".md"


def _declarations(header: Path) -> list[Cursor]:
    """Return one declaration of each name, in the order of the header. Names that end with `_` are private."""
    unit = headers.parse(header, "-xc", "-std=c11")
    kinds = (CursorKind.ENUM_DECL, CursorKind.TYPEDEF_DECL, CursorKind.FUNCTION_DECL, CursorKind.MACRO_DEFINITION)
    by_name: dict[str, Cursor] = {}
    for cursor in unit.get_children():
        if cursor.kind in kinds and str(cursor.location.file) == str(header) and not cursor.spelling.endswith("_"):
            by_name.setdefault(cursor.spelling, cursor)
    return sorted(by_name.values(), key=lambda cursor: cursor.location.offset)


def _item(reference: Reference, cursor: Cursor, page: str, level: int) -> str:
    name, text = cursor.spelling, headers.comment_above(cursor)
    reference.items[name] = page
    if not text:
        reference.undocumented.append(name)
    code = headers.source(cursor) + ("" if cursor.kind == CursorKind.MACRO_DEFINITION else ";")
    members: list[str] = []
    if head := re.match(r"#define \w+(\(.*?\)|(?= \w+_\())", code):
        # The body of a macro with parameters, or of one that calls a private macro, tells the reader nothing.
        code = head[0]
    elif cursor.kind == CursorKind.ENUM_DECL:
        code = f"enum {name};"
        for value in cursor.get_children():
            reference.items[value.spelling] = page
            term = f"`{value.spelling}`{{#{value.spelling}}} = {value.enum_value}"
            members.append(headers.definition(term, headers.comment_above(value), "c"))
    elif cursor.kind == CursorKind.TYPEDEF_DECL and "{" in code:
        body, members = headers.fields(list(cursor.underlying_typedef_type.get_canonical().get_fields()), "c")
        code = f"typedef struct {name}{body} {name};"
    return "\n\n".join([headers.item(level, name, name, code, "c"), headers.markdown(text, "c"), *members])
