//! Finds a null that would switch off a boolean whose default is true: most languages take null for false. No I/O.
//!
//! Only a file and a manager's own write are refused for it. A null in etcd applies, because programs already run with
//! what the library has stored there.

use crate::manager::fields::kinds::{Check, nulls_for_true};
use crate::manager::layers::Stack;
use crate::manager::setup::Settings;
use crate::tree::path::{KeyIndex, Path};
use crate::tree::raw_value::RawMap;
use crate::tree::value_kind::ValueKind;

/// Why `merged` is refused, if such a null in it comes from a file.
pub(crate) fn refusal(merged: &RawMap, stack: &Stack, settings: &Settings) -> Option<String> {
    let is_from_file = |path: &Path| {
        let layer = stack.layers.iter().rposition(|layer| path.find(&layer.entries, &settings.names).is_some());
        // The defaults precede the layers of the sources.
        let source = layer.and_then(|layer| stack.sources.get(layer.checked_sub(1)?));
        source.is_some_and(|source| settings.sources[*source].is_file())
    };
    // A blank is a mismatch already.
    let is_blank = |path: &Path| path.find(&merged.entries, &settings.names).is_some_and(|(_, it)| it.is_omitted());
    candidates(merged, settings).find(|path| is_from_file(path) && !is_blank(path)).map(reason)
}

/// Why a write is refused, if it adds such a null to the document of the base.
pub(crate) fn refusal_of_write([before, after]: [&RawMap; 2], settings: &Settings) -> Option<String> {
    let was_null = |path: &Path| {
        path.find(&before.entries, &settings.names).is_some_and(|(_, value)| value.kind() == ValueKind::Null)
    };
    candidates(after, settings).find(|path| !was_null(path)).map(reason)
}

fn candidates(document: &RawMap, settings: &Settings) -> impl Iterator<Item = Path> {
    let is_checked = settings.kind_check() == Some(Check::Kinds);
    let paths = is_checked.then(|| nulls_for_true(document, settings.defaults.nested(), &KeyIndex::new()));
    paths.into_iter().flatten().map(Path::of)
}

fn reason(path: Path) -> String {
    format!("{path}: expected a boolean, found null (write true or false, or remove the key)")
}
