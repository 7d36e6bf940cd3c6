//! Reports on standard error when the instance is missing although it should be listed, and when it is back.
//!
//! The library's log would not do: it also warns of what is repaired at once, as at each restart after a crash.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use gocore_etcd_core::registry::DEFAULT_REGISTRATION_TTL;
use gocore_etcd_core::registry::absence::{Obstacle, why_missing};
use gocore_etcd_core::{Registration, RegistrationState};

use crate::failure::print_message;

/// How often the registration is looked at. That needs no request.
const INTERVAL: Duration = Duration::from_secs(1);

/// The kind of cause that was reported. After a restart of etcd, a refusal follows an outage, and is reported too.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Reported {
    Nothing,
    Takeover,
    Outage,
    Refusal,
}

/// What only an operator can correct is reported at once, and anything else after `ttl`.
pub(super) async fn report(registration: &Registration, ttl: Duration) -> Infallible {
    let (id, ttl) = (registration.info().id, if ttl.is_zero() { DEFAULT_REGISTRATION_TTL } else { ttl });
    let mut reported = Reported::Nothing;
    let mut last_fine = Instant::now();
    let mut changes = registration.changes();
    loop {
        tokio::select! {
            () = tokio::time::sleep(INTERVAL) => {}
            Some(state) = changes.next() => if state == RegistrationState::Conflict {
                print_message(&format!(
                    "{id} was registered by another program, which now has this id; waiting until it is free"
                ));
                reported = Reported::Takeover;
            },
        }
        match (why_missing(registration), registration.state()) {
            (Some(Obstacle { why, is_permanent }), _) => {
                let cause = if is_permanent { Reported::Refusal } else { Reported::Outage };
                if reported < cause && (is_permanent || last_fine.elapsed() > ttl) {
                    print_message(&format!("{id} may not be listed; trying again: {why}"));
                    reported = cause;
                }
            }
            // Renewals are overdue, so the TTL is already running.
            (None, RegistrationState::Suspect) => {}
            (None, state) => {
                last_fine = Instant::now();
                if state == RegistrationState::Registered && reported != Reported::Nothing {
                    print_message(&format!("{id} is listed now"));
                    reported = Reported::Nothing;
                }
            }
        }
    }
}
