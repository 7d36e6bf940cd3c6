//! The public functions of the C++ headers.

use std::collections::BTreeSet;

use super::{files, read, workspace_path};

/// `Class::function`, and the free functions. Base classes are counted as the classes that inherit from them.
pub(crate) fn functions() -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for file in files(&workspace_path("include/gocore_etcd"), "hpp") {
        found.extend(functions_in(&read(&file)));
    }
    // `Losable` is the C++ base class of everything that a client holds and can lose.
    let inherited = |function: String| match function.strip_prefix("Losable::") {
        Some(name) => ["Lock", "Leadership", "Lease"].map(|class| format!("{class}::{name}")).to_vec(),
        None => vec![function],
    };
    found.into_iter().flat_map(inherited).collect()
}

fn functions_in(text: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let (mut class, mut public, mut in_detail) = (None, false, false);
    // Attributes are not part of a name.
    let text = text.replace("[[nodiscard]] ", "").replace("__attribute__((visibility(\"default\"))) ", "");
    for line in text.replace("\n    : public ", " : public ").lines() {
        match line.trim_end() {
            "namespace detail {" => in_detail = true,
            "} // namespace detail" => in_detail = false,
            "public:" => public = true,
            "private:" | "protected:" => public = false,
            "};" => class = None,
            _ => {}
        }
        if in_detail {
            continue;
        }
        if let Some((name, is_struct)) = declared_class(line) {
            (class, public) = (Some(name), is_struct);
        } else if let Some(name) = function_name(line, class.is_some()) {
            // A constructor has the name of its class.
            let is_public = class.as_ref().is_none_or(|class| public && *class != name);
            if is_public {
                found.insert(class.as_ref().map_or(name.clone(), |class| format!("{class}::{name}")));
            }
        }
    }
    found
}

/// `Lock` from `class Lock {`, even if its bases are on separate lines. `Client` from `template <typename Client> class
/// WithLocks {`, which is one of its bases. The flag is true for a struct.
fn declared_class(line: &str) -> Option<(String, bool)> {
    let head = line.strip_suffix(['{', ','])?;
    let (template, rest) = head.split_once("class ").map_or((None, None), |(before, rest)| (Some(before), Some(rest)));
    if let (Some(template), Some(rest)) = (template, rest) {
        let parameters = template.strip_prefix("template <typename ").map(|rest| rest.trim_end_matches("> "));
        let is_class = template.is_empty() || parameters.is_some();
        let derived_class = parameters.filter(|_| rest.starts_with("With")).map(str::to_owned);
        let own_name = rest.split([' ', ':']).next().unwrap_or_default().to_owned();
        return is_class.then(|| (derived_class.unwrap_or(own_name), false));
    }
    // A specialization of a template of the standard library has no name of ours.
    let name = head.strip_prefix("struct ").filter(|rest| !rest.starts_with("std::"))?.split([' ', ':']).next()?;
    Some((name.to_owned(), true))
}

/// The name of the function that a line declares. In a class, declarations are indented by one step.
fn function_name(line: &str, in_class: bool) -> Option<String> {
    let indent = if in_class { "    " } else { "" };
    let rest = line.strip_prefix(indent).filter(|rest| rest.starts_with(char::is_alphabetic))?;
    let before = rest.split('(').next().filter(|before| before.len() < rest.len())?;
    let (head, name) = before.rsplit_once([' ', '*', '&'])?;
    let is_name = !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || c == '_');
    let is_declared = !head.contains("operator") && !head.starts_with("return") && !head.contains('=');
    (is_name && is_declared).then(|| name.to_owned())
}
