//! Signals (what requests observe) only trigger probes, verdicts (the results of probes) change the state, and an
//! endpoint that is down is always probed again.

use std::time::Duration;

use proptest::prelude::*;

use super::{Change, Health, HealthSignal, HealthState, MAX_PAUSE, MIN_PAUSE, NO_QUORUM_TIMEOUT, Verdict};
use crate::time::SuspendAwareInstant;

const START: SuspendAwareInstant = SuspendAwareInstant::ZERO;
const NO_JITTER: f64 = 0.5;
/// Whether another endpoint is healthy.
const HAS_ALTERNATIVE: bool = true;
const NO_ALTERNATIVE: bool = false;

fn at(millis: u64) -> SuspendAwareInstant {
    START.plus(Duration::from_millis(10_000 + millis))
}

fn healthy() -> Health {
    let mut health = Health::new();
    assert_eq!(health.apply_verdict(Verdict::Alive, at(0), NO_JITTER, HAS_ALTERNATIVE), Change::None);
    health
}

#[test]
fn a_new_endpoint_is_probed_at_once_and_not_preferred() {
    let health = Health::new();
    assert_eq!(health.state(), HealthState::Suspect);
    assert!(health.next_probe_at().is_some_and(|due| due <= START));
}

#[test]
fn an_interrupted_probe_is_ignored_and_the_next_has_a_longer_timeout() {
    let mut health = healthy();
    health.report(HealthSignal::Failed, at(1));
    let (state, timeout) = (health.state(), health.timeout());
    health.extend_timeout();
    assert_eq!(health.state(), state);
    assert!(health.timeout() > timeout && health.next_probe_at().is_some_and(|due| due <= at(1)));
}

#[test]
fn a_slow_request_alone_never_marks_an_endpoint_down() {
    let mut health = healthy();
    for second in 1..100 {
        assert_eq!(health.report(HealthSignal::Failed, at(second * 1000)), Change::None);
        assert_eq!(health.state(), HealthState::Suspect);
        let change = health.apply_verdict(Verdict::Alive, at(second * 1000 + 1), NO_JITTER, HAS_ALTERNATIVE);
        assert_eq!(change, Change::None);
        assert_eq!(health.state(), HealthState::Healthy);
    }
}

#[test]
fn a_refused_connection_marks_the_endpoint_down_but_keeps_its_streams() {
    let mut health = healthy();
    assert_eq!(health.report(HealthSignal::Unreachable, at(0)), Change::MarkedDown);
    assert_eq!(health.state(), HealthState::Down);
    assert_eq!(health.next_probe_at(), Some(at(0).plus(MIN_PAUSE)));
    assert_eq!(health.report(HealthSignal::Unreachable, at(1)), Change::None, "it is marked down only once");
}

#[test]
fn a_silent_endpoint_loses_its_connections_each_time() {
    let mut health = healthy();
    health.report(HealthSignal::Failed, at(0));
    assert_eq!(health.apply_verdict(Verdict::Silent, at(1000), NO_JITTER, HAS_ALTERNATIVE), Change::Disconnect);
    assert_eq!(health.apply_verdict(Verdict::Silent, at(2000), NO_JITTER, HAS_ALTERNATIVE), Change::DisconnectAgain);
    assert_eq!(health.apply_verdict(Verdict::Alive, at(3000), NO_JITTER, HAS_ALTERNATIVE), Change::Recovered);
    assert_eq!((health.state(), health.next_probe_at()), (HealthState::Healthy, None));
}

#[test]
fn streams_are_not_closed_at_once_without_another_healthy_endpoint() {
    let mut health = healthy();
    assert_eq!(health.apply_verdict(Verdict::Silent, at(0), NO_JITTER, NO_ALTERNATIVE), Change::MarkedDown);
    assert_eq!(health.apply_verdict(Verdict::Silent, at(2000), NO_JITTER, NO_ALTERNATIVE), Change::DisconnectAgain);
    let mut health = healthy();
    health.apply_verdict(Verdict::NoQuorum, at(0), NO_JITTER, NO_ALTERNATIVE);
    assert_eq!(health.apply_verdict(Verdict::NoQuorum, at(3000), NO_JITTER, NO_ALTERNATIVE), Change::MarkedDown);
}

