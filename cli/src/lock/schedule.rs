//! Parses the flags `--every` and `--due` of `gocore-etcd once`.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::settings::parse_duration_quietly;

/// The longest unit that has a fixed length.
const WEEK: Duration = Duration::from_secs(7 * 24 * 3600);

/// Parses the length of a period. Refuses months and years, which would count with their average length.
pub(super) fn period(text: &str) -> Result<Duration, String> {
    let period = parse_duration_quietly(text)?;
    let is_of_calendar = |unit| humantime::parse_duration(&format!("1{unit}")).is_ok_and(|length| length > WEEK);
    if text.split(|c: char| !c.is_alphabetic()).any(is_of_calendar) {
        let example = r#"--due "$(date -u +%Y-%m-01T00:00:00Z)""#;
        return Err(format!("months and years have no fixed length, pass the start of the period as in {example}"));
    }
    Ok(period)
}

/// Parses seconds since 1970, or a time of RFC 3339.
pub(super) fn due_time(text: &str) -> Result<SystemTime, String> {
    let time = match text.parse() {
        Ok(seconds) => UNIX_EPOCH.checked_add(Duration::from_secs(seconds)),
        Err(_) => parse_rfc3339(text),
    };
    let expected = "write seconds since 1970, or a time as in 2026-05-01T03:00:00Z or 2026-05-01T05:00:00+02:00";
    time.ok_or_else(|| expected.to_owned())
}

/// humantime reads only UTC. This also takes the offsets that `date` prints: `+02:00`, `+0200` and `+02`.
fn parse_rfc3339(text: &str) -> Option<SystemTime> {
    let (date, time) = text.split_once(['T', 't', ' '])?;
    let (time, offset) = time.split_at(time.find(['Z', 'z', '+', '-'])?);
    let local = humantime::parse_rfc3339(&format!("{date}T{}Z", time.replace(',', "."))).ok()?;
    match offset.split_at(1) {
        ("Z" | "z", "") => Some(local),
        ("+", offset) => local.checked_sub(parse_offset(offset)?),
        ("-", offset) => local.checked_add(parse_offset(offset)?),
        _ => None,
    }
}

fn parse_offset(text: &str) -> Option<Duration> {
    let (hours, minutes) = text.split_at_checked(2)?;
    let minutes = if minutes.is_empty() { "00" } else { minutes.strip_prefix(':').unwrap_or(minutes) };
    // As a time of day, it is checked for digits and for their range.
    humantime::parse_rfc3339(&format!("1970-01-01T{hours}:{minutes}:00Z")).ok()?.duration_since(UNIX_EPOCH).ok()
}
