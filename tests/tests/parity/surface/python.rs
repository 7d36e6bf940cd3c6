//! The public names of the Python package, in one of its two variants: blocking or asyncio.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::{files, read, workspace_path};

#[derive(Clone, Copy, Debug)]
pub(crate) enum Variant {
    Blocking,
    Asyncio,
}

impl Variant {
    fn folder(self) -> PathBuf {
        match self {
            Self::Blocking => workspace_path("python/gocore_etcd"),
            Self::Asyncio => workspace_path("python/gocore_etcd/aio"),
        }
    }
}

#[derive(Debug, Default)]
struct Class {
    bases: Vec<String>,
    /// The public methods and properties.
    members: BTreeSet<String>,
}

type Classes = BTreeMap<String, Class>;

/// The names in `__all__`, and `Class.member` for each method and property of the classes among them, including
/// inherited ones. Modules that users import separately are included, with their name as a prefix.
pub(crate) fn names(variant: Variant) -> BTreeSet<String> {
    let native = classes(&workspace_path("python/gocore_etcd/_native.pyi"));
    let package = variant_classes(variant);
    let mut found = BTreeSet::new();
    for (file, module) in [("__init__.py", ""), ("config.py", "config.")] {
        for name in exported_names(&variant.folder().join(file)) {
            found.insert(format!("{module}{name}"));
            // Native code has classes with the same names as some of the package's classes, which use them.
            let known = if package.contains_key(&name) { &package } else { &native };
            found.extend(members(&name, known).into_iter().map(|member| format!("{module}{name}.{member}")));
        }
    }
    found
}

fn exported_names(file: &Path) -> Vec<String> {
    let source = read(file);
    let all = source.split_once("__all__ = [").expect("a list").1.split(']').next().unwrap_or_default();
    let names = all.split(',').map(|name| name.trim().trim_matches('"').to_owned());
    names.filter(|name| !name.is_empty()).collect()
}

fn members(name: &str, known: &Classes) -> BTreeSet<String> {
    let Some(class) = known.get(name) else { return BTreeSet::new() };
    let inherited = class.bases.iter().filter(|base| *base != name).flat_map(|base| members(base, known));
    inherited.chain(class.members.iter().cloned()).collect()
}

/// The classes in a variant's own files, and in those that both variants share.
fn variant_classes(variant: Variant) -> Classes {
    let package = Variant::Blocking.folder();
    let directly_in =
        |folder: PathBuf| files(&folder, "py").into_iter().filter(move |path| path.parent() == Some(&*folder));
    let other_variant = match variant {
        Variant::Blocking => "_async.py",
        Variant::Asyncio => "_sync.py",
    };
    let mut internal = files(&package.join("_internal"), "py");
    internal.retain(|path| !path.to_string_lossy().ends_with(other_variant));
    // Of two classes with the same name, the later one counts.
    let sources = internal.into_iter().chain(directly_in(package)).chain(directly_in(variant.folder()));
    sources.flat_map(|path| classes(&path)).collect()
}

/// The source with each list of base classes on the line of its class.
fn join_class_headers(source: &str) -> String {
    let mut parts = source.split("\nclass ");
    let mut joined = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (head, body) = part.split_once(":\n").unwrap_or((part, ""));
        joined += &format!("\nclass {}:\n{body}", head.replace('\n', ""));
    }
    joined
}

fn classes(file: &Path) -> Classes {
    let (mut found, mut current_class) = (Classes::new(), None::<String>);
    for line in join_class_headers(&read(file)).lines() {
        if let Some(rest) = line.strip_prefix("class ") {
            let name = rest.split(['(', ':']).next().unwrap_or_default().to_owned();
            let bases = rest.split_once('(').map_or("", |(_, bases)| bases);
            let bases = bases.split(|c: char| !c.is_alphanumeric() && c != '_').map(str::to_owned).collect();
            found.insert(name.clone(), Class { bases, ..Class::default() });
            current_class = Some(name);
        } else if line.starts_with(char::is_alphabetic) {
            current_class = None;
        }
        let line = line.strip_prefix("    ").map(|line| line.strip_prefix("async ").unwrap_or(line));
        if let (Some(class), Some(signature)) = (&current_class, line.and_then(|line| line.strip_prefix("def "))) {
            let member = signature.split('(').next().unwrap_or_default();
            if !member.starts_with('_') {
                found.entry(class.clone()).or_default().members.insert(member.to_owned());
            }
        }
    }
    found
}
