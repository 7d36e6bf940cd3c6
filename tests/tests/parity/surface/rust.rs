//! The public functions of the core's public types.

use std::collections::BTreeSet;

use super::{files, read, workspace_path};

/// The types that `lib.rs` exports.
fn types() -> BTreeSet<String> {
    let root = read(&workspace_path("core/src/lib.rs"));
    let exports = root.lines().filter_map(|line| line.strip_prefix("pub use ")?.split_once("::"));
    let words = exports.flat_map(|(_, names)| names.split(|c: char| !c.is_alphanumeric()));
    words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

/// `Type::function` for each public function, wherever it is implemented.
pub(crate) fn functions() -> BTreeSet<String> {
    let (types, mut found) = (types(), BTreeSet::new());
    // The module `bridge` is for the C and Python bindings, and has no documentation for users.
    let sources = files(&workspace_path("core"), "rs").into_iter().filter(|path| !path.components().any(is_bridge));
    for file in sources {
        let mut impl_type = None;
        // The same holds for hidden functions.
        for line in read(&file).replace("#[doc(hidden)]\n    pub ", "").lines() {
            if let Some(rest) = line.strip_prefix("impl") {
                let after_params = rest.starts_with('<').then(|| rest.split_once("> ").map_or("", |(_, rest)| rest));
                let name = after_params.unwrap_or(rest.trim_start()).split([' ', '{', '<']).next().unwrap_or_default();
                impl_type = types.contains(name).then(|| name.to_owned());
            }
            let item =
                line.strip_prefix("    pub ").map(|line| line.replace("const fn", "fn").replace("async fn", "fn"));
            if let (Some(name), Some(signature)) = (&impl_type, item.as_ref().and_then(|line| line.strip_prefix("fn ")))
            {
                found.insert(format!("{name}::{}", signature.split(['(', '<']).next().unwrap_or_default()));
            }
        }
    }
    found
}

fn is_bridge(part: std::path::Component<'_>) -> bool {
    part.as_os_str() == "bridge"
}
