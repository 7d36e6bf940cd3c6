//! The configuration document, which sources load and save.

mod ext;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use once_cell::race::OnceBox;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use self::ext::DocumentExt;
use super::formats::{ParsedText, yaml};
use super::report::Stamp;
use super::tree::declared_names::{DefaultPaths, Names};
use super::tree::flatten::leaves_unchecked;
use super::tree::json;
use super::tree::path_limit::check_paths;
use super::tree::raw_value::{RawMap, RawValue};
use super::tree::value::{Map, Value};
use super::{de, ser};
use common::error::{Error, ErrorExt, ErrorKind, Result};

const OP: &str = "config.document";

/// A configuration document: a tree of values with string keys, and the revision at which it was read.
///
/// A document that was read from YAML or from a source also knows how its values were written, and is saved like that:
/// `1.10` stays `1.10`. Documents are equal if their values and revisions are.
///
/// Where a program expects a string, it gets what was written, with or without quotes: where the type of the field is a
/// string or, without types, where the default is one. Elsewhere the rules of YAML 1.1 apply, as in the Go package:
/// `no` is a boolean, `1.10` the number 1.1, and `01234` the octal number 668. Only a tag that converts a value changes
/// its written form: `!!float 010` is `8.0`. A map where a string or a number is expected, also in a list, is an error
/// that names the value and the types.
///
/// JSON and plain values, such as those of [`Document::nested`] and [`Document::flat`], cannot hold the written form.
/// If plain values are saved with the source object that has loaded them, a value that is still stored under the same
/// key stays as it was written; so to replace `1.10` by `1.1`, save a string. Under another key or in another source,
/// `1.10`, `01234` and `NO` become `1.1`, `668` and `false`.
///
/// The entries of a map have no order: they are returned and saved sorted by name. Values can be nested up to 64
/// levels. An integer of more than 64 bits is a string with its digits.
///
/// `Debug` shows the revision and the number of values. The values themselves may be secrets.
#[derive(Clone, Default)]
pub struct Document {
    values: Arc<Values>,
    revision: i64,
    /// For how long this document may have been out of date when it was read from a cache. None if it is not from one.
    age: Option<Duration>,
    warnings: Vec<String>,
    /// Set if it was read from etcd.
    stamp: Option<Box<Stamp>>,
    /// For the configuration of a manager: what tells its getters fields from the keys of maps.
    default_paths: Option<Arc<DefaultPaths>>,
}

/// The two forms of the values. A document is made of one, and builds the other when that is first needed.
#[derive(Default)]
struct Values {
    plain: OnceBox<Arc<Map>>,
    raw: OnceBox<Arc<RawMap>>,
    /// Whether it was made of `raw`.
    is_written: bool,
}

impl fmt::Debug for Document {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Document").field("revision", &self.revision).field("values", &self.value_count()).finish()
    }
}

impl PartialEq for Document {
    fn eq(&self, other: &Self) -> bool {
        self.revision == other.revision && self.nested() == other.nested()
    }
}

impl Eq for Document {}

impl Document {
    /// Creates a document that is not stored yet. Its revision is 0.
    pub fn new(root: Map) -> Self {
        let values = Values { plain: OnceBox::with_value(Box::new(Arc::new(root))), ..Values::default() };
        Self { values: Arc::new(values), ..Self::default() }
    }

    /// Converts a structure or a map to a document.
    ///
    /// # Errors
    /// `InvalidArgument` when the value is not a map, or a key in it cannot be written as a string.
    pub fn from_serialize<T: Serialize + ?Sized>(value: &T) -> Result<Self> {
        match value.serialize(ser::ToValue::Stored) {
            Ok(Value::Map(root)) => Ok(Self::new(root)),
            Ok(_) => Err(Error::invalid(OP, "document", "must be a structure or a map")),
            Err(error) => Err(Error::invalid(OP, "document", error)),
        }
    }

    /// Converts the document to a type of the program.
    ///
    /// Names of fields and enum variants match without regard to case, `_` and `-`; an exact match wins. Keys without a
    /// field are ignored unless the type denies them. A string that is exactly a number or a boolean is accepted for a
    /// field of that type, because environment variables contain strings. Integers are accepted for a string field.
    /// Other numbers and booleans are not, because they may have been written as `1.10` or `no`: in YAML they need
    /// quotes. Inside `#[serde(flatten)]`, `untagged` and internally tagged types, serde itself compares names and
    /// types, and they must match exactly.
    ///
    /// # Errors
    /// `Malformed`, with the dotted path of the value that does not fit. The message never contains the value, which
    /// may be a secret: in a message of the type itself, the value and its words are replaced by `***`.
    pub fn to<T: DeserializeOwned>(&self) -> Result<T> {
        de::read(&**self.shared_raw())
            .map_err(|error| Error::new(ErrorKind::Malformed, OP).with_detail(error.to_string()))
    }

    /// Reads JSON written by [`Document::to_json`], or any other JSON object. It may have `//` and `/* */` comments
    /// and trailing commas.
    ///
    /// # Errors
    /// `Malformed`, with line and column, also for a repeated key. Also if its paths exceed 16 MiB together.
    pub fn from_json(json: &str) -> Result<Self> {
        let malformed = |why: String| Error::new(ErrorKind::Malformed, OP).with_detail(why);
        let Value::Map(root) = json::parse(json).map_err(|error| malformed(error.to_string()))? else {
            return Err(malformed("the JSON text must be an object".to_owned()));
        };
        check_paths(&root).map_err(malformed)?;
        let document = Self::new(root);
        Ok(if json::has_long_integer(json) { document.with_long_integers_of(json) } else { document })
    }

