//! Signals (what requests observe) only trigger probes, verdicts (the results of probes) change the state, and slow work
//! is given up only for something better.

use proptest::prelude::*;

use super::*;
use crate::transport::timing::{MAX_PROBE_PAUSE, MIN_PROBE_PAUSE};
use crate::transport::token::Tokens;

const A: EndpointId = EndpointId(0);
const B: EndpointId = EndpointId(1);
const NO_JITTER: f64 = 0.5;
const NO_FAILOVER: Failover = Failover::WaitUntil(SuspendAwareInstant::NEVER);

fn at(millis: u64) -> SuspendAwareInstant {
    SuspendAwareInstant::ZERO.plus(Duration::from_millis(10_000 + millis))
}

fn answer(health: &mut Health, id: EndpointId, asked: u64, answered: u64) {
    health.apply_verdict(id, Verdict::Alive(at(asked)), at(answered), NO_JITTER);
}

fn healthy() -> Health {
    let mut health = Health::default();
    for id in [A, B] {
        health.add(id);
        assert_eq!(
            (health.state(id), health.next_probe_at(id)),
            (HealthState::Suspect, Some(SuspendAwareInstant::ZERO))
        );
        answer(&mut health, id, 0, 0);
    }
    health
}

#[test]
fn a_slow_request_alone_never_marks_an_endpoint_down() {
    let mut health = healthy();
    for millis in (1000..100_000).step_by(1000) {
        health.report(A, HealthSignal::Failed, at(millis));
        assert_eq!(health.state(A), HealthState::Suspect);
        answer(&mut health, A, millis, millis + 1);
        assert_eq!(health.state(A), HealthState::Healthy);
    }
}

#[test]
fn endpoints_with_a_new_leader_are_preferred_only_for_a_while() {
    let mut health = healthy();
    let rank = health.rank(A, false, Tokens::new(None).current().version, at(0));
    health.record_term(2, at(0));
    health.record_term(3, at(1000));
    // A member that is cut off still reports the old term.
    health.record_term(2, at(1500));
    assert!(health.has_new_leader(rank, 3, at(3999)) && !health.has_new_leader(rank, 2, at(3999)));
    assert!(!health.has_new_leader(rank, 3, at(4000)));
    assert!(!health.has_new_leader(Rank { refuses_token: true, ..rank }, 3, at(2000)));
}

#[test]
fn a_new_leader_is_preferred_longer_if_all_endpoints_are_slow() {
    let mut health = Health::default();
    health.add(A);
    answer(&mut health, A, 0, 900);
    answer(&mut health, A, 900, 1800);
    assert_eq!(health.slowness(), Duration::from_millis(900));
    let rank = health.rank(A, false, Tokens::new(None).current().version, at(1800));
    health.record_term(2, at(1800));
    health.record_term(3, at(2000));
    assert!(health.has_new_leader(rank, 3, at(6799)) && !health.has_new_leader(rank, 3, at(6800)));
}

#[test]
fn a_refused_connection_marks_the_endpoint_down_but_keeps_its_streams() {
    let mut health = healthy();
    health.report(A, HealthSignal::Unreachable, at(0));
    assert_eq!((health.state(A), health.next_probe_at(A)), (HealthState::Down, Some(at(0).plus(MIN_PROBE_PAUSE))));
    answer(&mut health, B, 1, 2);
    assert_eq!(health.take_failover(A, at(1000)), NO_FAILOVER);
}

#[test]
fn a_silent_endpoint_keeps_its_connections_until_another_has_answered_later() {
    let mut health = healthy();
    health.apply_verdict(A, Verdict::Silent, at(1000), NO_JITTER);
    assert_eq!((health.state(A), health.next_probe_at(B)), (HealthState::Down, Some(at(1000))));
    assert_eq!(health.take_failover(A, at(1000)), NO_FAILOVER, "the other one has only answered before");
    answer(&mut health, B, 1000, 1100);
    assert_eq!(health.take_failover(A, at(1100)), Failover::WaitUntil(at(1400)));
    assert_eq!(health.take_failover(A, at(1400)), Failover::Disconnect);
    assert_eq!(health.take_failover(A, at(1400)), NO_FAILOVER);
    answer(&mut health, A, 0, 20_000);
    assert_eq!(health.state(A), HealthState::Down, "the answer is too old");
}

#[test]
fn timeouts_grow_only_while_all_endpoints_are_slow() {
    let mut health = healthy();
    for (id, asked) in [(A, 0), (B, 0), (A, 3000), (B, 3000)] {
        assert_eq!(health.slowness(), Duration::ZERO);
        answer(&mut health, id, asked, asked + 3000);
        assert_eq!(health.next_probe_at(id).is_some(), asked == 0, "a late answer is checked once");
    }
    assert_eq!(health.probe_timeout(A), Duration::from_secs(4));
    answer(&mut health, B, 9000, 9001);
    assert_eq!(health.probe_timeout(A), Duration::from_secs(1));
}

#[test]
fn a_member_without_quorum_is_avoided_and_later_marked_down() {
    let mut health = healthy();
    for (millis, state, failover) in [
        (1000, HealthState::Suspect, Failover::CopyRequests),
        (3999, HealthState::Suspect, Failover::CopyRequests),
        (4000, HealthState::Down, Failover::Disconnect),
    ] {
        health.apply_verdict(A, Verdict::NoQuorum, at(millis), NO_JITTER);
        answer(&mut health, B, millis, millis);
        assert_eq!((health.state(A), health.take_failover(A, at(millis))), (state, failover));
    }
}

