"""The reference of the C++ interface: a page for each header.

The overloads of a function are one item. So those that throw, and those with default arguments, share the text of the
one that has a comment.
"""

import re
from collections.abc import Iterable, Iterator
from pathlib import Path

from clang.cindex import AccessSpecifier, Cursor, CursorKind

from . import headers
from .reference import Reference, escape, first_sentence, table

_CLASSES = (CursorKind.CLASS_DECL, CursorKind.STRUCT_DECL, CursorKind.CLASS_TEMPLATE)
_FUNCTIONS = (
    CursorKind.CXX_METHOD,
    CursorKind.CONSTRUCTOR,
    CursorKind.CONVERSION_FUNCTION,
    CursorKind.FUNCTION_DECL,
    CursorKind.FUNCTION_TEMPLATE,
)
_OTHERS = (CursorKind.ENUM_DECL, CursorKind.TYPE_ALIAS_DECL, CursorKind.VAR_DECL)
_INLINE_NAMESPACE = re.compile(r"v\d+_\d+")
_ERROR_PARAMETER = re.compile(r"\bError &error\)")


def read(header: Path) -> Reference:
    """Read the header that includes all others."""
    reference = Reference("C++", "cpp", source="include/gocore_etcd.hpp", item_sources=("include/",))
    declarations = list(_public(headers.parse(header, "-xc++", "-std=c++17"), ["gocore", "etcd"]))
    writer = _Writer(reference, {each.spelling: each for each in declarations if each.kind in _CLASSES})
    by_file: dict[Path, list[Cursor]] = {}
    for declaration in declarations:
        by_file.setdefault(_file(declaration), []).append(declaration)
    pages = {}
    for path, in_file in sorted(by_file.items()):
        title, opening = _title(path), _opening(path)
        page = title.removesuffix(".hpp").replace("/", "-") + ".md"
        blocks = [f"# {title}", headers.markdown(opening, "cpp")]
        for overloads in _by_name(in_file).values():
            blocks += writer.item(overloads, page)
        pages[page] = (title, "\n\n".join(blocks))
        reference.summaries[page] = escape(first_sentence(opening))

    rules = headers.markdown(_opening(header).split("\n\n", maxsplit=1)[-1], "cpp")
    types = ", ".join(f"`{name}`{{.ref}}" for name in sorted(writer.classes) if name not in writer.owners)
    index = [
        "# C++ reference",
        f"`#include <{header.name}>`. Everything is in the namespace `gocore::etcd`. Start at `Client`{{.ref}}.",
        rules,
        f"## Classes\n\n{types}",
    ]
    reference.pages = {"index.md": ("C++", "\n\n".join(index))} | pages
    return reference


class _Writer:
    def __init__(self, reference: Reference, classes: dict[str, Cursor]) -> None:
        self.reference, self.classes = reference, classes
        self.texts: dict[str, list[str]] = {}
        self.owners = {base: name for name in classes for base, text in self._bases(name) if text == f"{base}<{name}>"}
        """For a base such as `WithLocks<Client>`, the class whose functions it has. Users never name such a base."""

    def _bases(self, name: str) -> list[tuple[str, str]]:
        """Return the name and the whole text of the class's documented bases."""
        members = _members(self.classes[name]) if name in self.classes else []
        bases = [each for each in members if each.kind == CursorKind.CXX_BASE_SPECIFIER]
        named = [(base.spelling.partition("<")[0], base.spelling) for base in bases]
        return [(base, text) for base, text in named if base in self.classes]

    def item(self, overloads: list[Cursor], page: str, owner: str = "") -> list[str]:
        """Return the Markdown of all declarations of one name."""
        first = overloads[0]
        name = _name(first)
        full_name, level = (f"{owner}::{name}", 3) if owner else (name, 2)
        texts = [headers.markdown(text, "cpp") for each in overloads if (text := headers.comment_above(each))]
        if not texts and name.endswith("_async") and (blocking := full_name.removesuffix("_async")) in self.texts:
            texts = [f"As `{blocking}`{{.ref}}, without blocking: the handler gets the result.", *self.texts[blocking]]
        self.texts[full_name] = texts
        # The text of a class says how it is created and assigned.
        if not texts and name not in (owner, "operator="):
            self.reference.undocumented.append(full_name)
        if name in self.owners:
            return [
                f"## Functions of `{self.owners[name]}`",
                *texts,
                *self._class_items(first, page, self.owners[name]),
            ]
        anchor = re.sub(r"[^\w:]", lambda found: f"-{ord(found[0]):x}", full_name)
        self.reference.items[anchor] = page
        self.reference.names[f"gocore::etcd::{full_name}"] = anchor
        if first.kind in _CLASSES:
            fields = [each for each in _members(first) if each.kind == CursorKind.FIELD_DECL]
            body, definitions = headers.fields(fields, "cpp")
            heading = headers.item(level, full_name, anchor, f"{self._class_head(first)}{body};", "cpp")
            return [heading, *texts, *definitions, *self._inherited(name), *self._class_items(first, page, full_name)]
        return [headers.item(level, full_name, anchor, _code(overloads), "cpp"), *texts]

    def _class_items(self, cursor: Cursor, page: str, owner: str) -> list[str]:
        members = [each for each in _members(cursor) if each.kind in _CLASSES + _FUNCTIONS + _OTHERS]
        return [block for overloads in _by_name(members).values() for block in self.item(overloads, page, owner)]

    def _class_head(self, cursor: Cursor) -> str:
        bases = ", ".join(f"public {base}" for base, _ in self._bases(cursor.spelling) if base not in self.owners)
        head = f"{'struct' if cursor.kind == CursorKind.STRUCT_DECL else 'class'} {cursor.spelling}"
        return f"{head} : {bases}" if bases else head

    def _inherited(self, name: str) -> list[str]:
        """Return links to the functions that the bases of the class have."""
        rows = []
        for base, _ in self._bases(name):
            functions = _by_name(each for each in _members(self.classes[base]) if each.kind in _FUNCTIONS)
            owner = self.owners.get(base, base)
            for each in filter(str.isidentifier, functions):
                self.reference.names.setdefault(f"gocore::etcd::{name}::{each}", f"{owner}::{each}")
            links = ", ".join(f"`{owner}::{each}`{{.ref}}" for each in functions if each != base)
            rows += [(_title(_file(self.classes[base])), links)] if links else []
        return [table(("from", "further functions"), rows)] if rows else []


