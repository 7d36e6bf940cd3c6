use proptest::prelude::*;

use super::*;
use crate::protocol::lease_client::LeasePurpose;

const SECOND: Duration = Duration::from_secs(1);

fn lease(id: i64, ttl: u32, now: SuspendAwareInstant) -> Lease {
    Lease::new(id, Ttl(ttl), now, LeasePurpose::LockSession)
}

#[test]
fn a_renewal_is_due_at_about_a_third_of_the_ttl() {
    let now = SuspendAwareInstant::now();
    let mut renewals = Renewals::default();
    renewals.add(lease(1, 30, now));
    assert_eq!(renewals.next_to_send(now.plus(8 * SECOND)), None);
    assert_eq!(renewals.next_to_send(now.plus(12 * SECOND)), Some(1));
    assert_eq!(renewals.next_to_send(now.plus(13 * SECOND)), None, "one in flight per lease");
}

#[test]
fn a_renewal_takes_along_those_that_are_due_within_an_eighth_of_their_ttl() {
    let start = SuspendAwareInstant::now();
    let mut renewals = Renewals::default();
    for (id, granted_after) in [(1, 0), (2, 3), (3, 5)] {
        renewals.add(lease(id, 30, start.plus(granted_after * SECOND)));
    }
    assert_eq!(renewals.next_to_send(start.plus(Duration::from_millis(9999))), None);
    let latest = start.plus(Duration::from_millis(10_400));
    assert_eq!([(); 3].map(|()| renewals.next_to_send(latest)), [Some(1), Some(2), None]);
}

#[test]
fn where_responses_are_late_renewals_are_early_and_silence_is_noticed_later() {
    let start = SuspendAwareInstant::now();
    let mut renewals = Renewals::default();
    renewals.set_response_delay(4 * SECOND);
    renewals.add(lease(1, 30, start));
    assert_eq!(renewals.next_to_send(start.plus(4 * SECOND)), None);
    assert!(renewals.wake_at().unwrap() <= start.plus(8 * SECOND));
    let sent = start.plus(8 * SECOND);
    assert_eq!(renewals.next_to_send(sent), Some(1));
    assert!(!renewals.is_silent(sent.plus(5 * SECOND)) && renewals.is_silent(sent.plus(6 * SECOND)));
}

#[test]
fn the_lease_that_expires_first_is_renewed_first() {
    let now = SuspendAwareInstant::now();
    let mut renewals = Renewals::default();
    for id in 0..100 {
        renewals.add(lease(id, 60, now));
    }
    renewals.add(lease(1000, 40, now));
    assert_eq!(renewals.next_to_send(now.plus(30 * SECOND)), Some(1000));
}

#[test]
fn a_lease_the_server_does_not_know_is_lost_at_once() {
    let now = SuspendAwareInstant::now();
    let mut renewals = Renewals::default();
    let lost = lease(1, 30, now);
    renewals.add(lost.clone());
    renewals.next_to_send(now.plus(12 * SECOND));
    assert_eq!(renewals.handle_response(1, 0, now.plus(12 * SECOND)), RenewalOutcome::Gone);
    assert!(!lost.is_held() && renewals.is_empty());
    assert_eq!(renewals.handle_response(1, 30, now.plus(13 * SECOND)), RenewalOutcome::Unexpected);
}

#[test]
fn a_lease_without_confirmation_expires_in_time() {
    let now = SuspendAwareInstant::now();
    let mut renewals = Renewals::default();
    let lease = lease(1, 10, now);
    renewals.add(lease.clone());
    assert!(renewals.take_expired(lease.overdue_at()).is_empty());
    assert_eq!(renewals.next_deadline(), Some(lease.held_until()));
    assert!(renewals.take_expired(lease.held_until().minus(Duration::from_nanos(1))).is_empty());
    assert_eq!(renewals.take_expired(lease.held_until()).len(), 1);
    assert!(renewals.is_empty() && renewals.wake_at().is_none());
}

