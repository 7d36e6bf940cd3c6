//! Recognizes secrets by their names and their form. No other file has words for them.
//!
//! Where a wrong guess refuses or drops a value, use [`is_secret_name`] and [`contains_password`]. Where it only hides
//! a value from people, use the broader `may_…` functions.

/// A name that ends with one of these has a secret.
const SECRET_ENDINGS: [&str; 14] = [
    "password",
    "passwd",
    "passphrase",
    "pwd",
    "pw",
    "secret",
    "token",
    "credential",
    "apikey",
    "accesskey",
    "secretkey",
    "privatekey",
    "signingkey",
    "encryptionkey",
];

/// A name that ends with one of these may have a secret.
const SUSPECT_ENDINGS: [&str; 3] = ["key", "keys", "authorization"];

/// A path that contains one of these may lead to a secret.
const SUSPECT_PARTS: [&str; 8] = ["pass", "pwd", "secret", "token", "credential", "private", "auth", "dsn"];

/// In a connection string, a name that ends with one of these has a password.
const CONNECTION_STRING_ENDINGS: [&str; 5] = ["password", "pwd", "accountkey", "accesskey", "secret"];

/// The name without regard to case, `_` and `-`. The words are ASCII.
fn letters(name: &str) -> String {
    name.to_ascii_lowercase().replace(['_', '-'], "")
}

fn ends_with_any(name: &str, endings: &[&str]) -> bool {
    endings.iter().any(|ending| name.ends_with(ending))
}

/// Whether a string under this name is a secret, as under `db_password` or `apiKeys`. A number never is: `max_token`.
pub fn is_secret_name(name: &str) -> bool {
    is_singular(&letters(name)) || is_name_of_secrets(name)
}

/// Whether all strings in a map or list of this name are secrets, as in `tokens`.
pub fn is_name_of_secrets(name: &str) -> bool {
    letters(name).strip_suffix('s').is_some_and(is_singular)
}

fn is_singular(letters: &str) -> bool {
    letters == "pass" || ends_with_any(letters, &SECRET_ENDINGS)
}

/// Whether a secret may follow this text, which ends with a name.
pub fn may_precede_secret(text: &str) -> bool {
    let letters = letters(text);
    is_singular(&letters) || ends_with_any(&letters, &SUSPECT_ENDINGS)
}

/// Whether the value at this path may be a secret.
pub fn may_lead_to_secret(path: &str) -> bool {
    let letters = letters(path);
    may_precede_secret(path) || SUSPECT_PARTS.iter().any(|part| letters.contains(part))
}

/// Whether a value with this path and this text is hidden from people. The words count anywhere in the path.
pub fn may_be_secret(path: &str, text: &str) -> bool {
    may_lead_to_secret(path)
        || letters(path).contains("key")
        || path.split(|c: char| !c.is_ascii_alphabetic()).any(may_precede_secret)
        || may_contain_password(text)
        || contains_pem_key(text)
}

/// Whether a word of the text names a secret that follows, as in `--token X` and `Authorization: Bearer X`.
pub fn names_secret(text: &str) -> bool {
    let before_colon = text.rsplit(':').skip(1).any(may_precede_secret);
    before_colon
        || text.split_whitespace().rev().skip(1).any(announces_secret)
        || (text.contains("://") && names_webhook(text))
}

/// Whether the word after this text may be a secret, as after `--password`.
pub fn announces_secret(text: &str) -> bool {
    let word = text.split_whitespace().next_back().unwrap_or_default().trim_matches(['"', '\'']);
    // An option or a header is certainly a name, so it counts as a path does.
    let is_name = (word.starts_with('-') || word.ends_with(':')) && !word.contains('=');
    may_precede_secret(word)
        || word.eq_ignore_ascii_case("bearer")
        || (is_name && (may_be_secret(word, "") || names_webhook(word)))
}

/// Whether this path leads to a webhook, whose URL is its password.
pub fn names_webhook(path: &str) -> bool {
    letters(path).contains("webhook")
}

/// Whether the string has a key in PEM format, or is any PEM file in base64.
pub fn contains_pem_key(string: &str) -> bool {
    (string.contains("-----BEGIN") && string.contains(" KEY")) || string.contains("LS0tLS1CRUdJT")
}

/// Whether the string is a URL with user information, or a connection string with a password.
pub fn contains_password(string: &str) -> bool {
    // A connection string may be an escaped part of a URL.
    let string = string.to_ascii_lowercase().replace("%3d", "=");
    let is_password = |name: &str| ends_with_any(name.trim_end(), &CONNECTION_STRING_ENDINGS);
    has_user_information(&string) || string.split('=').rev().skip(1).any(is_password)
}

/// Whether the string may contain a password: `user:password@host`, `?token=…`, `host=db password=…`.
pub fn may_contain_password(string: &str) -> bool {
    string.contains(['@', '='])
}

/// An `@` after the host belongs to the path or the query: `https://cdn.example/pkg@2`.
fn has_user_information(string: &str) -> bool {
    let in_url = |rest: &str| {
        let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
        // Passwords are not always escaped. In `user:pass/word@host`, what would be the port is no number.
        let port =
            authority.rsplit_once(':').map_or("", |(_, port)| port.trim_end_matches(|c: char| c.is_ascii_digit()));
        authority.contains('@') || (!port.is_empty() && !authority.ends_with(']') && rest.contains('@'))
    };
    // The URLs of Go's MySQL driver have no scheme: `user:password@tcp(db:3306)/name`.
    let mut before_address = ["@tcp(", "@unix(", "@/"].iter().filter_map(|address| string.split_once(address));
    string.split("://").skip(1).any(in_url)
        || before_address.any(|(user, _)| user.contains(':') && !user.contains("://"))
}

#[cfg(test)]
mod tests;
