//! The error of a conversion. Its text never contains a value, which may be a secret.

use std::fmt;

use serde::de::{Expected, Unexpected};

use crate::tree::path::{Path, Step};
use crate::tree::value::{Map, Value};
use common::secrets::is_secret_name;

const MASK: &str = "***";
/// Stands for the mask while inputs are replaced. It is one character, so no input can make it grow.
const PLACEHOLDER: &str = "\u{fffc}";
/// A shorter text is in a message by chance too often to be masked as a part of a word.
const MIN_MASKED_PART: usize = 4;
/// The length in bytes after which the message of a type is cut.
const MAX_MESSAGE: usize = 1000;

/// Which value does not fit, and why.
#[derive(Clone, PartialEq)]
pub(crate) struct Mismatch {
    /// Each step has `true` if it is a key of a map, and so data, not a name that the type declares.
    path: Vec<(Step, bool)>,
    what: String,
    cause: Cause,
    /// What the type has expected instead of a value of another type. It is not masked, and never shown.
    expected: String,
    /// Whether `what` has text of the program's type, which may quote its input.
    needs_masking: bool,
}

/// Which of serde's functions has made an error.
#[derive(Clone, PartialEq)]
pub(crate) enum Cause {
    /// The type has refused this value. A list or a map is empty here.
    Refused(Value),
    MissingField(&'static str),
    DuplicateField(&'static str),
    UnknownField(String),
    /// A message of the type, also that of an untagged enum without a matching variant.
    Custom,
    Other,
}

impl Mismatch {
    /// A mismatch with a text that has no value in it.
    pub(super) fn new(cause: Cause, what: impl fmt::Display) -> Self {
        Self { path: Vec::new(), what: what.to_string(), cause, expected: String::new(), needs_masking: false }
    }

    fn quoting(cause: Cause, what: impl fmt::Display) -> Self {
        Self { needs_masking: true, ..Self::new(cause, what) }
    }

    pub(crate) fn cause(&self) -> &Cause {
        &self.cause
    }

    pub(crate) fn expected(&self) -> &str {
        &self.expected
    }

    /// The keys and indexes that lead to the value. They end early where serde has buffered it, as for `flatten`.
    pub(crate) fn keys(&self) -> Vec<String> {
        self.path.iter().map(|(step, _)| step.name.clone()).collect()
    }

    /// Continues the path to `keys`, which start with it.
    pub(crate) fn located_at(mut self, keys: &[String]) -> Self {
        let rest = Path::of(keys.iter().skip(self.path.len()));
        self.path.extend(rest.0.into_iter().map(|step| (step, true)));
        self
    }

    /// Prepends `key` to the path of the mismatched value.
    pub(super) fn prepend_key(self, key: &str) -> Self {
        self.prepend(Step { name: key.to_owned(), is_index: false }, /* is_data */ false)
    }

    /// As [`Mismatch::prepend_key`], for an entry of a map.
    pub(super) fn prepend_map_key(self, key: &str) -> Self {
        self.prepend(Step { name: key.to_owned(), is_index: false }, /* is_data */ true)
    }

    pub(super) fn prepend_index(self, index: usize) -> Self {
        self.prepend(Step { name: index.to_string(), is_index: true }, /* is_data */ false)
    }

    fn prepend(mut self, step: Step, is_data: bool) -> Self {
        self.path.insert(0, (step, is_data));
        self
    }

    /// Below the name of a secret, the path ends before the first key of a map, which may be a secret too.
    fn shown_path(&self) -> Path {
        let secret = self.path.iter().position(|(step, _)| is_secret_name(&step.name)).unwrap_or(usize::MAX);
        let shown = self.path.iter().enumerate().take_while(|(at, (_, is_data))| *at <= secret || !is_data);
        // The message has such a key without its value.
        let has_value = |key: &str| key.contains(':') && matches!(&self.cause, Cause::UnknownField(it) if it == key);
        Path(shown.map(|(_, (step, _))| step.clone()).take_while(|step| !has_value(&step.name)).collect())
    }

    pub(super) fn with_advice(self, advice: &str) -> Self {
        Self { what: format!("{}: {advice}", self.what), ..self }
    }

    /// Masks the `inputs` of the type in its text. In a message of its own also their parts, because a parser may quote
    /// only the part that it refuses.
    pub(super) fn without(mut self, inputs: &dyn Fn() -> Vec<String>) -> Self {
        if !std::mem::take(&mut self.needs_masking) {
            return self;
        }
        let mut inputs = inputs();
        inputs.sort_unstable_by_key(|input| std::cmp::Reverse(input.len()));
        if self.what.len() > MAX_MESSAGE {
            let chars = self.what.char_indices().take_while(|(at, _)| *at < MAX_MESSAGE);
            let end = chars.filter(|(_, c)| !c.is_alphanumeric()).last().map_or(0, |(at, _)| at);
            self.what.replace_range(end.., "…");
            self.cause = Cause::Custom;
        }
        let is_custom = self.cause == Cause::Custom;
        let is_word = |input: &str| input.trim().chars().all(char::is_alphanumeric);
        for input in inputs.iter().filter(|input| input.len() >= MIN_MASKED_PART || (is_custom && !is_word(input))) {
            let quoted = format!("{input:?}");
            self.what = self.what.replace(&quoted[1..quoted.len() - 1], PLACEHOLDER).replace(input, PLACEHOLDER);
        }
        self.what = self.what.replace(PLACEHOLDER, MASK);
        if is_custom {
            self.what = mask_words(&self.what, &inputs.join("\n").to_lowercase());
        }
        self
    }
}

/// Masks the words of `message` that are in `inputs`, which are in lower case.
fn mask_words(message: &str, inputs: &str) -> String {
    let is_separator = |c: char| !c.is_alphanumeric();
    let is_input = |word: &str| match word.len() {
        0 => false,
        MIN_MASKED_PART.. => inputs.contains(word),
        _ => inputs.split(is_separator).any(|part| part == word),
    };
    let mask = |part: &str| {
        let word = part.trim_end_matches(is_separator);
        if is_input(&word.to_lowercase()) { format!("{MASK}{}", &part[word.len()..]) } else { part.to_owned() }
    };
    message.split_inclusive(is_separator).map(mask).collect()
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let colon = if self.path.is_empty() { "" } else { ": " };
        write!(f, "{}{colon}{}", self.shown_path(), self.what)
    }
}

/// Without the cause, which has the value.
impl fmt::Debug for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mismatch").field("path", &self.shown_path()).field("what", &self.what).finish()
    }
}

