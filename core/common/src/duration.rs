//! Durations as Go writes them: `30s`, `1h30m`, `-1.5ms`. The numbers are nanoseconds.

const MICROSECOND: u128 = 1_000;
const MILLISECOND: u128 = 1_000_000;
const SECOND: u128 = 1_000_000_000;

/// None if the string is not a duration. A number other than 0 needs a unit.
pub fn parse_duration(text: &str) -> Option<i128> {
    let mut rest = text.strip_prefix(['-', '+']).unwrap_or(text);
    if rest == "0" {
        return Some(0);
    }
    let is_number = |c: char| c.is_ascii_digit() || c == '.';
    let mut total = 0_u128;
    loop {
        let (number, after) = rest.split_at(rest.find(|c| !is_number(c))?);
        let (unit, after) = after.split_at(after.find(is_number).unwrap_or(after.len()));
        total = total.checked_add(to_nanoseconds(number, nanoseconds_of(unit)?)?)?;
        rest = after;
        if rest.is_empty() {
            let total = i128::try_from(total).ok()?;
            return Some(if text.starts_with('-') { -total } else { total });
        }
    }
}

fn nanoseconds_of(unit: &str) -> Option<u128> {
    Some(match unit {
        "ns" => 1,
        // The micro sign and the Greek letter.
        "us" | "\u{b5}s" | "\u{3bc}s" => MICROSECOND,
        "ms" => MILLISECOND,
        "s" => SECOND,
        "m" => 60 * SECOND,
        "h" => 3600 * SECOND,
        _ => return None,
    })
}

/// A decimal number times a unit. Fractions of a nanosecond are dropped.
fn to_nanoseconds(number: &str, unit: u128) -> Option<u128> {
    const MAX_FRACTION_DIGITS: usize = 20;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if fraction.contains('.') || (whole.is_empty() && fraction.is_empty()) {
        return None;
    }
    let fraction = fraction.get(..MAX_FRACTION_DIGITS).unwrap_or(fraction);
    let value = |digits: &str| if digits.is_empty() { Some(0) } else { digits.parse::<u128>().ok() };
    let fraction_nanoseconds = value(fraction)? * unit / 10_u128.pow(u32::try_from(fraction.len()).ok()?);
    value(whole)?.checked_mul(unit)?.checked_add(fraction_nanoseconds)
}

/// The string that Go's `Duration.String` returns.
pub fn format_duration(nanoseconds: i128) -> String {
    let (sign, total) = (if nanoseconds < 0 { "-" } else { "" }, nanoseconds.unsigned_abs());
    let (hours, minutes) = (total / (3600 * SECOND), total / (60 * SECOND) % 60);
    let seconds = format_in_unit(total % (60 * SECOND), SECOND);
    match total {
        0 => "0s".to_owned(),
        1..MICROSECOND => format!("{sign}{total}ns"),
        MICROSECOND..MILLISECOND => format!("{sign}{}\u{b5}s", format_in_unit(total, MICROSECOND)),
        MILLISECOND..SECOND => format!("{sign}{}ms", format_in_unit(total, MILLISECOND)),
        _ if hours > 0 => format!("{sign}{hours}h{minutes}m{seconds}s"),
        _ if minutes > 0 => format!("{sign}{minutes}m{seconds}s"),
        _ => format!("{sign}{seconds}s"),
    }
}

fn format_in_unit(value: u128, unit: u128) -> String {
    let text = format!("{}.{:0width$}", value / unit, value % unit, width = unit.ilog10() as usize);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests;
