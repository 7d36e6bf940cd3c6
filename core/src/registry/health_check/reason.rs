//! Prepares the reason of a failed check for the log. Errors of database drivers and HTTP clients often quote a URL or
//! a connection string.

use crate::base::escape::escape;
use crate::base::secrets::may_precede_secret;

const MAX_CHARS: usize = 400;

const HIDDEN: &str = "***";

/// The reason without colours and credentials, in one line of limited length.
pub(super) fn for_log(reason: &str) -> String {
    // Colours go first, because they can separate a name such as `password` from its value.
    let reason = without_colours(reason);
    let mut words: Vec<String> = reason.split_whitespace().take(MAX_CHARS).map(without_url_secrets).collect();
    // `--password x` in a command line.
    for at in 1..words.len() {
        if words[at - 1].starts_with("--") && may_precede_secret(&words[at - 1]) {
            HIDDEN.clone_into(&mut words[at]);
        }
    }
    let line = escape(without_secret_values(&words.join(" ")));
    match line.char_indices().nth(MAX_CHARS) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}

/// Removes the sequences with which programs format text for a terminal.
fn without_colours(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        rest = after_sequence(rest).unwrap_or_else(|| {
            plain.push(first);
            &rest[first.len_utf8()..]
        });
    }
    plain
}

/// What follows the control sequence (ECMA-48) that `text` starts with, such as `ESC [ 1;31 m`. None if there is none.
fn after_sequence(text: &str) -> Option<&str> {
    // `tput sgr0` also selects the default character set, in one of these ways.
    if let Some(rest) = text.strip_prefix("\x1b(B").or(text.strip_prefix('\x0f')) {
        return Some(rest);
    }
    let parameters = text.strip_prefix("\x1b[").or(text.strip_prefix('\u{9b}'))?;
    parameters.trim_start_matches(|c| matches!(c, '0'..='?')).strip_prefix(|c| matches!(c, '@'..='~'))
}

/// Hides the user information and the query, if the word contains a URL.
fn without_url_secrets(word: &str) -> String {
    let Some((scheme, rest)) = word.split_once("://") else {
        // Python's requests names only the path and the query.
        if let Some((path, _)) = word.split_once('?').filter(|(path, _)| path.starts_with('/')) {
            return format!("{path}?{HIDDEN}");
        }
        // MySQL's `user:password@tcp(db:3306)/name` and Oracle's `user/password@db` have no scheme.
        let user_and_address = word.rsplit_once('@').filter(|(user, _)| user.contains([':', '/']));
        return user_and_address.map_or_else(|| word.to_owned(), |(_, address)| format!("{HIDDEN}@{address}"));
    };
    let (user, rest) = match rest.rsplit_once('@') {
        None => (String::new(), rest),
        // Passwords are not always escaped, so this `@` may end one, or belong to the path or the query.
        Some((before, _)) if before.contains(['/', '?']) => return format!("{scheme}://{HIDDEN}"),
        Some((_, rest)) => (format!("{HIDDEN}@"), rest),
    };
    let address = rest.split_once('?').map_or(rest.to_owned(), |(address, _)| format!("{address}?{HIDDEN}"));
    format!("{scheme}://{user}{address}")
}

/// Hides the value in `password=x`, `'password': 'x y'` and `Authorization: Bearer x`.
fn without_secret_values(line: &str) -> String {
    const QUOTES: [char; 2] = ['"', '\''];
    let (mut shown, mut rest) = (String::new(), line);
    while let Some(at) = rest.find(['=', ':']) {
        let name = rest[..at].trim_end().trim_end_matches(QUOTES);
        shown.push_str(&rest[..=at]);
        rest = &rest[at + 1..];
        if !may_precede_secret(name) {
            continue;
        }
        let value = rest.trim_start();
        let value = ["Bearer ", "Basic "].iter().find_map(|scheme| value.strip_prefix(scheme)).unwrap_or(value);
        shown.push_str(&rest[..rest.len() - value.len()]);
        shown.push_str(HIDDEN);
        rest = match value.chars().next().filter(|first| QUOTES.contains(first)) {
            Some(quote) => value[1..].split_once(quote).map_or("", |(_, after)| after),
            None if value.starts_with('{') => value.split_once('}').map_or("", |(_, after)| after),
            None => value.find([' ', ';']).map_or("", |end| &value[end..]),
        };
    }
    shown + rest
}
