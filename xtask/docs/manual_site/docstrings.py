"""An extension of griffe that turns the package's docstrings into Markdown, and completes those for asyncio."""

import re
from collections.abc import Iterator

from griffe import Alias, Docstring, Extension, Module, Object

_ROLE = re.compile(r":(?:attr|class|data|exc|func|meth|mod):`~?([^`]+)`")
_DOCTEST = re.compile(r"^>>> .*(?:\n.+)*", re.MULTILINE)


class Docstrings(Extension):
    """Changes the docstrings when the package has been read."""

    def on_package(self, *, pkg: Module, **_: object) -> None:
        """Give the asyncio forms the text of the blocking ones, and convert all."""
        for each in _objects(pkg):
            if each.is_class and each.name.startswith("_") and not each.runtime:
                # A base that only type checkers see adds no method.
                each.members.clear()
        if "aio" in pkg.members:
            _complete(pkg["aio"], pkg, set())
        for docstring in filter(None, (each.docstring for each in _objects(pkg))):
            text = _ROLE.sub(r"`\1`{.ref}", docstring.value)
            docstring.value = _DOCTEST.sub(r"```pycon\n\g<0>\n```", text)


def public_members(owner: Object | Alias) -> dict[str, Object | Alias]:
    """Return what a module exports or, without `__all__`, defines; or the public members of a class and its bases."""
    if owner.is_module and owner.exports is not None:
        return {str(name): owner[str(name)] for name in owner.exports}
    members = owner.all_members.items()
    return {
        name: each for name, each in members if not name.startswith("_") and not (owner.is_module and each.is_alias)
    }


def _complete(asynchronous: Object | Alias, blocking: Object | Alias, done: set[str]) -> None:
    """Append the blocking text, without its examples, to that of each member of `asynchronous`."""
    modules = {name: each for name, each in asynchronous.members.items() if not each.is_alias and each.is_module}
    exporting = {name: each for name, each in modules.items() if each.exports}
    for name, member in (public_members(asynchronous) | exporting).items():
        twin = blocking.all_members.get(name)
        if twin is None or member.canonical_path in done or member.canonical_path == twin.canonical_path:
            continue
        done.add(member.canonical_path)
        if member.is_class or member.is_module:
            _complete(member, twin, done)
        if twin.docstring and not member.is_module:
            target = member.final_target if isinstance(member, Alias) else member
            text = _DOCTEST.sub("", twin.docstring.value)
            if target.docstring is None:
                target.docstring = Docstring(text, parent=target)
            elif not text.startswith(target.docstring.value):
                target.docstring.value += f"\n\n**As the blocking form:** {text}"
            else:
                target.docstring.value = text


def _objects(owner: Object) -> Iterator[Object]:
    yield owner
    for member in owner.members.values():
        if isinstance(member, Object):
            yield from _objects(member)
