"""The capabilities by which the pages of the C and C++ references are grouped."""

from fnmatch import fnmatchcase

from mkdocs.exceptions import PluginError

from .reference import Reference, table

# Patterns for the names of the pages, in the order in which they are shown. The first that matches counts.
# The page of a C++ header in a folder is named after both: kv-txn for kv/txn.hpp.
_PAGES = {
    "Client": (
        "client config configuration *error* duration *cancel* handles subscription* dispatch* closing* log version"
    ),
    "Keys and watches": "keys* kv *entr* common-put *range* pages *presence *previous* kv-view *watch*",
    "Transactions": "*transactions kv-txn* guards",
    "Leases and published keys": "lease *lease* *publish* *publication",
    "Locks and jobs": "lock lock* common-lock_like common-held contenders *loss* jobs",
    "Elections": "election election* leader* candidacy",
    "Services": "services descriptor registry registry* *registration* discovery discovery* service*",
    "Settings and documents": "typed_config_manager config*manager config_manager* config_source config*",
    "Cluster": "cluster cluster* member* raw*",
}


def group(reference: Reference) -> None:
    """Group the pages in the navigation, and list them on the first page."""
    remaining = list(reference.summaries)
    title, index = reference.pages["index.md"]
    contents = []
    for capability, patterns in _PAGES.items():
        pages: list[str] = []
        for pattern in patterns.split():
            pages += [page for page in remaining if fnmatchcase(page, f"{pattern}.md")]
            remaining = [page for page in remaining if page not in pages]
        if pages:
            reference.groups[capability] = pages
            rows = [(f"[{reference.pages[page][0]}]({page})", reference.summaries[page]) for page in pages]
            contents += [f"### {capability}", table(("page", "about"), rows)]
    if remaining:
        raise PluginError(f"{reference.title}: add {', '.join(remaining)} to a capability in {__file__}")
    reference.pages["index.md"] = (title, "\n\n".join([index, "## Capabilities", *contents]))
