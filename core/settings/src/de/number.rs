//! Reads numbers and booleans from strings, and integers from floats.

use crate::formats::yaml::is_long_integer;
use crate::tree::value::Value;

/// Accepts the words of Go's `strconv.ParseBool`, which the Go package go-core/etcd uses for environment variables, and
/// those of YAML.
pub(super) fn parse_boolean(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "1" | "t" | "true" | "y" | "yes" | "on" => Some(true),
        "0" | "f" | "false" | "n" | "no" | "off" => Some(false),
        _ => None,
    }
}

/// Parses a decimal integer.
pub(super) fn parse_integer(text: &str) -> Option<Value> {
    text.parse().map(Value::Int).or_else(|_| text.parse().map(Value::Uint)).ok()
}

/// Parses a float. An integer that is too long to be one may have the underscores of YAML.
pub(super) fn parse_float(text: &str) -> Option<f64> {
    if is_long_integer(text) { text.replace('_', "").parse().ok() } else { text.parse().ok() }
}

/// Converts a float without a fraction, because some languages write an integer as `5.0`. Above 2^53 a float does
/// not identify a single integer.
pub(super) fn integer_from_float(value: f64) -> Option<Value> {
    const MAX_EXACT_INTEGER: f64 = 9_007_199_254_740_992.0;
    (value.fract() == 0.0 && value.abs() <= MAX_EXACT_INTEGER).then_some(Value::Int(value as i64))
}
