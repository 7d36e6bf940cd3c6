"""Converts the Markdown of GitHub, in which the pages are written, to that of MkDocs."""

import re
from collections.abc import Callable
from textwrap import indent

_FENCED = re.compile(r"^( *)(`{3,})(\w*).*\n((?s:.*?))^ *\2$", re.MULTILINE)
_HEADING = re.compile(r"^#+ +(.+)$", re.MULTILINE)
# A line of a paragraph, directly above a list or a table.
_BEFORE_BLOCK = re.compile(r"^([^-|\s\d].*)\n(?=- |1\. |\|)", re.MULTILINE)
# A section that is named after a language, such as "Rust" or "TLS in C".
_LANGUAGE_HEADING = r"### (?:.* in )?(Python|Rust|C|C\+\+|Node\.js|Java|LuaJIT) \{#(.+)\}\n"
_LANGUAGE_SECTION = re.compile(rf"^{_LANGUAGE_HEADING}((?s:.*?))(?=^#.* \{{#.+\}}$|\Z)", re.MULTILINE)
# The section of a guide that has its first example in the other languages, and the text before these.
_OTHER_LANGUAGES = re.compile(r"^## In other languages \{#(.+)\}\n((?s:.*?))^(### (?s:.*?))(?=^## |\Z)", re.MULTILINE)


def anchor_of(heading: str) -> str:
    """Return the anchor that GitHub gives to the first heading with this text."""
    return re.sub(r"[^\w \-]", "", heading.lower()).replace(" ", "-")


def convert(text: str) -> str:
    """Convert a page. Its headings get the anchors that GitHub gives them."""
    anchors: list[str] = []

    def heading(found: re.Match[str]) -> str:
        anchor = plain = anchor_of(found[1])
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

    return _with_tabs(_with_first_example_in_tabs(_FENCED.sub(_code, map_prose(text, prose))))


def _with_first_example_in_tabs(text: str) -> str:
    """Move the section "In other languages" up to the page's first example in Python, as tabs beside it."""
    others = _OTHER_LANGUAGES.search(text)
    if not others:
        return text
    text = text[: others.start()] + text[others.end() :]
    example = next(block for block in _FENCED.finditer(text) if block[3] == "python")
    tabs = [("Python", others[1], f"\n{example[0]}\n\n")]
    tabs += [(name, anchor, others[2] + body) for name, anchor, body in _LANGUAGE_SECTION.findall(others[3])]
    return text[: example.start()] + _tabs(tabs) + text[example.end() :]


def _with_tabs(text: str) -> str:
    """Turn the sections for each language into tabs."""
    groups: list[list[re.Match[str]]] = []
    for section in _LANGUAGE_SECTION.finditer(text):
        if groups and groups[-1][-1].end() == section.start():
            groups[-1].append(section)
        else:
            groups.append([section])
    for group in reversed([each for each in groups if len(each) > 1]):
        tabs = _tabs([(section[1], section[2], section[3]) for section in group])
        text = text[: group[0].start()] + tabs + text[group[-1].end() :]
    return text


def _tabs(tabs: list[tuple[str, str, str]]) -> str:
    """Return tabs with these names, anchors and texts. The anchors stand above them."""
    anchors = "".join(f'<span id="{anchor}"></span>' for _, anchor, _ in tabs)
    return f"{anchors}\n\n" + "".join(f'=== "{name}"\n{indent(body, "    ")}' for name, _, body in tabs)


def anchor_tabs(html: str) -> str:
    """Give the anchors above tabs to the tabs themselves, so that the theme selects the one that a link names."""
    for anchors, group in re.findall(r'(<p>(?:<span id="[^"]+"></span>)+</p>)\s*<div [^>]*data-tabs="(\d+):', html):
        html = html.replace(anchors, "")
        for number, anchor in enumerate(re.findall(r'"[^"]+"', anchors), start=1):
            html = html.replace(f'"__tabbed_{group}_{number}"', anchor)
    # Without spaces, the search reads the names of the tabs as one word.
    return html.replace("</label><label", "</label> <label")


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
