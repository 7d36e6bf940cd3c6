//! Determines the value of a scalar, by the rules of `resolve.go` in the Go package yaml.v2.

use std::borrow::Cow;

use base64::Engine;
use base64::alphabet::STANDARD;
use base64::engine::{GeneralPurpose, GeneralPurposeConfig};

use crate::tree::value::Value;

/// The value of a plain scalar without a tag.
pub(crate) fn plain(text: &str) -> Value {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "y" | "Y" | "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => Value::Bool(true),
        "n" | "N" | "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off" | "OFF" => Value::Bool(false),
        ".nan" | ".NaN" | ".NAN" => Value::Float(f64::NAN),
        ".inf" | ".Inf" | ".INF" | "+.inf" | "+.Inf" | "+.INF" => Value::Float(f64::INFINITY),
        "-.inf" | "-.Inf" | "-.INF" => Value::Float(f64::NEG_INFINITY),
        _ => number(text).unwrap_or_else(|| text.into()),
    }
}

/// The value of a scalar with a tag from `tag:yaml.org,2002:`, or why the tag does not fit.
pub(super) fn tagged(tag: &str, text: &str) -> Result<Value, &'static str> {
    match (tag, plain(text)) {
        ("int", value @ (Value::Int(_) | Value::Uint(_))) => Ok(value),
        ("float", Value::Int(value)) => Ok(Value::Float(value as f64)),
        ("float", value @ Value::Float(_)) => Ok(value),
        ("float", Value::Text(_)) if is_long_integer(text) => {
            float(&text.replace('_', "")).ok_or("this !!float is out of range")
        }
        ("bool", value @ Value::Bool(_)) => Ok(value),
        ("null", Value::Null) => Ok(Value::Null),
        ("int", _) => Err("this is not a valid !!int"),
        ("float", _) => Err("this is not a valid !!float"),
        ("bool", _) => Err("this is not a valid !!bool"),
        ("null", _) => Err("this is not a valid !!null"),
        ("binary", _) => binary(text),
        // yaml.v2 returns the text of a timestamp, and of a scalar with any other tag.
        _ => Ok(text.into()),
    }
}

fn binary(text: &str) -> Result<Value, &'static str> {
    let config = GeneralPurposeConfig::new().with_decode_allow_trailing_bits(true);
    let bytes = GeneralPurpose::new(&STANDARD, config).decode(text.replace(['\r', '\n'], ""));
    let text = String::from_utf8(bytes.map_err(|_| "this !!binary is not base64")?);
    text.map(Value::Text).map_err(|_| "this !!binary is not valid UTF-8")
}

fn number(text: &str) -> Option<Value> {
    match text.as_bytes().first()? {
        b'.' => float(&without_underscores(text)?),
        b'0'..=b'9' | b'+' | b'-' => {
            let digits = if text.contains('_') { Cow::Owned(text.replace('_', "")) } else { Cow::Borrowed(text) };
            integer(&digits).or_else(|| float(&digits).filter(|_| !is_long_integer(text)))
        }
        _ => None,
    }
}

/// Whether the text is a decimal integer that is not read as one, and that a float would round. yaml.v2 rounds it; here
/// it is a string.
pub(crate) fn is_long_integer(text: &str) -> bool {
    const MAX_EXACT_IN_FLOAT: u64 = 1 << 53;
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    unsigned.starts_with(|c: char| c.is_ascii_digit())
        && unsigned.bytes().all(|byte| byte.is_ascii_digit() || byte == b'_')
        && integer(&text.replace('_', "")).is_none()
        && !unsigned.replace('_', "").parse::<u64>().is_ok_and(|value| value <= MAX_EXACT_IN_FLOAT)
}

/// Reads an integer as Go's `strconv.ParseInt` and `ParseUint` do with base 0: the prefix determines the base.
fn integer(text: &str) -> Option<Value> {
    let (sign, digits) = match text.as_bytes().first()? {
        b'-' => ("-", &text[1..]),
        b'+' => ("+", &text[1..]),
        _ => ("", text),
    };
    let (base, digits) = match digits.as_bytes() {
        [b'0', b'x' | b'X', ..] => (16, &digits[2..]),
        [b'0', b'o' | b'O', ..] => (8, &digits[2..]),
        [b'0', b'b' | b'B', ..] => (2, &digits[2..]),
        [b'0', _, ..] => (8, &digits[1..]),
        _ => (10, digits),
    };
    // `from_str_radix` would accept a second sign.
    if !digits.starts_with(|c: char| c.is_digit(base)) {
        return None;
    }
    let magnitude = u64::from_str_radix(digits, base).ok()?;
    match sign {
        "-" => 0_i64.checked_sub_unsigned(magnitude).map(Value::Int),
        "+" => i64::try_from(magnitude).ok().map(Value::Int),
        _ => Some(magnitude.into()),
    }
}

/// Removes the underscores of a float that starts with its point. They are allowed only between digits there, but
/// anywhere in other numbers.
fn without_underscores(text: &str) -> Option<Cow<'_, str>> {
    let digit = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_digit);
    let bytes = text.as_bytes();
    let mut underscores = bytes.iter().enumerate().filter(|(_, byte)| **byte == b'_').peekable();
    if underscores.peek().is_none() {
        return Some(Cow::Borrowed(text));
    }
    underscores
        .all(|(at, _)| digit(bytes.get(at - 1)) && digit(bytes.get(at + 1)))
        .then(|| Cow::Owned(text.replace('_', "")))
}

/// `[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?`; a number out of range stays a string.
fn float(text: &str) -> Option<Value> {
    let has_only_float_chars = text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b'e' | b'E' | b'+' | b'-'));
    let value = if has_only_float_chars { text.parse::<f64>().ok()? } else { return None };
    value.is_finite().then_some(Value::Float(value))
}
