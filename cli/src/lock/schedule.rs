//! Parses the flags `--every` and `--due` of `gocore-etcd once`, and the first also for `schedule`.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use jiff::Timestamp;

use crate::connection::{NO_FIXED_LENGTH, parse_duration};

/// Parses the length of a period.
pub(super) fn period(text: &str) -> Result<Duration, String> {
    parse_duration(text).map_err(|why| match why.as_str() {
        NO_FIXED_LENGTH => {
            format!(r#"{why}; or pass the period's start, as in --due "$(date -u +%Y-%m-01T00:00:00Z)""#)
        }
        _ => why,
    })
}

/// Parses seconds since 1970, or a time with its offset from UTC.
pub(super) fn due_time(text: &str) -> Result<SystemTime, String> {
    let since_1970 = match text.parse() {
        Ok(seconds) => Some(Duration::from_secs(seconds)),
        Err(_) => text.parse::<Timestamp>().ok().and_then(|time| time.as_duration().try_into().ok()),
    };
    let expected = "write seconds since 1970, or a time as in 2026-05-01T03:00:00Z or 2026-05-01T05:00:00+02:00";
    since_1970.and_then(|duration| UNIX_EPOCH.checked_add(duration)).ok_or_else(|| expected.to_owned())
}