    /// Writes the nested document as JSON, on one line.
    ///
    /// Types are preserved: `1` is an integer and `1.0` is not. JSON has no infinities and no NaN; they are written
    /// as `{"$float": "inf"}`, `{"$float": "-inf"}` and `{"$float": "nan"}`.
    pub fn to_json(&self) -> String {
        json::write(self.nested())
    }

    /// Reads a YAML text, as it is read from a configuration file. An empty text is an empty document.
    ///
    /// # Errors
    /// `Malformed`, with line and column, also for text that would not be read, as in a [file](super::FileSource). The
    /// message never contains a value, which may be a secret.
    pub fn from_yaml(yaml: &str) -> Result<Self> {
        let malformed = |why: String| Error::new(ErrorKind::Malformed, OP).with_detail(why);
        let parsed = yaml::read_whole(yaml).map_err(|error| malformed(error.to_string()))?;
        Self::from_parsed(parsed, "the YAML text must be a map").map_err(malformed)
    }

    /// Writes the nested document as YAML, for people, as a new configuration file has it. Numbers, booleans and nulls
    /// are written as they were read.
    pub fn to_yaml(&self) -> String {
        yaml::write_document(&self.raw().entries)
    }

    /// What may have been misread in the document, each with its position, such as a no-break space. For a value in
    /// etcd, also the text for which a file is refused. They never contain a value.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Every leaf (scalar, list or empty map), by its lower-case dotted path.
    pub fn flat(&self) -> Map {
        leaves_unchecked(self.nested())
    }

    /// The document as a nested tree.
    pub fn nested(&self) -> &Map {
        self.shared_nested()
    }

    pub(crate) fn shared_nested(&self) -> &Arc<Map> {
        self.values
            .plain
            .get_or_init(|| Box::new(Arc::new(self.written().map(RawMap::to_plain_map).unwrap_or_default())))
    }

    /// The revision of the store at which the document was read or saved; 0 if it was neither.
    pub fn revision(&self) -> i64 {
        self.revision
    }

    /// Sets the revision at which the document was read or saved. For implementations of [`Source`](super::Source).
    pub fn with_revision(mut self, revision: i64) -> Self {
        self.revision = revision;
        self
    }

    pub(crate) fn from_shared_raw(raw: Arc<RawMap>) -> Self {
        let values = Values { raw: OnceBox::with_value(Box::new(raw)), is_written: true, ..Values::default() };
        Self { values: Arc::new(values), ..Self::default() }
    }

    /// The values of `plain`, written as in `written`: what a snapshot contains.
    pub(crate) fn with_texts_of(plain: &Map, written: &RawMap) -> Self {
        let mut raw = RawMap::from(plain);
        raw.keep_source_text_of(written);
        Self::from_raw(raw)
    }

    /// Makes it the configuration of a program that declares these names.
    pub(crate) fn with_names(self, names: &Names) -> Self {
        Self { default_paths: names.default_paths(), ..self }
    }

    pub(crate) fn default_paths(&self) -> Option<&DefaultPaths> {
        self.default_paths.as_deref()
    }

    /// # Errors
    /// `no_map` if the text is neither a map nor empty, or why it is too large.
    pub(crate) fn from_parsed(parsed: ParsedText, no_map: &str) -> Result<Self, String> {
        let document = match parsed.value {
            RawValue::Map(root) => check_paths(&root.entries).map(|()| Self::from_raw(root))?,
            RawValue::Scalar { value: Value::Null, .. } => Self::default(),
            _ => return Err(no_map.to_owned()),
        };
        Ok(document.with_warnings(parsed.warnings.iter().map(ToString::to_string).collect()))
    }

    /// Remembers the integers in `json` that have more than 64 bits, and so have become strings. The
    /// text of other scalars is not kept: a JSON library may have produced it, for values written in another way.
    fn with_long_integers_of(self, json: &str) -> Self {
        fn keep_only_long_integer_texts(value: &mut RawValue) {
            match value {
                _ if value.is_long_integer() => {}
                RawValue::Scalar { text, .. } => *text = None,
                RawValue::List(items) => items.iter_mut().for_each(keep_only_long_integer_texts),
                RawValue::Map(map) => map.entries.values_mut().for_each(keep_only_long_integer_texts),
                RawValue::EnvVariable { .. } => {}
            }
        }
        let mut raw = (*self.with_texts_of_json(json).raw()).clone();
        raw.entries.values_mut().for_each(keep_only_long_integer_texts);
        Self::from_raw(raw)
    }

    pub(crate) fn age(&self) -> Option<Duration> {
        self.age
    }

    pub(crate) fn stamp(&self) -> Option<&Stamp> {
        self.stamp.as_deref()
    }

    pub(crate) fn shared_raw(&self) -> &Arc<RawMap> {
        self.values.raw.get_or_init(|| Box::new(Arc::new(self.nested().into())))
    }
}

#[cfg(test)]
mod tests;
