//! Compares names: without regard to case, or also to `_` and `-`.

mod lower_case;

use std::collections::BTreeMap;

use self::lower_case::lower_char;

/// Converts to lower case as Go's `strings.ToLower` does: each code point on its own, with Unicode's simple mapping.
///
/// `str::to_lowercase` considers the neighbours of a Greek sigma and turns `İ` into two code points, so the etcd keys
/// made with it would differ from those that Go programs write.
pub(crate) fn lower(text: &str) -> String {
    if text.is_ascii() { text.to_ascii_lowercase() } else { Matching::Case.letters(text).collect() }
}

/// A name without case, `_` and `-`, for an index of many names.
pub fn normalize_name(name: &str) -> String {
    Matching::Loose.letters(name).collect()
}

/// Which names are the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Matching {
    /// Case does not matter, as for the keys of a document in etcd.
    Case,
    /// Neither do `_` and `-`, as for the fields of a program.
    Loose,
}

impl Matching {
    fn letters(self, name: &str) -> impl Iterator<Item = char> {
        name.chars().filter(move |c| self == Self::Case || !matches!(c, '_' | '-')).map(lower_char)
    }

    pub(crate) fn same(self, one: &str, other: &str) -> bool {
        self.letters(one).eq(self.letters(other))
    }
}

/// The candidate with exactly this name, or else the first whose name differs only in case, `_` and `-`.
pub(crate) fn resolve<T: Copy>(
    name: &str,
    candidates: impl Iterator<Item = T> + Clone,
    name_of: impl Fn(&T) -> &str,
) -> Option<T> {
    let exact = candidates.clone().find(|candidate| name_of(candidate) == name);
    exact.or_else(|| { candidates }.find(|candidate| Matching::Loose.same(name_of(candidate), name)))
}

/// As [`resolve`], for the entries of a map.
pub(crate) fn resolve_key<'a, V>(name: &str, map: &'a BTreeMap<String, V>) -> Option<(&'a String, &'a V)> {
    map.get_key_value(name).or_else(|| resolve(name, map.iter(), |(key, _)| key))
}

#[cfg(test)]
mod tests;
