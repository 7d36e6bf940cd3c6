//! Reads and writes a [`Duration`] as a string such as `30s` or `1h30m`, as Go, Python and C++ do.
//!
//! The Go package saves a `time.Duration` in this form, but its manager (v1.10.3) ignores such a string for a field of
//! that type. So a Go program declares a `string`, and calls `time.ParseDuration`.
//!
//! A number other than 0 needs a unit: Go would read it as nanoseconds. A stored `{secs: 30, nanos: 0}`, which serde
//! writes without this module, is still read. Inside `flatten` and enums with a tag, only strings are.
//!
//! If you add this to an existing field, variables and flags for its parts, such as `SHOP_TIMEOUT_SECS`, no longer
//! apply. Older versions of your program cannot read the string that the next change stores.
//!
#![cfg_attr(not(doctest), doc = include_str!("examples/duration.md"))]

use std::fmt;
use std::time::Duration;

use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, Serializer};

use common::duration::{format_duration, parse_duration};

/// Writes what Go's `Duration.String` returns. Go cannot read more than 292 years, and no other language reads
/// [`Duration::MAX`].
///
/// # Errors
/// Those of the serializer.
pub fn serialize<S: Serializer>(duration: &Duration, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_str(&format_duration(duration.as_nanos().cast_signed()))
}

/// Reads what Go's `time.ParseDuration` reads.
///
/// # Errors
/// If the value is no such string, or negative.
pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
    from.deserialize_str(DurationVisitor)
}

/// The same for an `Option<Duration>`. None is null.
pub mod option {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    #[serde(transparent)]
    struct Present(#[serde(with = "super")] Duration);

    /// See [`super::serialize`].
    ///
    /// # Errors
    /// Those of the serializer.
    pub fn serialize<S: Serializer>(duration: &Option<Duration>, to: S) -> Result<S::Ok, S::Error> {
        duration.map(Present).serialize(to)
    }

    /// See [`super::deserialize`].
    ///
    /// # Errors
    /// If the value is neither null nor a duration.
    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Duration>, D::Error> {
        Ok(Option::deserialize(from)?.map(|Present(duration)| duration))
    }
}

struct DurationVisitor;

impl<'de> Visitor<'de> for DurationVisitor {
    type Value = Duration;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a duration such as 30s or 1h30m")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Duration, E> {
        const SECOND: i128 = 1_000_000_000;
        let convert =
            |nanos: i128| Some(Duration::new((nanos / SECOND).try_into().ok()?, (nanos % SECOND).try_into().ok()?));
        let refusal =
            || E::invalid_value(Unexpected::Str(text), &"a duration such as 30s: with a unit, and not negative");
        parse_duration(text).and_then(convert).ok_or_else(refusal)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Duration, A::Error> {
        Duration::deserialize(MapAccessDeserializer::new(map))
    }
}

#[cfg(test)]
mod tests;
