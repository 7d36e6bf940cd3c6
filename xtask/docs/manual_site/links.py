"""Leads the links of the manual to pages of the site, links names in the reference, and finds broken links.

A page of docs/ links to files of the repository, so that it works on GitHub. On the site, a link to the source of an
interface leads to its reference, and to one item if the link's text is a name in backticks. Every other file or folder
gets a page with a copy.
"""

import html
import posixpath
import re
import subprocess
from functools import cache
from pathlib import Path
from urllib.parse import unquote, urlsplit

from mkdocs.exceptions import PluginError

from .github import anchor_of, map_prose
from .reference import Reference

COPIES = "repository/"
_LINK = re.compile(r"\[((?:[^\[\]`]|`[^`]*`)+)\]\((?![a-z]+:|#)([^)\s#]+)(#[^)\s]*)?\)")
_HEADING_OR_NAME = re.compile(r'<h\d id="([^"]+)"|<code class="ref">([^<]+)</code>')
_CITATION = re.compile(r'"([^"<>]+)"\s+in\s+(?:<code>)?docs/([\w/-]+)\.md(?:</code>)?')


class Linker:
    """Rewrites the links of pages."""

    def __init__(self, root: Path, references: list[Reference]) -> None:
        self._root, self._references = root, references
        self._linked: list[str] = []

    def pages(self, paths: list[str]) -> dict[str, str]:
        """Return the Markdown of these files of the repository and of all they link to, by its path in the site."""
        self._linked = list(paths)
        # The list grows meanwhile.
        return {self._uri(path): self._page(path) for path in self._linked}

    def _uri(self, path: str) -> str:
        if path.startswith("docs/"):
            return path.removeprefix("docs/")
        # MkDocs and GitHub Pages leave out names that begin with a dot.
        return re.sub(r"/\.", "/_", f"{COPIES}{path.removesuffix('.md')}.md")

    def _page(self, path: str) -> str:
        file = self._root / path
        if file.is_dir():
            files = subprocess.check_output(["git", "ls-files"], cwd=file, text=True).splitlines()
            names = sorted({name.split("/")[0] for name in files})
            text = f"# {path}/\n\n" + "".join(f"- [`{name}`]({file.name}/{name})\n" for name in names)
        elif file.suffix == ".md":
            text = file.read_text()
        else:
            return f"# {path}\n\n`````{file.suffix[1:]}\n{file.read_text(errors='replace').rstrip()}\n`````\n"
        return map_prose(text, lambda prose: _LINK.sub(lambda link: self._rewrite(path, link), prose))

    def _rewrite(self, page: str, link: re.Match[str]) -> str:
        text, anchor = link[1], link[3] or ""
        path = posixpath.normpath(posixpath.join(posixpath.dirname(page), link[2]))
        if not (self._root / path).exists():
            raise PluginError(f"{page}: broken link {link[2]}")
        target = self._in_reference(page, text, path)
        if target is None:
            target = self._uri("docs/index.md" if path == "docs" else path) + anchor
            if path not in self._linked and path != "docs":
                self._linked.append(path)
        return f"[{text}]({posixpath.relpath(target, posixpath.dirname(self._uri(page)) or '.')})"

    def _in_reference(self, page: str, text: str, path: str) -> str | None:
        name = re.fullmatch(r"`([^`(]+)(\(\))?`", text)
        candidates = [each for each in self._references if path.startswith(each.item_sources)]
        if name and candidates and not path.endswith(name[1].rstrip("/")):
            module = path.removeprefix("python/").removesuffix(".py").replace("/", ".")
            target = _find(name[1].replace(" ", "-"), module, candidates)
            if target is None:
                raise PluginError(f"{page}: the reference has no {text}")
            return target
        return next((each.uri("index.md") for each in self._references if each.source == path), None)


def _find(name: str, scope: str, references: list[Reference]) -> str | None:
    """Return the page and anchor of an item. Like Python, look in `scope` first, and then in the scopes around it."""
    parts = scope.split(".")
    for full_name in (".".join([*parts[:length], name]) for length in range(len(parts), -1, -1)):
        for reference in references:
            if full_name in reference.items:
                return f"{reference.uri(reference.items[full_name])}#{full_name}"
    return None


def link_names(content: str, uri: str, references: list[Reference]) -> str:
    """Link the code with the class `ref` in the HTML of a page, if it names another item than its own."""
    references = sorted(references, key=lambda each: not uri.startswith(each.uri("")))
    scope = "gocore_etcd"

    def replace(found: re.Match[str]) -> str:
        nonlocal scope
        if found[1]:
            scope = found[1] if found[1].startswith(("gocore_etcd", "GOCORE_ETCD")) else "gocore_etcd"
            return found[0]
        target = _find(found[2], scope if uri.startswith("reference/python/") else "", references)
        if target is None or target == f"{uri}#{scope}":
            return found[0]
        href = posixpath.relpath(target, posixpath.dirname(uri)).replace(".md#", ".html#")
        return f'<a href="{href}">{found[0]}</a>'

    return _HEADING_OR_NAME.sub(replace, content)


def link_citations(content: str, uri: str) -> str:
    """Link each `"Heading" in docs/page.md` in the HTML of a generated page to that section of the manual."""

    def replace(found: re.Match[str]) -> str:
        heading = " ".join(found[1].split())
        page = posixpath.relpath(f"{found[2]}.html", posixpath.dirname(uri))
        return f'<a href="{page}#{anchor_of(heading)}">{heading}</a>'

    return _CITATION.sub(replace, content)


def broken(site: Path, skipped: str) -> list[str]:
    """Return the links in the built pages, outside of the folder `skipped`, whose file or anchor does not exist."""

    @cache
    def anchors(path: str) -> set[str] | None:
        file = site / path / "index.html" if (site / path).is_dir() else site / path
        if not file.is_file():
            return None
        return set(re.findall(r' id="([^"]+)"', file.read_text())) if file.suffix == ".html" else set()

    found = []
    for page in sorted(str(path.relative_to(site)) for path in site.rglob("*.html")):
        # The page for missing files has absolute links.
        if page.startswith(skipped) or page == "404.html":
            continue
        for link in sorted(set(re.findall(r'<[^<>]* (?:href|src)="([^"]+)"', (site / page).read_text()))):
            url = urlsplit(html.unescape(link))
            path = posixpath.normpath(posixpath.join(posixpath.dirname(page), unquote(url.path))) if url.path else page
            known = set() if url.scheme else anchors(path)
            if known is None or (url.fragment and not url.scheme and unquote(url.fragment) not in known):
                found.append(f"{page}: {link}")
    return found
