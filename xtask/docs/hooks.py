"""The hooks that MkDocs calls. They add the reference to the pages of docs/, and check the result.

The modules of `manual_site`:

- `reference`: what the parts of the reference have in common; `python`, `c`, `cpp` and `command_line` write them
- `docstrings`: converts Python's docstrings; `headers`: reads the headers and their comments
- `capabilities`: groups the pages of C and C++; `names`: lists all items for the search
- `github`: converts GitHub's Markdown; `links`: leads links into the repository to pages, and finds broken ones
"""

import json
import shutil
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.plugins import event_priority
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page
from mkdocs.utils import get_relative_url

from manual_site import c, capabilities, command_line, cpp, github, links, names, python
from manual_site.reference import Reference

ROOT = Path(__file__).resolve().parents[2]
RUST_PAGE = """# Rust reference

<a href="gocore_etcd_core/index.html">The documentation of the crate `gocore-etcd-core`</a> is written by rustdoc, and
has a search of its own. Start at <a href="gocore_etcd_core/struct.Client.html">`Client`</a> and
<a href="gocore_etcd_core/struct.ClientConfig.html">`ClientConfig`</a>.
"""
# The scripts that the theme would otherwise load from another host.
MERMAID, SEARCH_WORKER = "mermaid.js", "iframe-worker.js"
# These also describe behaviour that is gone, so a search ranks them low.
RELEASE_NOTES = (f"{links.COPIES}CHANGELOG.md", "reference/upgrading.md")

_references: list[Reference] = []


def on_config(config: MkDocsConfig) -> None:
    """Read the sources, and add the reference to the navigation."""
    headers = ROOT / "include"
    _references[:] = [
        python.read(ROOT / "python"),
        c.read(headers / "gocore_etcd.h", headers / "gocore_etcd_fields.h"),
        cpp.read(headers / "gocore_etcd.hpp"),
        Reference("Rust", "rust", source="core/src/lib.rs", pages={"index.md": ("Rust", RUST_PAGE)}),
        command_line.read(Path(config.extra["program"])),
    ]
    if undocumented := [f"{each.title}: {name}" for each in _references for name in each.undocumented]:
        raise PluginError("these public items have no documentation:\n  " + "\n  ".join(undocumented))
    for reference in _references:
        if reference.summaries:
            capabilities.group(reference)
    config.nav = [*(config.nav or []), *(reference.navigation() for reference in _references)]
    if (Path(config.extra["scripts"]) / SEARCH_WORKER).exists():
        config.extra["polyfills"] = [f"assets/{SEARCH_WORKER}"]


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Add the reference, the copies of linked files, scripts and styles."""
    manual = {file.src_uri: file for file in files.documentation_pages()}
    for uri, text in links.Linker(ROOT, _references).pages([f"docs/{uri}" for uri in manual]).items():
        if uri in manual:
            manual[uri].content_string = github.convert(text)
        else:
            files.append(File.generated(config, uri, content=github.convert(text), inclusion=InclusionLevel.NOT_IN_NAV))
    for reference in _references:
        for name, (_, text) in reference.pages.items():
            files.append(File.generated(config, reference.uri(name), content=text))
    for path in [Path(__file__).with_name("site.css"), *Path(config.extra["scripts"]).glob("*.js")]:
        files.append(File.generated(config, f"assets/{path.name}", abs_src_path=str(path)))
    items = [name for reference in _references for name in names.of_reference(reference)]
    items += names.of_rustdoc(Path(config.extra["rustdoc"]))
    script = Path(__file__).with_name("names.js").read_text()
    files.append(File.generated(config, "assets/names.js", content=f"const NAMES = {json.dumps(items)};\n{script}"))


def on_page_content(html: str, page: Page, **_: object) -> str:
    """Link the names and citations in the reference. In the results of a search, the manual comes first."""
    uri = page.file.src_uri
    # The manual has pages in reference/ too, beside the folders of the generated ones.
    is_generated = any(uri.startswith(reference.uri("")) for reference in _references)
    if is_generated or uri in RELEASE_NOTES:
        page.meta["search"] = {"boost": 0.1 if "/aio" in uri else 0.2}
    elif uri.startswith(links.COPIES):
        page.meta["search"] = {"exclude": True}
    html = links.link_names(github.anchor_tabs(html), uri, _references)
    return links.link_citations(html, uri) if is_generated else html


def on_post_page(output: str, page: Page, config: MkDocsConfig) -> str:
    """Load Mermaid, which has 3 MB, only on the pages with a diagram."""
    if 'class="mermaid"' not in output or not (Path(config.extra["scripts"]) / MERMAID).exists():
        return output
    script = get_relative_url(f"assets/{MERMAID}", page.url)
    return output.replace("</head>", f'<script src="{script}"></script></head>', 1)


@event_priority(-200)
def on_post_build(config: MkDocsConfig) -> None:
    """Add the pages of rustdoc, which has checked its own links. Fail at a broken link in the others."""
    shutil.copytree(config.extra["rustdoc"], Path(config.site_dir, "reference/rust"), dirs_exist_ok=True)
    if broken := links.broken(Path(config.site_dir), skipped="reference/rust/"):
        raise PluginError("broken links:\n  " + "\n  ".join(broken))