impl std::error::Error for Mismatch {}

/// The cause for a refused value, and the name of its type.
fn refused(found: Unexpected<'_>) -> (Cause, &'static str) {
    let (value, name) = match found {
        Unexpected::Bool(value) => (value.into(), "a boolean"),
        Unexpected::Unsigned(value) => (value.into(), "an integer"),
        Unexpected::Signed(value) => (value.into(), "an integer"),
        Unexpected::Float(value) => (value.into(), "a floating-point number"),
        Unexpected::Char(value) => (value.to_string().into(), "a string"),
        Unexpected::Str(value) => (value.into(), "a string"),
        Unexpected::Unit | Unexpected::Option => (Value::Null, "null"),
        Unexpected::Seq => (Value::List(Vec::new()), "a list"),
        Unexpected::Map => (Map::new().into(), "a map"),
        _ => return (Cause::Other, "something else"),
    };
    (Cause::Refused(value), name)
}

impl serde::de::Error for Mismatch {
    fn custom<T: fmt::Display>(what: T) -> Self {
        let what = what.to_string();
        // Beside a `flatten`, serde does not call `unknown_field`.
        match what.strip_prefix("unknown field `").and_then(|rest| rest.strip_suffix('`')) {
            Some(name) => Self::quoting(Cause::UnknownField(name.to_owned()), &what),
            None => Self::quoting(Cause::Custom, what),
        }
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        let (cause, found) = refused(found);
        let mismatch = Self::quoting(cause, format_args!("expected {expected}, found {found}"));
        Self { expected: expected.to_string(), ..mismatch }
    }

    fn invalid_value(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::quoting(refused(found).0, format_args!("the value does not fit {expected}"))
    }

    fn invalid_length(length: usize, expected: &dyn Expected) -> Self {
        Self::quoting(Cause::Other, format_args!("invalid length {length}, expected {expected}"))
    }

    fn unknown_variant(_: &str, expected: &'static [&'static str]) -> Self {
        Self::new(Cause::Other, format_args!("expected one of {}", expected.join(", ")))
    }

    fn unknown_field(name: &str, expected: &'static [&'static str]) -> Self {
        // Without a space after the colon, as in `{password:hush}`, a value is a part of its key.
        let shown = name.split_once(':').map_or_else(|| name.to_owned(), |(key, _)| format!("{key}:…"));
        Self::new(Cause::UnknownField(name.to_owned()), serde::de::value::Error::unknown_field(&shown, expected))
    }

    fn missing_field(name: &'static str) -> Self {
        Self::new(Cause::MissingField(name), format_args!("missing field `{name}`"))
    }

    fn duplicate_field(name: &'static str) -> Self {
        Self::new(Cause::DuplicateField(name), format_args!("duplicate field `{name}`"))
    }
}