#[tokio::test]
async fn waiters_are_woken_when_a_renewal_is_overdue_and_when_it_is_confirmed() {
    let start = SuspendAwareInstant::now().minus(6 * SECOND);
    let mut renewals = Renewals::default();
    let lease = lease(1, 10, start);
    renewals.add(lease.clone());
    let spawn_waiter = |until_renewed| {
        let lease = lease.clone();
        tokio::spawn(async move {
            if until_renewed { lease.wait_until_renewed().await } else { lease.wait_until_overdue().await }
        })
    };
    let woken = async |waiting: tokio::task::JoinHandle<()>| {
        tokio::time::timeout(10 * SECOND, waiting).await.expect("woken").expect("no panic");
    };
    woken(spawn_waiter(false)).await;
    let renewed = spawn_waiter(true);
    tokio::task::yield_now().await;
    assert!(!renewed.is_finished());
    let now = SuspendAwareInstant::now();
    renewals.next_to_send(now);
    assert_eq!(renewals.handle_response(1, 10, now), RenewalOutcome::Renewed);
    woken(renewed).await;
    let overdue = spawn_waiter(false);
    tokio::task::yield_now().await;
    assert!(!overdue.is_finished());
    lease.0.overdue_at.store(now.as_nanos(), std::sync::atomic::Ordering::Release);
    assert!(renewals.take_expired(now.plus(5 * SECOND)).is_empty());
    woken(overdue).await;
}

#[test]
fn a_slow_stream_does_not_count_as_silent() {
    let start = SuspendAwareInstant::now();
    let mut renewals = Renewals::default();
    for id in 0..10 {
        renewals.add(lease(id, 12, start));
    }
    let now = start.plus(5 * SECOND);
    while renewals.next_to_send(now).is_some() {}
    assert!(!renewals.is_silent(now.plus(SECOND)));
    // One response per second is slow, but not silent.
    for id in 0..3 {
        let then = now.plus(SECOND * (id as u32 + 1));
        assert!(!renewals.is_silent(then));
        renewals.handle_response(id, 12, then);
    }
    assert!(renewals.is_silent(now.plus(5 * SECOND)));
}

#[test]
fn the_silence_timeout_grows_after_streams_without_a_response() {
    let start = SuspendAwareInstant::now();
    let mut renewals = Renewals::default();
    renewals.add(lease(1, 2, start));
    let now = start.plus(SECOND);
    let silent_after = |renewals: &mut Renewals| {
        renewals.next_to_send(now);
        let at = renewals.silent_at().expect("in flight");
        renewals.stream_ended(false);
        at.duration_since(now)
    };
    let first = silent_after(&mut renewals);
    assert_eq!(silent_after(&mut renewals), first * 2);
    assert_eq!(silent_after(&mut renewals), first * 4);
    renewals.next_to_send(now);
    renewals.handle_response(1, 2, now);
    assert_eq!(renewals.unanswered_streams, 0);
}

#[test]
fn a_late_response_counts_from_its_own_renewal_and_revives_no_lost_lease() {
    let start = SuspendAwareInstant::now();
    for (answered, outcome) in [(20, RenewalOutcome::Renewed), (31, RenewalOutcome::Gone)] {
        let (mut renewals, lease) = (Renewals::default(), lease(1, 30, start));
        renewals.add(lease.clone());
        renewals.next_to_send(start.plus(12 * SECOND));
        let unanswered = renewals.unanswered();
        renewals.stream_ended(false);
        assert_eq!(renewals.next_to_send(start.plus(14 * SECOND)), Some(1));
        renewals.resume(unanswered);
        assert_eq!(renewals.handle_response(1, 30, start.plus(answered * SECOND)), outcome);
        assert!(lease.held_until() < start.plus(42 * SECOND));
    }
}

#[test]
fn a_lease_that_ends_the_stream_twice_is_renewed_alone() {
    let start = SuspendAwareInstant::now();
    let mut renewals = Renewals::default();
    // The lease with the shorter TTL is always renewed first, so the server was processing it when the stream ended.
    renewals.add(lease(1, 20, start));
    renewals.add(lease(2, 60, start));
    let now = start.plus(Duration::from_secs(15));
    assert_eq!(renewals.next_to_send(now), Some(1));
    // `true`: the server ended the stream with an error.
    assert!(renewals.stream_ended(true).is_none(), "once may be chance");
    assert_eq!(renewals.next_to_send(now), Some(1), "in flight when the stream ended, so due at once");
    assert!(renewals.stream_ended(false).is_none(), "a broken connection counts against no lease");
    assert_eq!(renewals.next_to_send(now), Some(1));
    assert_eq!(renewals.stream_ended(true).map(|lease| lease.id()), Some(1));
    assert_eq!(renewals.len(), 1);
}

