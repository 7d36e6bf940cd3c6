"""Converts the Markdown of GitHub, in which the pages are written, to that of MkDocs."""

import re
from collections.abc import Callable
from textwrap import indent

_FENCED = re.compile(r"^( *)(`{3,})(\w*).*\n((?s:.*?))^ *\2$", re.MULTILINE)
_HEADING = re.compile(r"^#+ +(.+)$", re.MULTILINE)
# A line of a paragraph, directly above a list or a table.
_BEFORE_BLOCK = re.compile(r"^([^-|\s\d].*)\n(?=- |1\. |\|)", re.MULTILINE)
# A section that is named after a language, such as "Rust" or "TLS in C".
_LANGUAGE_HEADING = r"### (?:.* in )?(Python|Rust|C|C\+\+) \{#(.+)\}\n"
_LANGUAGE_SECTION = re.compile(rf"^{_LANGUAGE_HEADING}((?s:.*?))(?=^#.* \{{#.+\}}$|\Z)", re.MULTILINE)


def convert(text: str) -> str:
    """Convert a page. Its headings get the anchors that GitHub gives them."""
    anchors: list[str] = []

    def heading(found: re.Match[str]) -> str:
        anchor = plain = re.sub(r"[^\w \-]", "", found[1].lower()).replace(" ", "-")
        number = 0
        while anchor in anchors:
            number += 1
            anchor = f"{plain}-{number}"
        anchors.append(anchor)
        return f"{found[0]} {{#{anchor}}}"

    def prose(part: str) -> str:
        # In a table, GitHub needs a backslash before each bar, even in code.
        part = re.sub(r"`[^`\n]+`", lambda code: code[0].replace("\\|", "|"), part)
        return _BEFORE_BLOCK.sub(r"\1\n\n", _HEADING.sub(heading, part))

    return _with_tabs(_FENCED.sub(_code, map_prose(text, prose)))


def _with_tabs(text: str) -> str:
    """Turn the sections for each language into tabs. Their anchors stand above the tabs."""
    groups: list[list[re.Match[str]]] = []
    for section in _LANGUAGE_SECTION.finditer(text):
        if groups and groups[-1][-1].end() == section.start():
            groups[-1].append(section)
        else:
            groups.append([section])
    for group in reversed([each for each in groups if len(each) > 1]):
        anchors = "".join(f'<span id="{section[2]}"></span>' for section in group)
        tabs = "".join(f'=== "{section[1]}"\n{indent(section[3], "    ")}' for section in group)
        text = f"{text[: group[0].start()]}{anchors}\n\n{tabs}{text[group[-1].end() :]}"
    return text


def map_prose(text: str, change: Callable[[str], str]) -> str:
    """Change the parts of a page that are not blocks of code."""
    parts, end = [], 0
    for block in _FENCED.finditer(text):
        parts += [change(text[end : block.start()]), block[0]]
        end = block.end()
    return "".join([*parts, change(text[end:])])


def _code(block: re.Match[str]) -> str:
    """Drop the words after the language, such as `no_run`, and the lines that rustdoc hides."""
    margin, fence, language, code = block.groups()
    if language == "rust":
        code = re.sub(r"^ *#( .*)?\n", "", code, flags=re.MULTILINE)
    return f"{margin}{fence}{language}\n{code}{margin}{fence}"
