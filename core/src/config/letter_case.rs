//! Compares names without regard to case.

use std::sync::OnceLock;

use icu_casemap::{CaseMapper, CaseMapperBorrowed};

/// Converts to lower case as Go's `strings.ToLower` does: each code point on its own, with Unicode's simple mapping.
///
/// `str::to_lowercase` considers the neighbours of a Greek sigma and turns `İ` into two code points, so the etcd keys
/// made with it would differ from those that Go programs write.
pub(crate) fn lower(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    static MAPPER: OnceLock<CaseMapperBorrowed<'static>> = OnceLock::new();
    let mapper = MAPPER.get_or_init(CaseMapper::new);
    text.chars().map(|c| mapper.simple_lowercase(c)).collect()
}

/// Normalizes a name for comparison without regard to case, `_` and `-`.
pub(crate) fn normalize_name(name: &str) -> String {
    lower(name).replace(['_', '-'], "")
}
