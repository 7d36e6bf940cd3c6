//! Finds modules that use each other in a cycle, or against the order of the core's layers.
//!
//! The modules of one folder must have an order in which each uses only earlier ones. A module may also use what the
//! module around it defines, as a file with methods of that module's type does.
//!
//! Reads the text of the sources: their imports, and the paths that begin with `crate`, `super` or `self`. An import
//! with another name (`as`) or of everything (`*`) counts itself, but paths that go through it are not followed.

use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use gocore_etcd_release::paths::workspace;

/// The folders of the crates that are checked.
const CRATES: &[&str] = &["core", "core/common", "core/settings", "cli", "ffi"];

/// The modules of some folders of the crate in `core`, from the lowest layer to the highest. Each may use only lower
/// layers, so those of one layer, such as the capabilities, do not use each other.
const LAYERS: &[(&str, &str)] = &[
    (
        "",
        "base < transport < protocol < coordination < client < cluster kv lease \
          < config discovery election lock registry < bridge fuzz lock_like",
    ),
    (
        "transport",
        "https timing wire < http2 < error_class server_features token < identity < endpoints < routing < handle \
          < known_cause < unary < streams < upkeep < connect",
    ),
];

/// The same for the crate in `core/settings`.
const LAYERS_OF_SETTINGS: &[(&str, &str)] = &[
    ("formats", "align < yaml < json toml"),
    ("manager", "merge < fields < setup < layers < mistakes < write < engine < typed"),
];

/// The names from the crate's root to a module or an item.
type ItemPath<'a> = Vec<&'a str>;

/// The longest chain of re-exports that is followed. The imports of an inline module count as those of its file, so a
/// chain can appear to be endless.
const MAX_REEXPORTS: usize = 8;

/// For each module, the sibling modules that it uses, each with the first line that uses it.
type Uses<'a> = BTreeMap<ItemPath<'a>, BTreeMap<ItemPath<'a>, String>>;

/// # Errors
/// Names the modules of a cycle, and the lines that make it.
pub(super) fn check() -> Result<()> {
    CRATES.iter().try_for_each(|name| check_crate(name))
}

fn check_crate(name: &str) -> Result<()> {
    let mut files = BTreeMap::new();
    let sources = workspace().join(name).join("src");
    read(&sources, &sources, &mut files).with_context(|| sources.display().to_string())?;
    let layers = match name {
        "core" => LAYERS,
        "core/settings" => LAYERS_OF_SETTINGS,
        _ => &[],
    };
    let against_order = uses_against(layers, &files);
    ensure!(against_order.is_empty(), "not in the order of LAYERS in {}:\n{}", file!(), against_order.join("\n"));
    match cycle(&files) {
        Some(lines) => bail!("modules in {name}/src use each other in a cycle:\n{}", lines.join("\n")),
        None => Ok(()),
    }
}

/// Reads all sources but the tests, by their path below `root`.
fn read(root: &Path, folder: &Path, files: &mut BTreeMap<String, String>) -> std::io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.file_stem().is_some_and(|name| name == "tests") {
            continue;
        }
        if path.is_dir() {
            read(root, &path, files)?;
        } else if let Ok(name) = path.strip_prefix(root) {
            files.insert(name.display().to_string(), fs::read_to_string(&path)?);
        }
    }
    Ok(())
}

/// The lines that use a module which is in no lower layer, or with which a module without a layer is involved.
fn uses_against(layers: &[(&str, &str)], files: &BTreeMap<String, String>) -> Vec<String> {
    let mut lines = Vec::new();
    for (user, used) in uses(files) {
        let folder = user[..user.len() - 1].join("::");
        let Some((_, order)) = layers.iter().find(|(name, _)| *name == folder) else { continue };
        let layer = |module: &[&str]| {
            order.split('<').position(|layer| layer.split_whitespace().any(|name| module.last() == Some(&name)))
        };
        let is_lower = |used: &[&str]| layer(used).zip(layer(&user)).is_some_and(|(used, user)| used < user);
        lines.extend(used.into_iter().filter(|(used, _)| !is_lower(used)).map(|(_, line)| line));
    }
    lines
}

/// The lines that make a cycle, if there is one.
fn cycle(files: &BTreeMap<String, String>) -> Option<Vec<String>> {
    let mut uses = uses(files);
    // Repeatedly remove the modules that use no others. Only those that lead into a cycle remain.
    loop {
        let before = uses.len();
        let left: Vec<_> = uses.keys().cloned().collect();
        uses.values_mut().for_each(|used| used.retain(|module, _| left.contains(module)));
        uses.retain(|_, used| !used.is_empty());
        if uses.len() == before {
            break;
        }
    }
    let (mut module, mut visited) = (uses.keys().next()?, Vec::new());
    while !visited.contains(&module) {
        visited.push(module);
        module = uses[module].keys().next()?;
    }
    let cycle = visited.iter().skip_while(|visited| **visited != module);
    cycle.map(|module| uses[*module].values().next().cloned()).collect()
}