def _public(scope: Cursor, namespaces: list[str]) -> Iterator[Cursor]:
    """Yield the declarations in the nested namespaces and in that of the version, without those of `detail`."""
    for cursor in scope.get_children():
        if namespaces:
            if cursor.kind == CursorKind.NAMESPACE and cursor.spelling == namespaces[0]:
                yield from _public(cursor, namespaces[1:])
        elif cursor.kind == CursorKind.NAMESPACE and _INLINE_NAMESPACE.fullmatch(cursor.spelling):
            yield from _public(cursor, [])
        elif cursor.kind in _CLASSES + _FUNCTIONS + _OTHERS and cursor.semantic_parent.kind == CursorKind.NAMESPACE:
            is_only_announced = cursor.kind in _CLASSES and not cursor.is_definition()
            if not is_only_announced:
                yield cursor


def _file(cursor: Cursor) -> Path:
    return Path(cursor.location.file.name).resolve()


def _title(header: Path) -> str:
    """Return the path below include/gocore_etcd, such as `kv/txn.hpp`."""
    return f"{header.parent.name}/{header.name}" if header.parents[1].name == "gocore_etcd" else header.name


def _members(cursor: Cursor) -> list[Cursor]:
    return [each for each in cursor.get_children() if each.access_specifier == AccessSpecifier.PUBLIC]


def _name(cursor: Cursor) -> str:
    """Return the name. That of a template's constructor comes with the template's parameters."""
    return re.sub(r"^(\w+)<\w.*>$", r"\1", cursor.spelling)


def _by_name(cursors: Iterable[Cursor]) -> dict[str, list[Cursor]]:
    by_name: dict[str, list[Cursor]] = {}
    for cursor in cursors:
        by_name.setdefault(_name(cursor), []).append(cursor)
    return by_name


def _code(overloads: list[Cursor]) -> str:
    """Return the declarations. Those that throw come first, as most programs use them."""
    declarations = [f"{_without_body(each)};" for each in overloads]
    reporting = [each for each in declarations if _ERROR_PARAMETER.search(each)]
    others = [each for each in declarations if each not in reporting]
    if reporting and others:
        return "\n".join(["// Throws Error:", *others, "// Sets `error`:", *reporting])
    return "\n".join(declarations)


def _without_body(cursor: Cursor) -> str:
    """Return the declaration. libclang skips the bodies of all functions but those that are constexpr."""
    text, depth = headers.source(cursor), 0
    for token in re.finditer(r"[(){]|\s:\s", text) if cursor.kind in _FUNCTIONS else ():
        if token[0] in "()":
            depth += 1 if token[0] == "(" else -1
        elif depth == 0:
            return text[: token.start()].rstrip()
    return text


def _opening(header: Path) -> str:
    """Return the comment at the beginning of a header."""
    return headers.without_markers(header.read_text().split("\n#", maxsplit=1)[0])
