//! Finds the layer that has set a value, for the program, for reports and for refusals. No I/O.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use crate::manager::fields::environment::variable_at;
use crate::manager::layers::Stack;
use crate::manager::merge::{merge_into, with_key_spelling_of};
use crate::manager::setup::Settings;
use crate::tree::letter_case::Matching;
use crate::tree::path::{Node, Path, value_at};
use crate::tree::raw_value::{RawMap, RawValue};
use common::secrets::is_secret_name;

/// How many paths of a reason are looked up.
const MAX_PATHS: usize = 10;

/// The path of each value of the merged layers, with the name of the layer that has set it.
pub(crate) fn of_all_values(stack: &Stack, settings: &Settings) -> BTreeMap<String, String> {
    let (merged, layers) = merged_with_layers(stack);
    let mut origins = BTreeMap::new();
    for (key, value) in &merged.entries {
        visit_values(value, &mut vec![key.clone()], &layers, &mut |keys, layer| {
            let name = layer_name(layer.unwrap_or_default(), keys, stack, settings);
            origins.insert(Path::of(keys).to_string(), name.to_owned());
        });
    }
    origins
}

/// What users know a layer by, if it sets the value at `keys`.
pub(crate) fn layer_name<'a>(layer: usize, keys: &[String], stack: &'a Stack, settings: &'a Settings) -> &'a str {
    let Some(above_defaults) = layer.checked_sub(1) else { return "default" };
    match stack.sources.get(above_defaults) {
        Some(source) => settings.sources[*source].name(),
        None if layer + 1 == stack.layers.len() => "override",
        None if layer > stack.variables => variable_in(layer, keys, stack).unwrap_or("flag"),
        None => variable_in(layer, keys, stack).unwrap_or("environment"),
    }
}

/// The flag or variable of such a layer that sets the value at `keys`.
fn variable_in<'a>(layer: usize, keys: &[String], stack: &'a Stack) -> Option<&'a str> {
    match layer.cmp(&stack.variables) {
        Ordering::Greater => variable_at(&stack.flag_names, keys),
        Ordering::Equal => variable_at(&stack.variable_names, keys),
        // The program's class has read these variables, and does not tell their names.
        Ordering::Less => None,
    }
}

/// The steps of `merge`: its result, and each layer with the keys of the result.
pub(crate) fn merged_with_layers(stack: &Stack) -> (RawMap, Vec<RawMap>) {
    let (mut merged, mut layers) = (RawMap::default(), Vec::new());
    for layer in &stack.layers {
        let respelled = with_key_spelling_of(layer, &merged, &stack.names);
        merge_into(&mut merged, respelled.clone());
        layers.push(respelled);
    }
    (merged, layers)
}

/// Such as `; server.port is set in /etc/app.yaml`, for each path with which a part of `why` starts. Says nothing of
/// defaults, or of variables and flags, which the refusal names already. Prints only keys of the document, because
/// the reason may start with a secret.
pub(crate) fn describe(why: &str, stack: &Stack, settings: &Settings) -> String {
    let (merged, layers) = merged_with_layers(stack);
    let name_of = |layer: usize| match stack.sources.get(layer.checked_sub(1)?) {
        Some(source) => Some(settings.sources[*source].name()),
        None => (layer + 1 == layers.len()).then_some("the program's overrides"),
    };
    let describe_value = |(mut keys, value)| {
        let mut found = BTreeSet::new();
        visit_values(value, &mut keys, &layers, &mut |_, layer| found.extend(layer));
        let names: Vec<_> = found.into_iter().filter_map(name_of).collect();
        (!names.is_empty()).then(|| format!("; {} is set in {}", path_text(&keys), names.join(" and ")))
    };
    values_named_in(why, &merged).filter_map(describe_value).collect::<BTreeSet<_>>().into_iter().collect()
}

/// The flags, or else the environment variables, that have set the values which `why` names.
pub(crate) fn blamed(why: &str, stack: &Stack) -> Option<String> {
    let (merged, layers) = merged_with_layers(stack);
    // `- 1`: the variables that the program's class has read precede the others, and the overrides are last.
    let variables_and_flags = stack.variables - 1..layers.len() - 1;
    let mut names_by_layer = BTreeMap::<_, BTreeSet<_>>::new();
    for (mut keys, value) in values_named_in(why, &merged) {
        visit_values(value, &mut keys, &layers, &mut |keys, layer| {
            if let Some(layer) = layer.filter(|layer| variables_and_flags.contains(layer)) {
                let name = variable_in(layer, keys, stack).map(str::to_owned);
                let name = name.unwrap_or_else(|| format!("for {}", path_text(keys)));
                names_by_layer.entry(layer).or_default().insert(name);
            }
        });
    }
    let (layer, names) = names_by_layer.pop_last()?;
    let kind = if layer > stack.variables { "flag" } else { "environment variable" };
    Some(format!("the {kind} {}", Vec::from_iter(names).join(", ")))
}

/// A path ends at the name of a secret, because the keys of a map of secrets may be secrets too.
pub(crate) fn path_text(keys: &[String]) -> String {
    let shown = keys.iter().position(|key| is_secret_name(key)).map_or(keys.len(), |at| at + 1);
    Path::of(&keys[..shown]).to_string()
}

/// The paths with which the parts of a reason start: `server.port: expected u16, found a string; mode: …`. A validator
/// may also pass on the error of a getter, which ends with its path.
pub(crate) fn paths_in(why: &str) -> impl Iterator<Item = Path> {
    why.split("; ").filter_map(|part| match part.split_once(": ")? {
        ("config.get", detail) => Some(Path::parse(detail.rsplit_once(" key=")?.1)),
        (path, _) => Some(Path::parse(path)),
    })
}

/// The values at the first [paths of a reason](paths_in), with their keys.
fn values_named_in<'a>(why: &str, merged: &'a RawMap) -> impl Iterator<Item = (Vec<String>, &'a RawValue)> {
    paths_in(why).take(MAX_PATHS).filter_map(|path| find(path, merged))
}

/// The keys and the value at a path. pydantic puts the name of a union's member after that of its field, so a step that
/// is no key is skipped. But as the last step below a map, it is a value that nobody has set.
fn find(mut path: Path, merged: &RawMap) -> Option<(Vec<String>, &RawValue)> {
    loop {
        let (keys, value, Path(rest)) = path.follow(&merged.entries, Matching::Loose);
        let value = value?;
        if rest.is_empty() || value.entries().is_none() {
            return Some((keys, value));
        }
        let below = rest.get(1..).filter(|below| !below.is_empty())?;
        path = Path([&Path::of(&keys).0[..], below].concat());
    }
}

/// Calls `visit` with `keys` and the highest layer that has `value` there. For a map, does so for each of its values.
fn visit_values(
    value: &RawValue,
    keys: &mut Vec<String>,
    layers: &[RawMap],
    visit: &mut dyn FnMut(&[String], Option<usize>),
) {
    let highest = |fits: &dyn Fn(&RawValue) -> bool| {
        layers.iter().rposition(|layer| value_at(&layer.entries, keys).is_some_and(fits))
    };
    match value {
        RawValue::Map(map) if map.is_overridden_by_null || map.entries.is_empty() => visit(keys, highest(&|_| true)),
        RawValue::Map(map) => {
            for (key, value) in &map.entries {
                keys.push(key.clone());
                visit_values(value, keys, layers, visit);
                keys.pop();
            }
        }
        _ => visit(keys, highest(&|other| other == value).or_else(|| highest(&|_| true))),
    }
}
