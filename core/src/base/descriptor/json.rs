//! The JSON form of a service instance. It is written byte for byte as Go's encoding/json does, and read as leniently.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use serde::de::{Deserialize, Deserializer, Error, IgnoredAny, MapAccess, Visitor};
use serde_json::Value;

use super::Descriptor;

/// `{"id":…,"name":…,"address":…,"metadata":{…}}`; metadata is omitted when it is empty.
pub(super) fn encode(descriptor: &Descriptor) -> String {
    let text = |text: &str| Value::from(text).to_string();
    let Descriptor { name, id, address, metadata } = descriptor;
    let mut json = format!(r#"{{"id":{},"name":{},"address":{}"#, text(id), text(name), text(address));
    if !metadata.is_empty() {
        let entries: Vec<_> = metadata.iter().map(|(key, value)| format!("{}:{}", text(key), text(value))).collect();
        json.push_str(&format!(r#","metadata":{{{}}}"#, entries.join(",")));
    }
    json.push('}');

    // Go escapes these characters too. They occur only inside strings, where both forms are equivalent.
    let mut escaped = String::with_capacity(json.len());
    for c in json.chars() {
        match c {
            '<' | '>' | '&' | '\u{2028}' | '\u{2029}' => escaped.push_str(&format!("\\u{:04x}", u32::from(c))),
            _ => escaped.push(c),
        }
    }
    escaped
}

/// Reads an instance. An error says what is wrong and where, but never quotes the value, which may be long or secret.
pub(super) fn decode(value: &[u8]) -> Result<Descriptor, String> {
    // serde_json would quote a string that stands in place of the object.
    if value.trim_ascii_start().first() != Some(&b'{') {
        return Err("not a JSON object".to_owned());
    }
    serde_json::from_slice(value).map(|Fields(descriptor)| descriptor).map_err(|error| error.to_string())
}

/// Reads fields as Go fills a struct: the last of duplicate fields counts, metadata is merged, and null changes
/// nothing, except that it empties metadata.
struct Fields(Descriptor);

impl<'de> Deserialize<'de> for Fields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Object;

        impl<'de> Visitor<'de> for Object {
            type Value = Fields;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a service instance")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Fields, A::Error> {
                let mut found = Descriptor::default();
                while let Some(FieldName(field)) = object.next_key()? {
                    let known = match field {
                        "id" => &mut found.id,
                        "name" => &mut found.name,
                        "address" => &mut found.address,
                        "metadata" => {
                            let metadata: Option<Metadata> =
                                object.next_value().map_err(|_| A::Error::custom("metadata: not a map of strings"))?;
                            match metadata {
                                Some(Metadata(more)) if found.metadata.is_empty() => found.metadata = more,
                                Some(Metadata(more)) => found.metadata.extend(more),
                                None => found.metadata.clear(),
                            }
                            continue;
                        }
                        _ => {
                            object.next_value::<IgnoredAny>()?;
                            continue;
                        }
                    };
                    let value =
                        object.next_value().map_err(|_| A::Error::custom(format_args!("{field}: not a string")))?;
                    if let Some(LossyString(value)) = value {
                        *known = value;
                    }
                }
                Ok(Fields(found))
            }
        }

        deserializer.deserialize_map(Object)
    }
}

/// The name of a known field, or an empty string. Reading it allocates nothing, because a program may read the
/// instances of ten thousand processes.
struct FieldName(&'static str);

impl<'de> Deserialize<'de> for FieldName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Name;

        impl Visitor<'_> for Name {
            type Value = FieldName;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a field name")
            }

            fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<FieldName, E> {
                let field = str::from_utf8(bytes).unwrap_or_default();
                let known = ["id", "name", "address", "metadata"].into_iter().find(|name| is_field(field, name));
                Ok(FieldName(known.unwrap_or_default()))
            }
        }

        deserializer.deserialize_bytes(Name)
    }
}

/// Go compares field names without regard to case, with Unicode's case folding, in which `ſ` equals `s`.
fn is_field(field: &str, name: &str) -> bool {
    field == name || field.chars().map(|c| if c == 'ſ' { 's' } else { c.to_ascii_lowercase() }).eq(name.chars())
}

/// A map of strings, in which null stands for an empty string.
struct Metadata(BTreeMap<String, String>);

impl<'de> Deserialize<'de> for Metadata {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Strings;

        impl<'de> Visitor<'de> for Strings {
            type Value = Metadata;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a map of strings")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Metadata, A::Error> {
                let mut found = BTreeMap::new();
                while let Some((LossyString(key), value)) = object.next_entry::<LossyString, Option<LossyString>>()? {
                    found.insert(key, value.map_or(String::new(), |value| value.0));
                }
                Ok(Metadata(found))
            }
        }

        deserializer.deserialize_map(Strings)
    }
}

/// A string in which invalid Unicode is replaced by U+FFFD, as in Go.
struct LossyString(String);

impl<'de> Deserialize<'de> for LossyString {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Bytes;

        impl Visitor<'_> for Bytes {
            type Value = LossyString;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a string")
            }

            fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<LossyString, E> {
                Ok(LossyString(match String::from_utf8_lossy(bytes) {
                    Cow::Borrowed(text) => text.to_owned(),
                    Cow::Owned(_) => String::from_utf8_lossy(&without_surrogates(bytes)).into_owned(),
                }))
            }
        }

        // `deserialize_str` would refuse a lone surrogate (`\ud800`).
        deserializer.deserialize_bytes(Bytes)
    }
}

/// serde_json returns a lone surrogate as three bytes, encoded as UTF-8 would encode it. Go reads it as one U+FFFD.
fn without_surrogates(bytes: &[u8]) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    for at in 0..bytes.len().saturating_sub(2) {
        if matches!(bytes[at..at + 3], [0xed, 0xa0..=0xbf, 0x80..=0xbf]) {
            bytes[at..at + 3].copy_from_slice("\u{fffd}".as_bytes());
        }
    }
    bytes
}
