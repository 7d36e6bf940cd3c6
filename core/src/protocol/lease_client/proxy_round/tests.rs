use std::iter::from_fn;

use super::*;
use crate::protocol::lease_client::{Lease, LeasePurpose, Ttl};

/// A round that has sent the renewals of the leases 1 and 2, and has just got the response for 1.
fn half_answered_round() -> (ProxyRound, Renewals, SuspendAwareInstant) {
    let (mut round, mut renewals, start) = (ProxyRound::default(), Renewals::default(), SuspendAwareInstant::now());
    for id in [1, 2] {
        renewals.add(Lease::new(id, Ttl(30), start, LeasePurpose::UserKeys));
    }
    let now = start.plus(Duration::from_secs(12));
    assert!(!round.try_finish(&mut renewals, now));
    assert_eq!(from_fn(|| renewals.next_to_send(now)).count(), 2);
    renewals.handle_response(1, 30, now);
    round.record_response(now);
    (round, renewals, now)
}

#[test]
fn nothing_is_sent_after_the_first_response() {
    let (round, mut renewals, now) = half_answered_round();
    renewals.set_max_in_flight(Some(round.max_in_flight()));
    assert_eq!(renewals.next_to_send(now.plus(Duration::from_secs(12))), None);
}

#[test]
fn a_renewal_that_is_not_answered_with_the_others_moves_to_the_next_round() {
    let (round, mut renewals, now) = half_answered_round();
    assert!(!round.try_finish(&mut renewals, now));
    let end = now.plus(RESPONSE_TIMEOUT);
    assert!(round.try_finish(&mut renewals, end));
    assert_eq!(renewals.next_to_send(end), Some(2));
}

#[test]
fn the_release_of_the_last_unanswered_lease_ends_the_round() {
    let (round, mut renewals, now) = half_answered_round();
    renewals.remove(2);
    assert!(round.try_finish(&mut renewals, now));
}
