//! `cargo xtask header`: writes the C headers in `include/` and `ffi/abi/symbols.txt` from the sources of `ffi/`.
//!
//! cbindgen converts types and functions to C. This module adds the introduction and the contents at the top, arranges
//! the items in one section per file in the order of `ffi/sections.txt`, puts the handles first, and adds the `_INIT`
//! macros and those of the version.

mod cdef;
mod contents;
mod item;
mod labels;
mod symbols;
mod version;

use std::fs;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result, anyhow, bail};
use clap::Parser;
use gocore_etcd_release::paths::workspace;

use self::item::{Item, Kind};

const HEADER: &str = "include/gocore_etcd.h";
const CDEF_HEADER: &str = "include/gocore_etcd_cdef.h";
const SYMBOLS: &str = "ffi/abi/symbols.txt";
/// The title of the first section.
const HANDLES: &str = "Handles";

/// Writes include/gocore_etcd.h, include/gocore_etcd_cdef.h and ffi/abi/symbols.txt from the sources.
#[derive(Parser)]
#[command(bin_name = "cargo xtask header")]
struct Options {
    /// Only report whether they are stale
    #[arg(long)]
    check: bool,
}

fn main() -> ExitCode {
    match run(&Options::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("xtask header: {why:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(options: &Options) -> Result<()> {
    if options.check {
        return check();
    }
    let header = generate()?;
    write(HEADER, &header)?;
    write(CDEF_HEADER, &cdef::from_header(&header))?;
    write(SYMBOLS, &symbols::declared_functions(&header))?;
    println!("{HEADER}: {} functions", symbols::declared_functions(&header).lines().count());
    Ok(())
}

/// Fails if a header or the list of symbols is stale. `tests/tests/c_abi/header.rs` compares them with the library.
fn check() -> Result<()> {
    let header = generate()?;
    let (cdef, symbols) = (cdef::from_header(&header), symbols::declared_functions(&header));
    for (path, generated) in [(HEADER, header), (CDEF_HEADER, cdef), (SYMBOLS, symbols)] {
        let found = fs::read_to_string(workspace().join(path)).unwrap_or_default();
        if found != generated {
            bail!("{path} is out of date: run `cargo xtask header`");
        }
    }
    Ok(())
}

fn write(path: &str, text: &str) -> Result<()> {
    let path = workspace().join(path);
    fs::write(&path, text).with_context(|| path.display().to_string())
}

/// A file of `ffi/src`, which becomes a section of the header.
struct Section {
    source: String,
    title: String,
    intro: String,
}

impl Section {
    fn defines(&self, name: &str) -> bool {
        ["const", "struct", "enum", "type", "extern \"C\" fn"].iter().any(|what| {
            let definition = format!("pub {what} {name}");
            self.source.match_indices(&definition).any(|(at, _)| {
                !self.source[at + definition.len()..].starts_with(|c: char| c.is_alphanumeric() || c == '_')
            })
        })
    }
}

fn sections() -> Result<Vec<Section>> {
    let ffi = workspace().join("ffi");
    let read = |path: &Path| fs::read_to_string(path).with_context(|| path.display().to_string());
    let mut sections = Vec::new();
    for file in read(&ffi.join("sections.txt"))?.lines().filter(|line| !line.starts_with('#')) {
        let source = read(&ffi.join("src").join(file))?;
        let head: Vec<_> = source.lines().map_while(|line| line.strip_prefix("//!")).map(str::trim).collect();
        let title = head.first().copied().unwrap_or_default().to_owned();
        let intro = head.get(2..).unwrap_or_default().join("\n");
        sections.push(Section { source, title, intro });
    }
    Ok(sections)
}

fn generate() -> Result<String> {
    let sections = sections()?;
    let root = workspace();
    let config = cbindgen::Config::from_file(root.join("ffi/cbindgen.toml")).map_err(|why| anyhow!(why))?;
    let builder = cbindgen::Builder::new().with_config(config).with_src(root.join("ffi/src/lib.rs"));
    let bindings = builder.generate().context("cbindgen")?;
    let mut text = Vec::new();
    bindings.write(&mut text);
    let items = item::split(&String::from_utf8(text)?);

    let introduction = fs::read_to_string(root.join("ffi/header.txt")).context("ffi/header.txt")?;
    let contents = contents::table([HANDLES].into_iter().chain(sections.iter().map(|section| &*section.title)));
    let mut header = format!("{}\n\n{}\n{PREAMBLE}", item::comment(&introduction), item::comment(&contents));
    header.push_str(&heading(HANDLES, "What a program holds; each is freed by the function of its name."));
    for item in items.iter().filter(|item| item.kind == Kind::Handle) {
        header.push_str(&item.text());
    }
    let mut placed = items.iter().filter(|item| item.kind == Kind::Handle).count();
    for section in &sections {
        let section_items: Vec<&Item> =
            items.iter().filter(|item| item.kind != Kind::Handle && section.defines(&item.name)).collect();
        placed += section_items.len();
        header.push_str(&heading(&section.title, &section.intro));
        if section.defines("gocore_etcd_version") {
            header.push_str(&version::macros()?);
        }
        for kind in [Kind::Constant, Kind::Type, Kind::Function] {
            for item in section_items.iter().filter(|item| item.kind == kind) {
                header.push_str(&item.text());
                header.push_str(&item.init_macro(&items));
            }
        }
    }
    if placed != items.len() {
        bail!("only {} of {} items are in a section", placed, items.len());
    }
    header.push_str(EPILOGUE);
    Ok(header)
}

fn heading(title: &str, intro: &str) -> String {
    let rule = "=".repeat(item::WIDTH - 7);
    let intro = if intro.is_empty() { String::new() } else { format!("\n\n{intro}") };
    format!("\n{}\n", item::comment(&format!("{rule}\n{title}{intro}")))
}

const PREAMBLE: &str = "
#ifndef GOCORE_ETCD_H
#define GOCORE_ETCD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern \"C\" {
#endif
";

const EPILOGUE: &str = "
#ifdef __cplusplus
}
#endif

#endif /* GOCORE_ETCD_H */
";
