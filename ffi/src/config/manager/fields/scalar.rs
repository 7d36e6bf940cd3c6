//! Converts a value to a member that is no struct, list or map. No I/O.
//!
//! Each error says what was expected. It never quotes the value, which may be a secret.

use std::ffi::CString;
use std::ops::RangeInclusive;

use gocore_etcd_core::config::Value;
use settings::tree::letter_case::normalize_name;
use settings::tree::raw_value::RawValue;

use crate::config::manager::duration;

pub(super) struct Scalar {
    /// In bytes.
    pub(super) size: usize,
    pub(super) c_type: CType,
}

pub(super) enum CType {
    Bool,
    Integer(RangeInclusive<i128>),
    /// An integer that is set by a name.
    Choice(Vec<(String, i64)>),
    /// Without a range, NaN is accepted too.
    Float(Option<RangeInclusive<f64>>),
    Milliseconds(RangeInclusive<i128>),
    /// A `const char *`.
    String,
    /// An array of `char`.
    Chars,
}

impl Scalar {
    /// Writes the member to `to`, which has its size and is zero. `keep` returns the address of a copy of a string.
    pub(super) fn write(
        &self,
        value: &RawValue,
        to: &mut [u8],
        keep: impl FnOnce(CString) -> usize,
    ) -> Result<(), String> {
        match &self.c_type {
            CType::Bool => to[0] = value.to::<bool>().ok_or("expected true or false")?.into(),
            CType::Integer(range) => write_integer(integer_in(range, value)?, to),
            CType::Choice(choices) => write_integer(choice_of(choices, value)?.into(), to),
            CType::Milliseconds(range) => write_integer(milliseconds_in(range, value)?, to),
            CType::Float(range) if self.size == size_of::<f32>() => {
                to.copy_from_slice(&float_in(range.as_ref(), value)?.to_ne_bytes());
            }
            CType::Float(range) => to.copy_from_slice(&double_in(range.as_ref(), value)?.to_ne_bytes()),
            CType::String => to.copy_from_slice(&keep(c_string(value)?).to_ne_bytes()),
            CType::Chars => {
                let text = c_string(value)?.into_bytes_with_nul();
                let too_long = || format!("expected at most {} bytes", self.size - 1);
                to.get_mut(..text.len()).ok_or_else(too_long)?.copy_from_slice(&text);
            }
        }
        Ok(())
    }

    /// Checks a default, and gives it the form that shows its type to the core: "5" is 5.0 for a `double`, and 1.10 is
    /// "1.10" for a string.
    pub(super) fn as_default(&self, value: &RawValue) -> Result<Value, String> {
        self.write(value, &mut vec![0; self.size], |_| 0)?;
        let typed = match self.c_type {
            CType::Bool => value.to().map(Value::Bool),
            CType::Integer(_) => value.to().map(Value::Int).or_else(|| value.to().map(Value::Uint)),
            CType::Float(_) => value.to().map(Value::Float),
            CType::Choice(_) | CType::Milliseconds(_) | CType::String | CType::Chars => value.to().map(Value::Text),
        };
        // `write` has made the same conversion.
        Ok(typed.unwrap_or_default())
    }
}

/// Such as "one of debug, info".
pub(super) fn one_of(choices: &[(String, i64)]) -> String {
    format!("one of {}", Vec::from_iter(choices.iter().map(|(name, _)| name.as_str())).join(", "))
}

fn integer_in(range: &RangeInclusive<i128>, value: &RawValue) -> Result<i128, String> {
    let integer = value.to::<i64>().map(i128::from).or_else(|| value.to::<u64>().map(i128::from));
    let expected = || format!("expected an integer from {} to {}", range.start(), range.end());
    integer.filter(|integer| range.contains(integer)).ok_or_else(expected)
}

fn choice_of(choices: &[(String, i64)], value: &RawValue) -> Result<i64, String> {
    let given = value.to::<String>().map(|name| normalize_name(&name));
    let choice = given.and_then(|given| choices.iter().find(|(name, _)| normalize_name(name) == given));
    choice.map(|(_, number)| *number).ok_or_else(|| format!("expected {}", one_of(choices)))
}

fn milliseconds_in(range: &RangeInclusive<i128>, value: &RawValue) -> Result<i128, String> {
    let text = value.to::<String>().ok_or(duration::EXPECTED)?;
    let milliseconds = i128::from(duration::in_units(&text, duration::MILLISECOND)?);
    let expected = || format!("expected a duration from {}ms to {}ms", range.start(), range.end());
    range.contains(&milliseconds).then_some(milliseconds).ok_or_else(expected)
}

fn double_in(range: Option<&RangeInclusive<f64>>, value: &RawValue) -> Result<f64, String> {
    let number = value.to::<f64>().ok_or("expected a number")?;
    match range.filter(|range| !range.contains(&number)) {
        Some(range) => Err(format!("expected a number from {:?} to {:?}", range.start(), range.end())),
        None => Ok(number),
    }
}

fn float_in(range: Option<&RangeInclusive<f64>>, value: &RawValue) -> Result<f32, String> {
    let exact = double_in(None, value)?;
    let number = exact as f32;
    // The limits are rounded too, or 0.1 would be below a limit of `0.1f`.
    let range = range.map(|range| *range.start() as f32..=*range.end() as f32);
    match range.filter(|range| !range.contains(&number)) {
        Some(range) => Err(format!("expected a number from {:?} to {:?}", range.start(), range.end())),
        None if number.is_finite() != exact.is_finite() => Err("out of range".to_owned()),
        None => Ok(number),
    }
}

fn c_string(value: &RawValue) -> Result<CString, &'static str> {
    CString::new(value.to::<String>().ok_or("expected a string")?).map_err(|_| "the string contains NUL")
}

fn write_integer(integer: i128, to: &mut [u8]) {
    to.copy_from_slice(&integer.to_le_bytes()[..to.len()]);
    if cfg!(target_endian = "big") {
        to.reverse();
    }
}