fn uses(files: &BTreeMap<String, String>) -> Uses<'_> {
    let modules: BTreeMap<ItemPath<'_>, &String> = files.keys().map(|file| (module(file), file)).collect();
    let (mut imported, mut found) = (HashMap::new(), Vec::new());
    for (module, file) in &modules {
        for Reference { path, line, is_import } in references(&files[*file]) {
            let Some(path) = absolute(module, &path, &modules) else { continue };
            if is_import && let Some(name) = path.last() {
                imported.insert([&module[..], &[*name]].concat(), path.clone());
            }
            found.push((module, path, format!("  {file}:{line}")));
        }
    }
    let mut uses = Uses::new();
    for (user, path, location) in found {
        let used = defined_in(path, &modules, &imported);
        let common = user.iter().zip(&used).take_while(|(a, b)| a == b).count();
        if let (Some(user), Some(used)) = (user.get(..=common), used.get(..=common)) {
            let line = format!("{location} uses {}", used.join("::"));
            uses.entry(user.to_vec()).or_default().entry(used.to_vec()).or_insert(line);
        }
    }
    uses
}

/// The module of a file.
fn module(file: &str) -> ItemPath<'_> {
    let names = file.trim_end_matches(".rs").split('/');
    names.filter(|name| !matches!(*name, "mod" | "lib" | "main")).collect()
}

/// The module that defines the item with this path, following re-exports.
fn defined_in<'a>(
    mut path: ItemPath<'a>,
    modules: &BTreeMap<ItemPath<'a>, &String>,
    imported: &HashMap<ItemPath<'a>, ItemPath<'a>>,
) -> ItemPath<'a> {
    for _ in 0..MAX_REEXPORTS {
        let module_len = (0..=path.len()).rev().find(|len| modules.contains_key(&path[..*len])).unwrap_or_default();
        match path.get(..=module_len).and_then(|name| imported.get(name)) {
            Some(origin) => path = [&origin[..], &path[module_len + 1..]].concat(),
            None => return path[..module_len].to_vec(),
        }
    }
    ItemPath::new()
}

/// The path from the crate's root. None for a path in another crate.
fn absolute<'a>(
    module: &[&'a str],
    path: &[&'a str],
    modules: &BTreeMap<ItemPath<'a>, &String>,
) -> Option<ItemPath<'a>> {
    let super_count = path.iter().take_while(|name| **name == "super").count();
    let start = match path[0] {
        "crate" => 0,
        "super" | "self" => module.len().saturating_sub(super_count),
        child => modules.contains_key(&[module, &[child]].concat()).then_some(module.len())?,
    };
    let names = path.iter().copied().filter(|name| !matches!(*name, "crate" | "super" | "self"));
    Some(module[..start].iter().copied().chain(names).collect())
}

struct Reference<'a> {
    path: ItemPath<'a>,
    line: usize,
    is_import: bool,
}

/// Finds the imports, and the other paths that begin with `crate`, `super` or `self`.
fn references(text: &str) -> Vec<Reference<'_>> {
    let mut found = Vec::new();
    let mut at = 0;
    let next =
        |at: usize| ["use ", "crate::", "super::", "self::"].iter().filter_map(|start| text[at..].find(start)).min();
    while let Some(start) = next(at).map(|next| at + next) {
        let is_import = text[start..].starts_with("use ");
        let path_start = if is_import { start + "use ".len() } else { start };
        let before = text[..start].rsplit('\n').next().unwrap_or_default().trim_start();
        let is_code = match is_import {
            true => before.is_empty() || before.starts_with("pub"),
            false => !before.starts_with("//") && !before.ends_with("(in ") && !before.ends_with(is_part_of_name),
        };
        if !is_code {
            at = start + 1;
            continue;
        }
        let mut paths = Vec::new();
        at = text.len() - add_paths(&text[path_start..], &mut Vec::new(), &mut paths).len();
        let line = text[..start].matches('\n').count() + 1;
        found.extend(paths.into_iter().map(|path| Reference { path, line, is_import }));
    }
    found
}

/// Reads one path, or several with braces, that continue `prefix`. Returns the rest of the text.
fn add_paths<'a>(text: &'a str, prefix: &mut ItemPath<'a>, paths: &mut Vec<ItemPath<'a>>) -> &'a str {
    if let Some(mut rest) = text.strip_prefix('{') {
        loop {
            rest = rest.trim_start_matches(|c: char| c.is_whitespace() || c == ',');
            match rest.strip_prefix('}') {
                Some(rest) => return rest,
                None if rest.is_empty() => return rest,
                None => rest = add_paths(rest, prefix, paths),
            }
        }
    }
    let end = text.find(|c| !is_part_of_name(c)).unwrap_or(text.len());
    // At least one character, such as the `*` of an import of everything.
    let (name, rest) = text.split_at(end.max(text.chars().next().map_or(0, char::len_utf8)));
    prefix.push(name);
    let rest = match rest.strip_prefix("::") {
        Some(rest) => add_paths(rest, prefix, paths),
        None => {
            paths.push(prefix.clone());
            rest
        }
    };
    prefix.pop();
    rest
}

fn is_part_of_name(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

#[cfg(test)]
mod tests;
