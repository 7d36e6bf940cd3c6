"""What the parts of the reference have in common."""

import re
from dataclasses import dataclass, field


@dataclass
class Reference:
    """The reference of one language, or of the command line."""

    title: str
    folder: str
    source: str
    """The path in the repository that the manual links to in order to reach this reference."""
    item_sources: tuple[str, ...] = ()
    """The beginnings of the paths that the manual links to in order to reach one of its items."""
    pages: dict[str, tuple[str, str]] = field(default_factory=dict)
    """The title and the Markdown of each page, by the name of its file. `index.md` comes first."""
    items: dict[str, str] = field(default_factory=dict)
    """The page of each item, by its full name, which is also its anchor."""
    names: dict[str, str] = field(default_factory=dict)
    """The anchor for each name that users write. Empty if the anchors are these names."""
    summaries: dict[str, str] = field(default_factory=dict)
    """A sentence about each page that belongs to a capability."""
    groups: dict[str, list[str]] = field(default_factory=dict)
    """The pages of each capability."""
    undocumented: list[str] = field(default_factory=list)
    """The public calls and types that have no text."""

    def uri(self, page: str) -> str:
        """Return the path of a page in the site's sources."""
        return f"reference/{self.folder}/{page}"

    def navigation(self) -> dict[str, list[object]]:
        """Return its entry in the navigation of MkDocs."""
        entries = {name: {title: self.uri(name)} for name, (title, _) in self.pages.items()}
        groups = [{title: [entries.pop(name) for name in names]} for title, names in self.groups.items()]
        return {f"{self.title} reference": [*entries.values(), *groups]}


def escape(text: str) -> str:
    """Turn plain text with code in backticks into Markdown."""
    parts = re.split(r"(`[^`]+`)", text)
    parts[::2] = [re.sub(r"[\\*\[\]{}|]|\b_", r"\\\g<0>", part).replace("<", "&lt;") for part in parts[::2]]
    return "".join(parts)


def first_sentence(text: str) -> str:
    """Return the first sentence of a text, in one line."""
    return re.split(r"(?<=\.) ", " ".join(text.split("\n\n", maxsplit=1)[0].split()))[0]


def table(heads: tuple[str, str], rows: list[tuple[str, str]]) -> str:
    """Return a table of two columns."""
    return "\n".join(f"| {left} | {right} |" for left, right in [heads, ("---", "---"), *rows])
