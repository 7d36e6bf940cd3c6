//! The path of a value in a document, as people write it and as messages print it.
//!
//! Dots separate names. An item of a list is `servers.0` or `servers[0]`. A name with a dot is `kubernetes\.io/os`, or
//! `"kubernetes.io/os"` as a JSON string, which may contain anything.

mod key_index;
mod list;
mod search;

use std::fmt;

pub(crate) use self::key_index::KeyIndex;
pub(crate) use self::list::PathList;
pub use self::search::{Node, value_at};
use super::letter_case::Matching;
use common::error::printable;
use common::secrets::{contains_password, is_secret_name};

/// The steps from the top of a document to a value. `Debug` prints it in quotes.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Path(pub(crate) Vec<Step>);

/// The key of a map, or the index of an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) name: String,
    /// Whether it is in brackets, and so no key. Other digits are an index if they meet a list.
    pub(crate) is_index: bool,
}

impl Path {
    /// The path with these keys.
    pub fn of(keys: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self(keys.into_iter().map(|key| Step { name: key.into(), is_index: false }).collect())
    }

    /// As [`Path::of`], for a message. The keys of a map of secrets may be secrets too.
    pub(crate) fn without_secrets(keys: &[&str]) -> Self {
        let last_shown = keys.iter().position(|key| is_secret_name(key)).unwrap_or(keys.len());
        Self::of(keys.iter().enumerate().map(|(at, key)| match at > last_shown || contains_password(key) {
            true => "***".to_owned(),
            false => printable(key.as_bytes()),
        }))
    }

    /// Reads any text. Quotes, brackets and backslashes that have no meaning where they are belong to the name.
    pub fn parse(text: &str) -> Self {
        let (mut steps, mut rest) = (Vec::new(), Some(text));
        while let Some(text) = rest {
            let (name, indexes);
            (name, indexes, rest) = quoted_name(text).unwrap_or_else(|| plain_name(text));
            steps.push(Step { name, is_index: false });
            steps.extend(indexes.into_iter().rev().map(|digits| Step { name: digits.to_owned(), is_index: true }));
        }
        Self(steps)
    }

    /// The names with dots between them and without escapes, as in a key of etcd.
    pub fn flat(&self) -> String {
        self.0.iter().map(|step| step.name.as_str()).collect::<Vec<_>>().join(".")
    }

    /// The path as it is written if the steps from `at` on are one name: `levels."sqlalchemy.pool"`.
    pub(crate) fn with_one_name_from(&self, at: usize) -> String {
        let (above, name) = self.0.split_at(at);
        let dot = if above.is_empty() { "" } else { "." };
        format!("{}{dot}{}", Self(above.to_vec()), serde_json::Value::from(Self(name.to_vec()).flat()))
    }

    /// Whether this leads to the value at `outer` or into it, without regard to case, `_` and `-`.
    pub(crate) fn starts_with(&self, outer: &Self) -> bool {
        let (own, outer) = (self.flat(), outer.flat());
        let mut own = own.split('.');
        outer.split('.').all(|name| own.next().is_some_and(|own| Matching::Loose.same(own, name)))
    }
}

/// A key as it is written in a path.
pub fn key_in_path(key: &str) -> String {
    Path::of([key]).to_string()
}

/// A name, the indexes after it (the last one first), and the text after the next dot.
type Part<'a> = (String, Vec<&'a str>, Option<&'a str>);

fn quoted_name(text: &str) -> Option<Part<'_>> {
    let mut strings = serde_json::Deserializer::from_str(text).into_iter::<String>();
    let name = text.starts_with('"').then(|| strings.next())??.ok()?;
    let after = &text[strings.byte_offset()..];
    let (after, rest) = after.split_once('.').map_or((after, None), |(after, rest)| (after, Some(rest)));
    let (other, indexes) = split_indexes(after);
    other.is_empty().then_some((name, indexes, rest))
}

fn plain_name(text: &str) -> Part<'_> {
    let dot = text.match_indices('.').map(|(at, _)| at).find(|at| !text[..*at].ends_with('\\'));
    let part = &text[..dot.unwrap_or(text.len())];
    let (name, indexes) = Some(split_indexes(part)).filter(|(name, _)| !name.is_empty()).unwrap_or((part, Vec::new()));
    (name.replace("\\.", "."), indexes, dot.map(|at| &text[at + 1..]))
}

/// The name, and the indexes after it, the last one first. `[-1]` is an index too, although it selects no item.
pub(crate) fn split_indexes(mut text: &str) -> (&str, Vec<&str>) {
    let mut indexes = Vec::new();
    while let Some((before, digits)) = text.strip_suffix(']').and_then(|text| text.rsplit_once('['))
        && index(digits.strip_prefix('-').unwrap_or(digits)).is_some()
    {
        indexes.push(digits);
        text = before;
    }
    (text, indexes)
}

/// The item of a list that a name selects.
pub fn index(name: &str) -> Option<usize> {
    name.parse().ok().filter(|_| !name.starts_with('+'))
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, Step { name, is_index }) in self.0.iter().enumerate() {
            let dot = if at == 0 { "" } else { "." };
            match name {
                _ if *is_index => write!(f, "[{name}]")?,
                _ if name.is_empty() || name.contains(|c: char| matches!(c, '[' | '"' | '\\') || c.is_control()) => {
                    write!(f, "{dot}{}", serde_json::Value::from(name.as_str()))?;
                }
                _ => write!(f, "{dot}{}", name.replace('.', "\\."))?,
            }
        }
        Ok(())
    }
}

impl fmt::Debug for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{self}\"")
    }
}

#[cfg(test)]
mod tests;
