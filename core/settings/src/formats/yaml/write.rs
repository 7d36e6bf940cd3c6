//! Writes YAML that Go's yaml.v2 and every other reader of YAML 1.1 or 1.2 reads as the same values.

use std::fmt::Write;

use crate::tree::raw_value::RawValue;
use crate::tree::value::Value;

/// Longer keys, in bytes, are written as `? key : value`, because YAML requires it above about this length.
const LONGEST_SIMPLE_KEY: usize = 1000;

/// Writes one value on one line. Scalars keep their text, as `1.10` does, but an omitted value becomes `null`.
pub fn write_inline(value: &RawValue) -> String {
    let mut out = String::new();
    push_value(&mut out, value);
    out
}

/// Writes a key. Returns true for a long key, whose `:` must be on a line of its own in a block.
pub(super) fn write_key(out: &mut String, name: &str) -> bool {
    let mut written = String::new();
    push_string(&mut written, name);
    let long = written.len() > LONGEST_SIMPLE_KEY;
    out.push_str(if long { "? " } else { "" });
    out.push_str(&written);
    long
}

fn push_value(out: &mut String, value: &RawValue) {
    match value {
        RawValue::Scalar { text: Some(text), .. } if !text.is_empty() => out.push_str(text),
        RawValue::List(items) => {
            out.push('[');
            for (index, item) in items.iter().enumerate() {
                out.push_str(if index > 0 { ", " } else { "" });
                push_value(out, item);
            }
            out.push(']');
        }
        RawValue::Map(map) if !map.is_overridden_by_null => {
            out.push('{');
            for (index, (name, value)) in map.entries.iter().enumerate() {
                out.push_str(if index > 0 { ", " } else { "" });
                let long = write_key(out, name);
                out.push_str(if long { " : " } else { ": " });
                push_value(out, value);
            }
            out.push('}');
        }
        scalar => match scalar.value() {
            Value::Bool(value) => out.push_str(if value { "true" } else { "false" }),
            Value::Int(value) => out.push_str(&value.to_string()),
            Value::Uint(value) => out.push_str(&value.to_string()),
            Value::Float(value) => out.push_str(&format_float(value)),
            Value::Text(value) => push_string(out, &value),
            _ => out.push_str("null"),
        },
    }
}

/// Writes a float, always with a point and with a sign in the exponent. Without them some readers see an integer or
/// a string.
fn format_float(value: f64) -> String {
    if value.is_nan() {
        return ".nan".to_owned();
    }
    if value.is_infinite() {
        return if value > 0.0 { ".inf" } else { "-.inf" }.to_owned();
    }
    let text = format!("{value:?}");
    let Some((digits, exponent)) = text.split_once('e') else { return text };
    let point = if digits.contains('.') { "" } else { ".0" };
    let plus = if exponent.starts_with('-') { "" } else { "+" };
    format!("{digits}{point}e{plus}{exponent}")
}

fn push_string(out: &mut String, value: &str) {
    if is_plain(value) {
        out.push_str(value);
        return;
    }
    out.push_str(&quoted(value));
}

pub(super) fn quoted(value: &str) -> String {
    let mut out = String::with_capacity(value.len() + 2);
    out.push('"');
    for c in value.chars() {
        let _ = match c {
            '"' => write!(out, "\\\""),
            '\\' => write!(out, "\\\\"),
            '\n' => write!(out, "\\n"),
            '\t' => write!(out, "\\t"),
            '\r' => write!(out, "\\r"),
            '\0' => write!(out, "\\0"),
            '\0'..='\u{1f}' | '\u{7f}'..='\u{a0}' => write!(out, "\\x{:02X}", c as u32),
            // Unusual spaces and what cannot be seen, except the joiners that emoji and some scripts need.
            '\u{2000}'..='\u{200b}'
            | '\u{200e}'
            | '\u{200f}'
            | '\u{2028}'..='\u{202f}'
            | '\u{205f}'..='\u{206f}'
            | '\u{feff}'
            | '\u{fff0}'..='\u{ffff}' => write!(out, "\\u{:04X}", c as u32),
            '\u{e0000}'.. => write!(out, "\\U{:08X}", c as u32),
            _ => write!(out, "{c}"),
        };
    }
    out.push('"');
    out
}

fn is_plain(value: &str) -> bool {
    const BOOL_AND_NULL_WORDS: [&str; 9] = ["y", "yes", "on", "true", "n", "no", "off", "false", "null"];
    value.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/')
        && value.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.' | b'/' | b'-'))
        && !BOOL_AND_NULL_WORDS.iter().any(|word| value.eq_ignore_ascii_case(word))
}