#[test]
fn the_lease_of_a_registration_outlives_its_deadline_until_the_server_says_that_it_is_gone() {
    let start = SuspendAwareInstant::now().minus(20 * SECOND);
    for exists in [true, false] {
        let mut renewals = Renewals::default();
        let lease = Lease::new(1, Ttl(10), start, LeasePurpose::Registration);
        renewals.add(lease.clone());
        let now = SuspendAwareInstant::now();
        assert!(renewals.take_expired(now).is_empty() && !lease.is_held());
        assert_eq!((renewals.len(), renewals.next_deadline()), (1, None), "it is still renewed");
        assert_eq!(renewals.next_to_send(now), Some(1));
        let response = renewals.handle_response(1, if exists { 10 } else { 0 }, now);
        assert_eq!(response, if exists { RenewalOutcome::Renewed } else { RenewalOutcome::Gone });
        assert_eq!((lease.is_held(), lease.why_ended()), (exists, (!exists).then_some(LeaseEnd::NotFound)));
    }
}

#[test]
fn a_response_about_a_registration_that_took_longer_than_the_ttl_is_checked_again() {
    let start = SuspendAwareInstant::now();
    let mut renewals = Renewals::default();
    let lease = Lease::new(1, Ttl(10), start, LeasePurpose::Registration);
    renewals.add(lease.clone());
    renewals.next_to_send(start.plus(5 * SECOND));
    let late = start.plus(30 * SECOND);
    assert!(renewals.take_expired(late).is_empty());
    assert_eq!(renewals.handle_response(1, 10, late), RenewalOutcome::Late);
    assert_eq!(renewals.next_to_send(late), Some(1), "at once");
    assert_eq!(lease.why_ended(), None);
}

proptest! {
    /// In any sequence of events, `MAX_IN_FLIGHT` is respected, no lease is forgotten, and none is in two states.
    #[test]
    fn nothing_is_forgotten(steps in proptest::collection::vec((0u8..6, 0i64..60, 0u64..4000), 1..300)) {
        let start = SuspendAwareInstant::now();
        let mut now = start;
        let mut renewals = Renewals::default();
        for (what, id, millis) in steps {
            now = now.plus(Duration::from_millis(millis / 20));
            match what {
                0 | 1 if !renewals.entries.contains_key(&id) => {
                    let purpose = if id % 3 == 0 { LeasePurpose::Registration } else { LeasePurpose::LockSession };
                    renewals.add(Lease::new(id, Ttl(5 + id as u32), now, purpose));
                }
                2 => while renewals.next_to_send(now).is_some() {},
                3 => { renewals.handle_response(id, millis as i64 % 40, now); }
                4 => { renewals.stream_ended(millis % 2 == 0); }
                5 => { renewals.remove(id); }
                _ => {}
            }
            for lease in renewals.take_expired(now) {
                lease.mark_lost(LeaseEnd::Released);
            }
            prop_assert!(renewals.in_flight.len() <= MAX_IN_FLIGHT);
            let renewals_known = renewals.not_yet_due.len() + renewals.due.len() + renewals.in_flight.len();
            prop_assert_eq!(renewals_known, renewals.entries.len());
            prop_assert_eq!(renewals.deadlines.len(), renewals.entries.len());
            prop_assert_eq!(renewals.wake_at().is_none(), renewals.is_empty());
        }
    }
}

/// A lease with a TTL of 30 s that was renewed at the returned time, and whose streams have failed for 20 s since.
fn in_an_outage() -> (Renewals, SuspendAwareInstant) {
    let start = SuspendAwareInstant::now();
    let mut renewals = Renewals::default();
    renewals.add(lease(1, 30, start));
    for _ in 0..3 {
        renewals.stream_ended(false);
    }
    assert!(renewals.take_expired(start.plus(20 * SECOND)).is_empty());
    assert_eq!(renewals.next_to_send(start.plus(20 * SECOND)), Some(1));
    (renewals, start)
}

#[test]
fn a_stream_on_trial_has_the_shortest_timeout() {
    let (mut renewals, start) = in_an_outage();
    let soon = start.plus(20 * SECOND + MIN_RENEWAL_TIMEOUT);
    assert!(!renewals.is_silent(soon));
    renewals.set_on_trial(true);
    assert!(renewals.is_silent(soon));
}

#[test]
fn timeouts_and_pauses_are_short_after_the_longest_outage_that_a_lease_must_survive() {
    let (mut renewals, start) = in_an_outage();
    let at = |millis| start.plus(Duration::from_millis(millis));
    assert!(!renewals.is_silent(at(25_300)) && renewals.is_silent(at(25_500)));
    renewals.stream_ended(false);
    assert_eq!(renewals.limit_pause(SECOND, at(22_000)), SECOND);
    assert_eq!(renewals.limit_pause(SECOND, at(25_500)), Duration::from_millis(300));
    renewals.next_to_send(at(26_000));
    assert!(!renewals.is_silent(at(26_900)) && renewals.is_silent(at(27_000)));
}