#[test]
fn a_response_from_an_endpoint_that_is_down_triggers_a_probe() {
    let mut health = healthy();
    health.apply_verdict(A, Verdict::Silent, at(0), NO_JITTER);
    health.report(A, HealthSignal::Answered, at(5));
    assert_eq!(health.next_probe_at(A), Some(at(5)));
    assert_eq!(health.state(A), HealthState::Down, "only the probe says that it is back");
}

#[test]
fn cancelled_requests_cause_few_probes_and_the_endpoint_stays_healthy() {
    let (mut health, mut probes) = (healthy(), 0);
    for millis in 0..1000 {
        health.report(A, HealthSignal::ProbeRequested, at(millis));
        assert_eq!(health.state(A), HealthState::Healthy);
        if health.next_probe_at(A).is_some() {
            probes += 1;
            answer(&mut health, A, millis, millis);
        }
    }
    assert_eq!(probes, 5);
}

#[test]
fn streams_avoid_an_endpoint_that_answers_only_probes_for_a_while() {
    let (mut health, token) = (healthy(), Tokens::new(None).current().version);
    health.report(A, HealthSignal::StreamSilent, at(0));
    answer(&mut health, A, 0, 1);
    let is_avoided = |is_stream, now| health.rank(A, is_stream, token, now) > health.rank(B, is_stream, token, now);
    assert!(is_avoided(true, at(2)) && !is_avoided(false, at(2)) && !is_avoided(true, at(0).plus(STREAM_AVOIDANCE)));
}

#[test]
fn a_login_is_copied_for_a_quick_endpoint_and_not_for_a_slow_one() {
    let mut health = healthy();
    let login = SlowRequest { attempts: 1, endpoint: A, silent_since: at(0), is_overtaken: false };
    assert!(!health.should_copy(login, at(7000), 0.0) && health.should_copy(login, at(8000), 0.0));
    answer(&mut health, A, 1000, 3000);
    assert!(!health.should_copy(login, at(60_000), 0.0));
    assert!(health.should_copy(SlowRequest { is_overtaken: true, ..login }, at(3000), 0.0));
    health.apply_verdict(A, Verdict::Silent, at(4000), NO_JITTER);
    assert!(!health.should_copy(SlowRequest { attempts: 2, is_overtaken: true, ..login }, at(60_000), 0.0));
}

#[test]
fn a_snapshot_is_lost_only_where_other_requests_are_and_after_doubling_pauses() {
    let mut health = healthy();
    let snapshot = SlowRequest { attempts: 1, endpoint: A, silent_since: at(0), is_overtaken: false };
    health.record_lost_request(B, at(0));
    assert!(!health.is_probably_lost(snapshot, 0, at(5000)));
    health.record_lost_request(A, at(0));
    let is_lost = |times, now| health.is_probably_lost(snapshot, times, at(now));
    assert!(is_lost(0, 1000) && !is_lost(2, 3999) && is_lost(2, 4000) && !is_lost(0, 10_000));
}

#[test]
fn the_pause_after_a_failed_login_grows_with_the_failures_and_with_its_duration() {
    let mut health = healthy();
    for (took, pause) in [(0, 250), (0, 500), (0, 1000), (0, 2000), (0, 4000), (0, 4000), (40, 20_000)] {
        health.record_failed_login(Duration::from_secs(took), at(0), 1.0);
        assert_eq!(health.next_login_at(), at(pause));
    }
    health.record_answered_login();
    assert!(health.next_login_at() < at(0));
}

proptest! {
    #[test]
    fn the_invariants_hold_for_any_sequence_of_events(events in prop::collection::vec((0u32..2, 0usize..11, 0u64..3000, 0.0..1.0f64), 1..60)) {
        use HealthSignal::*;
        let (mut health, mut now) = (healthy(), at(0));
        for (id, event, pause, jitter) in events {
            let (id, other) = (EndpointId(id), EndpointId(1 - id));
            let verdicts = [Verdict::Alive(now), Verdict::NoQuorum, Verdict::Unreachable, Verdict::Silent];
            let signals = [Answered, ProbeRequested, Failed, RequestSilent, StreamSilent, AnsweredLate, Unreachable];
            now = now.plus(Duration::from_millis(pause));
            let before = health.state(id);
            match verdicts.get(event) {
                Some(verdict) => health.apply_verdict(id, *verdict, now, jitter),
                None => health.report(id, signals[event - verdicts.len()], now),
            }
            let after = health.state(id);
            // An endpoint that is not healthy is probed again within the maximum pause.
            let latest = now.plus(MAX_PROBE_PAUSE.mul_f64(1.25));
            prop_assert!(after == HealthState::Healthy || health.next_probe_at(id).is_some_and(|due| due <= latest));
            // Only a probe improves the state of an endpoint.
            prop_assert!(after >= before || event == 0);
            // Nothing is given up without something better.
            if !matches!(health.take_failover(id, now), Failover::WaitUntil(_)) {
                prop_assert!(after != HealthState::Healthy && health.state(other) == HealthState::Healthy);
            }
        }
    }
}

#[test]
fn copies_that_stay_silent_cause_one_warning() {
    let mut health = healthy();
    let mut warns = |attempts, silent_since, now| {
        let request = SlowRequest { attempts, endpoint: A, silent_since: at(silent_since), is_overtaken: true };
        health.take_warning_of_failed_copy(request, at(now))
    };
    assert!(!warns(1, 0, 20_000), "it has no copy yet");
    assert!(!warns(2, 20_000, 27_000));
    assert!(warns(2, 20_000, 28_000));
    for start in (40_000..400_000).step_by(20_000) {
        assert!(!warns(2, start, start + 8000), "the snapshot has started again");
    }
    assert!(warns(2, 500_000, 508_000), "another failure");
}
