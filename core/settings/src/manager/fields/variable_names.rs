//! How the names of environment variables are spelled: `{PREFIX}_{PATH}`, as in the Go package go-core/etcd. No I/O.

use crate::tree::letter_case::normalize_name;

/// The possible names of the variable for the value at a path, in order of precedence. The fields `max_connections` and
/// `maxConnections` are read from `…_MAX_CONNECTIONS`, or else from `…_MAXCONNECTIONS`, which the Go package uses for
/// its field `MaxConnections`.
pub(crate) fn names_of(prefix: &str, path: &[String]) -> [String; 3] {
    let (prefix, path) = (variable_prefix(prefix), path.iter());
    [str::to_owned, split_camel_case, normalize_name].map(|spell| {
        let words: Vec<_> = path.clone().map(|key| spell(key)).collect();
        let name = words.join("_").to_uppercase();
        let has_other_separator = name.contains('.') || name.contains('-');
        prefix.clone() + &if has_other_separator { name.replace(['.', '-'], "_") } else { name }
    })
}

/// The common prefix of all variable names. A trailing underscore in `prefix` is accepted, as many libraries expect it.
pub(super) fn variable_prefix(prefix: &str) -> String {
    let prefix = prefix.replace('-', "_").to_uppercase();
    if prefix.is_empty() || prefix.ends_with('_') { prefix } else { prefix + "_" }
}

/// What follows the prefix of the variables in the name of a secret's file. An extension alone is no name: `shop.env` is
/// a file of the program `shop`, and not its setting `env`.
pub(crate) fn without_prefix<'a>(file: &'a str, prefix: &str) -> Option<&'a str> {
    const SEPARATORS: [char; 4] = ['_', '-', '.', '/'];
    let prefix = Some(prefix.trim_end_matches('_')).filter(|prefix| !prefix.is_empty())?;
    let (start, rest) = file.split_at_checked(prefix.len())?;
    let words = |name: &str| name.replace(SEPARATORS, "_").to_uppercase();
    let is_extension = rest.strip_prefix('.').is_some_and(|after_dot| !after_dot.contains(SEPARATORS));
    let has_prefix = rest.starts_with(SEPARATORS) && !is_extension && words(start) == words(prefix);
    has_prefix.then(|| rest.trim_start_matches(SEPARATORS))
}

/// Separates the words of a name in camel case: `maxConns` is `max_Conns`, and `HTTPPort` is `HTTP_Port`.
pub(crate) fn split_camel_case(key: &str) -> String {
    let mut name = String::new();
    let mut before = '_';
    let mut rest = key.chars().peekable();
    while let Some(c) = rest.next() {
        let is_last_capital = before.is_uppercase() && rest.peek().is_some_and(|next| next.is_lowercase());
        if c.is_uppercase() && (before.is_lowercase() || before.is_ascii_digit() || is_last_capital) {
            name.push('_');
        }
        name.push(if matches!(c, '.' | '-') { '_' } else { c });
        before = c;
    }
    name
}
