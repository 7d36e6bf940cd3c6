//! The log targets of the core are released names: users filter by them, and Python derives its loggers from them.

use std::collections::BTreeSet;

use crate::surface::{files, read, workspace_path};

const CRATE: &str = "gocore_etcd_core";

/// Whether the text after `tracing::` calls a macro that takes its target from the module's path.
fn has_default_target(call: &str) -> bool {
    let arguments = call.trim_start_matches(|c: char| c.is_ascii_lowercase() || c == '_').strip_prefix("!(");
    arguments.is_some_and(|arguments| !arguments.trim_start().starts_with("target:"))
}

#[test]
fn log_targets_keep_their_names() {
    let (root, mut found) = (workspace_path("core/src"), BTreeSet::new());
    for file in files(&root, "rs") {
        let path = file.strip_prefix(&root).expect("below it").with_extension("");
        let names: Vec<_> = path.iter().filter_map(|name| name.to_str()).filter(|name| *name != "mod").collect();
        if names.contains(&"tests") {
            continue;
        }
        let text = read(&file);
        found.extend(text.split('"').filter(|literal| literal.starts_with(CRATE)).map(str::to_owned));
        if text.contains("module_path!") || text.split("tracing::").skip(1).any(has_default_target) {
            found.insert(format!("{CRATE}::{}", names.join("::")));
        }
    }
    let listed: BTreeSet<_> = include_str!("../../data/log_targets.txt").lines().map(str::to_owned).collect();
    let (gone, new) = (&listed - &found, &found - &listed);
    assert!(gone.is_empty(), "keep these with `target: LOG`: {gone:?}");
    assert!(new.is_empty(), "use the file's `LOG`, or add these to tests/data/log_targets.txt: {new:?}");
}
