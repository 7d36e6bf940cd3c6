//! Collects the licences of all libraries that a package contains into one text.
//!
//! The texts come from the sources in cargo's registry, and for the standard library from the Rust toolchain. A build
//! has already downloaded all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use serde_json::Value;

use crate::cargo::output_of;
use crate::paths::workspace;

/// The name of the licence file in packages.
pub const THIRD_PARTY_FILE_NAME: &str = "THIRD_PARTY_LICENSES";

/// Files with licences and notices start with one of these, in any case.
const LICENCE_FILE_PREFIXES: [&str; 6] = ["licen", "copying", "copyright", "notice", "unlicense", "authors"];

/// The licences of all crates that cargo links into this package of the workspace for a target such as
/// `aarch64-apple-darwin`, and of the standard library. Each text appears once, with the names of the packages that use
/// it.
///
/// # Errors
/// A message for the user, for example if a package has no licence text.
pub fn third_party(package: &str, target: &str) -> Result<String> {
    let linked = ["tree", "--locked", "--package", package, "--target", target, "--edges", "normal,no-proc-macro"];
    let linked = cargo(&[&linked[..], &["--prefix", "none", "--no-dedupe", "--format", "{p}"]].concat())?;
    let metadata = cargo(&["metadata", "--locked", "--format-version=1", "--filter-platform", target])?;
    let metadata: Value = serde_json::from_str(&metadata)?;
    let known: BTreeMap<_, _> = metadata["packages"].as_array().into_iter().flatten().map(Package::new).collect();

    let mut texts = BTreeMap::<String, Vec<String>>::new();
    // A line is "tokio v1.2.3", followed by the path if the crate is not from a registry.
    let linked: BTreeSet<_> = linked.lines().map(|line| line.split(" (").next().unwrap_or_default()).collect();
    for name in linked {
        let package = known.get(name).with_context(|| format!("cargo metadata has no {name}"))?;
        if package.is_in_workspace {
            continue;
        }
        // If a package lacks the text, another package from the same repository may have it.
        let siblings =
            known.values().filter(|other| other.repository.is_some() && other.repository == package.repository);
        let found = std::iter::once(package)
            .chain(siblings)
            .map(Package::texts)
            .find(|texts| !texts.as_ref().is_ok_and(Vec::is_empty));
        let found = found.or_else(|| apache_text(package, known.values()).map(|text| Ok(vec![text])));
        for text in found.with_context(|| format!("{name} ({}) has no licence text", package.licence))?? {
            texts.entry(text).or_default().push(format!("{name} ({})", package.licence));
        }
    }
    texts.insert(standard_library()?, vec!["the Rust standard library (MIT OR Apache-2.0)".to_owned()]);

    let mut sections: Vec<_> = texts.into_iter().map(|(text, names)| (names.join("\n"), text)).collect();
    sections.sort_unstable();
    let rule = "=".repeat(80);
    let sections: Vec<_> =
        sections.into_iter().map(|(names, text)| format!("{rule}\n{names}\n{rule}\n\n{text}\n")).collect();
    Ok(format!("{package} contains the libraries named below. Their licences:\n\n{}", sections.join("\n")))
}

/// The Apache licence, if it is among those that `package` may be used under. Its terms name no author, so the copy of
/// any other package will do.
fn apache_text<'a>(package: &Package, others: impl Iterator<Item = &'a Package>) -> Option<String> {
    const END: &str = "END OF TERMS AND CONDITIONS";
    package.licence.split(" OR ").find(|licence| *licence == "Apache-2.0")?;
    let is_apache = |text: &String| text.trim_start().starts_with("Apache License") && text.contains("Version 2.0");
    let mut texts = others.filter_map(|other| other.texts().ok()).flatten().filter(is_apache);
    texts.find_map(|text| Some(format!("{}{END}", text.split_once(END)?.0)))
}

struct Package {
    licence: String,
    repository: Option<String>,
    is_in_workspace: bool,
    sources: PathBuf,
}

impl Package {
    /// Returns the package with its name and version in the form of `cargo tree`.
    fn new(metadata: &Value) -> (String, Self) {
        let field = |name: &str| metadata[name].as_str().unwrap_or_default().to_owned();
        let package = Self {
            licence: field("license"),
            repository: metadata["repository"].as_str().map(str::to_owned),
            is_in_workspace: metadata["source"].is_null(),
            sources: PathBuf::from(field("manifest_path")).parent().map(Path::to_owned).unwrap_or_default(),
        };
        (format!("{} v{}", field("name"), field("version")), package)
    }

    fn texts(&self) -> Result<Vec<String>> {
        let mut texts = Vec::new();
        collect(&self.sources, &mut texts).with_context(|| self.sources.display().to_string())?;
        Ok(texts)
    }
}

/// Collects the licences in a directory and below it. Subdirectories may contain third-party sources with their own
/// licences.
fn collect(folder: &Path, texts: &mut Vec<String>) -> std::io::Result<()> {
    let mut entries = fs::read_dir(folder)?.collect::<Result<Vec<_>, _>>()?;
    entries.sort_unstable_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().to_lowercase());
        if entry.file_type()?.is_dir() {
            collect(&path, texts)?;
        } else if LICENCE_FILE_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) && !name.ends_with(".rs") {
            texts.push(normalized(&String::from_utf8_lossy(&fs::read(path)?)));
        }
    }
    Ok(())
}

/// Removes differences in line endings, and empty lines at the start and the end.
fn normalized(text: &str) -> String {
    let lines: Vec<_> = text.lines().map(str::trim_end).collect();
    lines.join("\n").trim_matches('\n').to_owned()
}

/// The licence of the standard library, converted from the toolchain's HTML page. Some distributions do not include
/// that page.
fn standard_library() -> Result<String> {
    let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    let sysroot = output_of(rustc.current_dir(workspace()).args(["--print", "sysroot"]))?;
    let page = Path::new(sysroot.trim()).join("share/doc/rust/COPYRIGHT-library.html");
    let Ok(page) = fs::read_to_string(page) else {
        return Ok("Copyright The Rust Project Developers: https://github.com/rust-lang/rust".to_owned());
    };
    let mut text = String::new();
    for part in page.split_once("<body>").map_or(&*page, |(_, body)| body).split('<') {
        text.push_str(part.split_once('>').map_or(part, |(_, text)| text));
    }
    for (entity, character) in [("&#60;", "<"), ("&#62;", ">"), ("&#34;", "\""), ("&#39;", "'"), ("&#38;", "&")] {
        text = text.replace(entity, character);
    }
    let mut text = normalized(&text);
    while text.contains("\n\n\n") {
        text = text.replace("\n\n\n", "\n\n");
    }
    Ok(text)
}

fn cargo(args: &[&str]) -> Result<String> {
    // If a developer has set this variable, `cargo tree` would list the whole workspace.
    output_of(crate::cargo::cargo(args).env_remove("CARGO_RESOLVER_FEATURE_UNIFICATION"))
}