#[test]
fn a_member_without_quorum_is_avoided_and_later_marked_down() {
    let mut health = healthy();
    health.report(HealthSignal::Failed, at(0));
    assert_eq!(health.apply_verdict(Verdict::NoQuorum, at(0), NO_JITTER, HAS_ALTERNATIVE), Change::None);
    assert_eq!(health.apply_verdict(Verdict::NoQuorum, at(2999), NO_JITTER, HAS_ALTERNATIVE), Change::None);
    assert_eq!(health.state(), HealthState::Suspect);
    let timed_out_at = at(0).plus(NO_QUORUM_TIMEOUT);
    assert_eq!(health.apply_verdict(Verdict::NoQuorum, timed_out_at, NO_JITTER, HAS_ALTERNATIVE), Change::Disconnect);
    assert_eq!(health.state(), HealthState::Down);
    assert_eq!(health.apply_verdict(Verdict::NoQuorum, timed_out_at, NO_JITTER, HAS_ALTERNATIVE), Change::None);
}

#[test]
fn a_response_from_an_endpoint_that_is_down_triggers_a_probe() {
    let mut health = healthy();
    health.apply_verdict(Verdict::Silent, at(0), NO_JITTER, HAS_ALTERNATIVE);
    health.report(HealthSignal::Answered, at(5));
    assert_eq!(health.next_probe_at(), Some(at(5)));
    assert_eq!(health.state(), HealthState::Down, "only the probe says that it is back");
}

#[test]
fn cancelled_requests_cause_few_probes_and_the_endpoint_stays_healthy() {
    let mut health = healthy();
    let mut probes = 0;
    for milli in 0..1000 {
        health.report(HealthSignal::ProbeRequested, at(milli));
        assert_eq!(health.state(), HealthState::Healthy);
        if health.next_probe_at().is_some() {
            probes += 1;
            health.apply_verdict(Verdict::Alive, at(milli), NO_JITTER, HAS_ALTERNATIVE);
        }
    }
    assert_eq!(probes, 5);
}

#[derive(Clone, Copy, Debug)]
enum Event {
    HealthSignal(HealthSignal),
    Verdict(Verdict),
}

fn event() -> impl Strategy<Value = Event> {
    use Event::{HealthSignal as S, Verdict as V};
    prop_oneof![
        Just(S(HealthSignal::Answered)),
        Just(S(HealthSignal::ProbeRequested)),
        Just(S(HealthSignal::Failed)),
        Just(S(HealthSignal::Unreachable)),
        Just(V(Verdict::Alive)),
        Just(V(Verdict::NoQuorum)),
        Just(V(Verdict::Unreachable)),
        Just(V(Verdict::Silent)),
    ]
}

proptest! {
    #[test]
    fn the_invariants_hold_for_any_sequence_of_events(events in prop::collection::vec((event(), 0u64..3000, 0.0..1.0f64, any::<bool>()), 1..60)) {
        let mut health = Health::new();
        let mut now = at(0);
        for (event, pause, jitter, has_alternative) in events {
            now = now.plus(Duration::from_millis(pause));
            let before = health.state();
            let change = match event {
                Event::HealthSignal(signal) => health.report(signal, now),
                Event::Verdict(verdict) => health.apply_verdict(verdict, now, jitter, has_alternative),
            };
            let after = health.state();
            // An endpoint that is not healthy is probed again within the maximum pause.
            let latest = now.plus(MAX_PAUSE.mul_f64(1.25));
            prop_assert!(after == HealthState::Healthy || health.next_probe_at().is_some_and(|due| due <= latest));
            // Only a probe improves the state of an endpoint.
            if after < before {
                prop_assert!(matches!(event, Event::Verdict(Verdict::Alive)));
            }
            // The change follows from the states before and after.
            let went_down = before != HealthState::Down && after == HealthState::Down;
            prop_assert_eq!(matches!(change, Change::MarkedDown | Change::Disconnect), went_down);
            prop_assert_eq!(change == Change::Recovered, before == HealthState::Down && after != HealthState::Down);
            // A signal never closes connections, because streams may still be working.
            if matches!(event, Event::HealthSignal(_)) {
                prop_assert!(!matches!(change, Change::Disconnect | Change::DisconnectAgain));
            }
        }
    }
}
