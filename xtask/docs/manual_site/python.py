"""The reference of the Python package. This chooses the pages, and mkdocstrings fills them."""

from pathlib import Path

import griffe
from griffe import Alias, Object

from .docstrings import Docstrings, public_members
from .reference import Reference, first_sentence, table

_PACKAGE = "gocore_etcd"
# pytest loads this module, so it exports nothing.
_FIXTURES = f"{_PACKAGE}.pytest_plugin"


def read(directory: Path) -> Reference:
    """Read the package in this directory."""
    reference = Reference("Python", "python", source=f"python/{_PACKAGE}", item_sources=(f"python/{_PACKAGE}/",))
    extensions = griffe.load_extensions(Docstrings)
    package = griffe.load(_PACKAGE, search_paths=[directory], allow_inspection=False, extensions=extensions)
    blocking, asynchronous = public_members(package), public_members(package["aio"])
    reference.pages["index.md"] = ("Python", "")

    # The classes that talk to etcd exist in both forms, and get a page each.
    classes = sorted((name for name in asynchronous if name in blocking), key=lambda name: (name != "Client", name))
    rows = []
    for name in classes:
        _page(reference, f"{name}.md", name, [blocking[name]])
        rows.append((f"[`{name}`]({name}.md), [asyncio](aio.{name}.md)", _summary(blocking[name])))
    others = [each for name, each in blocking.items() if name not in classes]
    errors = [each for each in others if each.canonical_path.startswith(f"{_PACKAGE}._errors.")]
    _page(reference, "errors.md", "Errors", errors)
    _page(reference, "values.md", "Values and types", [each for each in others if each not in errors])
    rows += [("[Errors](errors.md)", "The exceptions."), ("[Values and types](values.md)", "Arguments and results.")]

    for module in [*_modules(package), *_modules(package["aio"])]:
        name = module.path.removeprefix(f"{_PACKAGE}.")
        if name == "aio":
            _page(reference, "aio.md", name, [], module)
            for each in classes:
                _page(reference, f"aio.{each}.md", f"aio.{each}", [asynchronous[each]])
        else:
            exported = public_members(module).values()
            members = [each for each in exported if not each.name.startswith("pytest_") and not each.is_module]
            _page(reference, f"{name}.md", name, members, module)
        rows.append((f"[`{module.path}`]({name}.md)", _summary(module)))

    index = ["# Python reference", _text(package), table(("page", "about"), rows)]
    reference.pages["index.md"] = ("Python", "\n\n".join(index))
    return reference


def _modules(package: Object | Alias) -> list[Object]:
    """Return the public modules, that for asyncio last."""
    modules = [each for each in package.members.values() if isinstance(each, Object) and each.is_module]
    public = [each for each in modules if not each.name.startswith("_") and (each.exports or each.path == _FIXTURES)]
    return sorted(public, key=lambda module: (module.name == "aio", module.name))


def _page(
    reference: Reference, page: str, title: str, members: list[Object | Alias], module: Object | None = None
) -> None:
    if len(members) == 1 and not module:
        blocks = [f"::: {members[0].path}\n    options: {{heading_level: 1, show_root_full_path: true}}"]
    else:
        blocks = [f"# {module.path} {{#{module.path}}}", _text(module)] if module else [f"# Python: {title}"]
        blocks += [f"::: {member.path}" for member in members]
    if module:
        reference.items[module.path] = page
    for member in members:
        _register(reference, page, member, member.path)
    reference.pages[page] = (title, "\n\n".join(blocks))


def _register(reference: Reference, page: str, item: Object | Alias, path: str) -> None:
    reference.items[path] = page
    is_call = item.is_class or item.is_function or "property" in item.labels
    if is_call and not item.has_docstring:
        reference.undocumented.append(path)
    for name, member in public_members(item).items() if item.is_class else ():
        _register(reference, page, member, f"{path}.{name}")


def _text(item: Object | Alias) -> str:
    return item.docstring.value if item.docstring else ""


def _summary(item: Object | Alias) -> str:
    return first_sentence(_text(item))
