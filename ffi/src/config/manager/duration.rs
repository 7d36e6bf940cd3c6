//! Reads a duration as a number of units, for getters and for members of a struct. No I/O.

use ::common::duration::parse_duration;

/// The unit of milliseconds, in nanoseconds.
pub(super) const MILLISECOND: u128 = 1_000_000;
pub(super) const EXPECTED: &str = "expected a duration with a unit, such as 30s or 1h30m";

/// The duration in units of `unit` nanoseconds. Fractions are rounded away from zero.
///
/// # Errors
/// Why the text is no such duration.
pub(super) fn in_units(text: &str, unit: u128) -> Result<i64, &'static str> {
    let nanoseconds = parse_duration(text).ok_or(EXPECTED)?;
    let units = i64::try_from(nanoseconds.unsigned_abs().div_ceil(unit)).map_err(|_| "out of range")?;
    Ok(if nanoseconds < 0 { -units } else { units })
}
