"""The names of all references, in which names.js looks up a query."""

import re
from collections.abc import Iterator
from pathlib import Path

from .reference import Reference

_CRATE = "gocore_etcd_core"
Name = tuple[str, str, str]
"""The full name of an item, its language, and its address in the site."""


def of_reference(reference: Reference) -> Iterator[Name]:
    """Yield the items of a reference."""
    for name, anchor in (reference.names or {anchor: anchor for anchor in reference.items}).items():
        address = f"{reference.uri(reference.items[anchor]).removesuffix('.md')}.html#{anchor}"
        yield name, reference.title, address


def of_rustdoc(directory: Path) -> Iterator[Name]:
    """Yield the items of the crate and their own methods, without those that implement a trait."""
    crate = directory / _CRATE
    for page, item in re.findall(r'<li><a href="([^"#]+)">([\w:]+)</a>', (crate / "all.html").read_text()):
        name, address = f"{_CRATE}::{item}", f"reference/rust/{_CRATE}/{page}"
        yield name, "Rust", address
        for anchor in re.findall(r'<section id="((?:ty)?method\.\w+)" class="method">', (crate / page).read_text()):
            yield f"{name}::{anchor.partition('.')[2]}", "Rust", f"{address}#{anchor}"
