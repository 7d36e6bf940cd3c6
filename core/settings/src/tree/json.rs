//! Documents as JSON text. This is the form in which the C interface passes them.

mod unique_keys;

use serde::de::IgnoredAny;

use self::unique_keys::UniqueKeys;
use super::value::{Map, Value};

/// The only key of a map that represents a float without a JSON form.
const FLOAT_KEY: &str = "$float";

/// Refuses a repeated key. An integer of more than 64 bits becomes a string, as in YAML.
pub(crate) fn parse(json: &str) -> Result<Value, serde_json::Error> {
    if let Err(error) = serde_json::from_str::<UniqueKeys>(json) {
        return parse(&blank_comments(json, true).filter(|clean| clean != json).ok_or(error)?);
    }
    let quoted = has_long_integer(json).then(|| quote_long_integers(json));
    serde_json::from_str(quoted.as_deref().unwrap_or(json)).map(decode_value)
}

/// The text of a JSON object, with spaces in place of its `//` and `/* */` comments. None if it has no comments, or if
/// it is not a JSON object apart from them and from trailing commas: in YAML, `{path: /*}` has no comment.
pub(crate) fn without_comments(text: &str) -> Option<String> {
    let blanked = blank_comments(text, false).filter(|blanked| blanked != text)?;
    serde_json::from_str::<IgnoredAny>(blank_comments(&blanked, true)?.trim_start_matches('\u{feff}')).ok()?;
    Some(blanked)
}

/// Replaces the comments in what looks like an object by spaces, and its `trailing_commas`. All positions stay.
pub(crate) fn blank_comments(text: &str, trailing_commas: bool) -> Option<String> {
    text.trim_start_matches('\u{feff}').trim_start().starts_with(['{', '/']).then_some(())?;
    let (mut bytes, mut at, mut is_in_string, mut comma) = (text.as_bytes().to_vec(), 0, false, None);
    while at < bytes.len() {
        match (is_in_string, &bytes[at..]) {
            (true, [b'\\', ..]) => at += 1,
            (false, [b'/', second @ (b'/' | b'*'), ..]) => {
                let rest = text.get(at + 2..)?;
                let line = || rest.find(['\r', '\n']).unwrap_or(rest.len());
                let end = at + 2 + if *second == b'/' { line() } else { rest.find("*/")? + 2 };
                bytes[at..end].iter_mut().filter(|byte| !b"\r\n".contains(byte)).for_each(|byte| *byte = b' ');
                at = end - 1;
            }
            (false, [b']' | b'}', ..]) if trailing_commas => comma.take().into_iter().for_each(|at| bytes[at] = b' '),
            (_, [byte, ..]) if !byte.is_ascii_whitespace() => {
                is_in_string ^= *byte == b'"';
                comma = (*byte == b',').then_some(at);
            }
            _ => {}
        }
        at += 1;
    }
    String::from_utf8(bytes).ok().filter(|blanked| blanked.trim_start_matches('\u{feff}').trim_start().starts_with('{'))
}

/// Puts the integers of more than 64 bits in valid JSON into quotes.
fn quote_long_integers(json: &str) -> String {
    let (mut is_in_string, mut is_escaped) = (false, false);
    let ends_token = |c: char| {
        is_in_string ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        !is_in_string && ",:[]{} \t\r\n".contains(c)
    };
    let mut quoted = String::with_capacity(json.len());
    for token in json.split_inclusive(ends_token) {
        let number = token.trim_end_matches([',', ']', '}', ' ', '\t', '\r', '\n']);
        match exceeds_64_bits(number) {
            true => quoted.extend(["\"", number, "\"", &token[number.len()..]]),
            false => quoted.push_str(token),
        }
    }
    quoted
}

/// Whether a token of valid JSON is an integer that fits neither `i64` nor `u64`.
fn exceeds_64_bits(token: &str) -> bool {
    let digits = token.strip_prefix('-').unwrap_or(token);
    let is_integer = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_integer && token.parse::<i64>().is_err() && token.parse::<u64>().is_err()
}

/// Whether the text has so many digits in a row that they may be an integer of more than 64 bits.
pub(crate) fn has_long_integer(json: &str) -> bool {
    json.as_bytes().split(|byte| !byte.is_ascii_digit()).any(|digits| digits.len() >= 19)
}

pub(crate) fn write(root: &Map) -> String {
    // Cannot fail: every key is a string and every float is finite.
    serde_json::to_string(&encode_map(root)).unwrap_or_default()
}

pub(crate) fn write_value(value: &Value) -> String {
    let mut json = serde_json::to_string(&encode_value(value)).unwrap_or_default();
    // It has room for 128 bytes, and the comparison of two lists keeps one for each scalar.
    json.shrink_to_fit();
    json
}

/// The float that a word stands for, in a map with the key `$float`.
fn parse_non_finite(word: &str) -> Option<f64> {
    match word {
        "inf" => Some(f64::INFINITY),
        "-inf" => Some(f64::NEG_INFINITY),
        "nan" => Some(f64::NAN),
        _ => None,
    }
}

/// Whether a map looks like the representation of a float, with any number of `$`. If a document contains such a map
/// itself, its key gets one more `$` when it is written, and loses it when it is read.
fn looks_like_encoded_float(entries: &Map) -> bool {
    matches!(entries.first_key_value(), Some((key, Value::Text(word)))
        if entries.len() == 1 && key.starts_with('$') && key.trim_start_matches('$') == "float"
            && parse_non_finite(word).is_some())
}

fn decode_value(value: Value) -> Value {
    match value {
        Value::List(items) => Value::List(items.into_iter().map(decode_value).collect()),
        Value::Map(entries) if looks_like_encoded_float(&entries) => {
            match entries.get(FLOAT_KEY).and_then(Value::as_str) {
                Some(word) => parse_non_finite(word).map_or(Value::Null, Value::Float),
                None => Value::Map(entries.into_iter().map(|(key, word)| (key[1..].to_owned(), word)).collect()),
            }
        }
        Value::Map(entries) => Value::Map(entries.into_iter().map(|(key, value)| (key, decode_value(value))).collect()),
        scalar => scalar,
    }
}

/// The inverse of [`decode_value`].
fn encode_value(value: &Value) -> Value {
    match value {
        Value::Float(float) if !float.is_finite() => {
            let word = if float.is_nan() {
                "nan"
            } else if *float > 0.0 {
                "inf"
            } else {
                "-inf"
            };
            Value::Map(Map::from([(FLOAT_KEY.to_owned(), word.into())]))
        }
        Value::List(items) => Value::List(items.iter().map(encode_value).collect()),
        Value::Map(entries) => Value::Map(encode_map(entries)),
        scalar => scalar.clone(),
    }
}

fn encode_map(entries: &Map) -> Map {
    let extra = if looks_like_encoded_float(entries) { "$" } else { "" };
    entries.iter().map(|(key, value)| (format!("{extra}{key}"), encode_value(value))).collect()
}

#[cfg(test)]
mod tests;
