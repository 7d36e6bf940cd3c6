//! The formats of settings files, and what each of them can store.

use std::path::Path;
use std::str::FromStr;

use crate::formats::{json, toml, yaml};
use crate::tree::path::Path as KeyPath;
use crate::tree::raw_value::{Entries, RawMap, RawValue};
use crate::tree::value::Value;
use crate::tree::value_kind::ValueKind;
use common::error::{Error, ErrorExt, Result};

/// The format of a settings file. `parse` takes `yaml`, `yml`, `json` and `toml`, in any letter case.
///
/// See "Formats" in `docs/files.md`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FileFormat {
    /// YAML, as the Go package reads it.
    Yaml,
    /// JSON. It may have `//` and `/* */` comments, and trailing commas. It is edited as YAML, so a write fails with
    /// Malformed if a key has more than 1,000 characters, and it escapes control characters such as NEL and DEL.
    Json,
    /// TOML 1.1. A null is stored by leaving out its key. A date or a time is read as a string, so its field needs a
    /// type that reads one, which `toml::value::Datetime` does not.
    Toml,
}

impl FromStr for FileFormat {
    type Err = Error;

    fn from_str(name: &str) -> Result<Self> {
        match name.to_ascii_lowercase().as_str() {
            "yaml" | "yml" => Ok(Self::Yaml),
            "json" => Ok(Self::Json),
            "toml" => Ok(Self::Toml),
            _ => Err(Error::invalid("config.file", "format", "must be yaml, json or toml")),
        }
    }
}

impl FileFormat {
    /// The format that the extension of a file names: `.yaml`, `.yml`, `.json` or `.toml`, in any letter case.
    pub fn of_path(path: impl AsRef<Path>) -> Option<Self> {
        path.as_ref().extension()?.to_str()?.parse().ok()
    }

    /// What a file has after `document` was stored in it. The error names a value that it cannot have.
    pub(super) fn storable(self, mut document: RawMap) -> Result<RawMap, String> {
        if self != Self::Yaml {
            self.fit_entries(&mut document.entries).map_err(|Unfit { mut keys, why }| {
                keys.reverse();
                format!("{:?} is {why}", KeyPath::without_secrets(&keys.iter().map(String::as_str).collect::<Vec<_>>()))
            })?;
        }
        Ok(document)
    }

    fn fit_entries(self, entries: &mut Entries) -> Result<(), Unfit> {
        if self == Self::Toml {
            entries.retain(|_, value| value.kind() != ValueKind::Null);
        }
        entries.into_iter().try_for_each(|(key, value)| self.fit(value).map_err(|unfit| unfit.below(key)))
    }

    fn fit(self, raw: &mut RawValue) -> Result<(), Unfit> {
        let refused = |why| Err(Unfit { keys: Vec::new(), why });
        match (self, &mut *raw) {
            (_, RawValue::Map(map)) if !map.is_overridden_by_null => self.fit_entries(&mut map.entries),
            (_, RawValue::List(items)) => {
                items.iter_mut().enumerate().try_for_each(|(at, item)| self.fit(item).map_err(|unfit| unfit.below(at)))
            }
            (Self::Json, RawValue::Scalar { value: Value::Float(float), .. }) if !float.is_finite() => {
                refused("infinite or not a number, which JSON cannot store")
            }
            (Self::Toml, RawValue::Scalar { value: Value::Uint(number), .. }) if i64::try_from(*number).is_err() => {
                refused("too large for an integer of TOML: write it as a string")
            }
            (Self::Toml, RawValue::Scalar { value: Value::Null, .. }) => {
                refused("null, which a list of TOML cannot have")
            }
            (_, RawValue::Scalar { value, text }) => {
                // `1.10` stays as it was written. `01234` and `NO` exist only in YAML.
                text.take_if(|text| match self {
                    Self::Toml => !toml::is_spelling_of(text, value),
                    _ => !json::is_valid(text),
                });
                Ok(())
            }
            (_, RawValue::Map(_) | RawValue::EnvVariable { .. }) => {
                *raw = (&raw.value()).into();
                self.fit(raw)
            }
        }
    }

    /// The text of a new file. `document` must be [storable](Self::storable).
    pub(super) fn write(self, document: &RawMap) -> String {
        match self {
            Self::Yaml => yaml::write_document(&document.entries),
            Self::Json => json::write(&document.entries),
            Self::Toml => toml::write(&document.entries),
        }
    }
}

/// A value that a format cannot store.
struct Unfit {
    /// From the value upwards.
    keys: Vec<String>,
    why: &'static str,
}

impl Unfit {
    fn below(mut self, key: impl ToString) -> Self {
        self.keys.push(key.to_string());
        self
    }
}

#[cfg(test)]
mod tests;
