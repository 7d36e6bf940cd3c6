//! A request is sent twice only if that is harmless.
//!
//! An attempt is withdrawn if it is given up before it was sent. A repeatable write is one whose second copy is
//! harmless, such as a lease revoke.
//!
//! The arguments of `on_no_response` are the number of withdrawn attempts, and whether the endpoints of the other
//! attempts fail health probes too. The argument of `maybe_applied` is the number of attempts in flight that were
//! sent.

use proptest::prelude::*;

use super::{CallKind, MAX_ATTEMPTS, RetryDecision, RetryPolicy};
use crate::base::error::ErrorKind;
use crate::transport::error_class::{ErrorClass, RetryAction, SendOutcome};

fn class(outcome: SendOutcome, action: RetryAction) -> ErrorClass {
    ErrorClass { kind: ErrorKind::Unavailable, outcome, action }
}

fn policy_with_one_attempt(kind: CallKind) -> RetryPolicy {
    let mut policy = RetryPolicy::new(kind);
    policy.on_attempt_started();
    policy
}

#[test]
fn a_write_with_an_unknown_outcome_is_not_sent_again() {
    let mut policy = policy_with_one_attempt(CallKind::Write);
    assert_eq!(
        policy.on_attempt_failed(class(SendOutcome::Unknown, RetryAction::Retry), || false),
        RetryDecision::Stop
    );
    assert!(policy.maybe_applied(0));
}

#[test]
fn each_token_is_tried_at_three_members_at_most_and_only_if_it_may_work_there() {
    use RetryDecision::{NewToken, Start};
    let mut policy = RetryPolicy::new(CallKind::Write);
    let decisions = [true, true, true, true, false].map(|may_work_elsewhere| {
        policy.on_attempt_started();
        policy.on_attempt_failed(class(SendOutcome::Refused, RetryAction::NewToken), || may_work_elsewhere)
    });
    assert_eq!(decisions, [Start, Start, NewToken, Start, NewToken]);
}

#[test]
fn a_write_that_was_never_sent_or_was_refused_is_sent_again() {
    for outcome in [SendOutcome::NeverSent, SendOutcome::Refused] {
        let mut policy = policy_with_one_attempt(CallKind::Write);
        assert!(matches!(
            policy.on_attempt_failed(class(outcome, RetryAction::Retry), || false),
            RetryDecision::Pause(_)
        ));
        assert!(!policy.maybe_applied(0));
    }
}

#[test]
fn an_unanswered_write_waits_for_its_own_response_unless_it_could_be_withdrawn() {
    assert_eq!(policy_with_one_attempt(CallKind::Write).on_no_response(0, true), RetryDecision::Wait);
    assert_eq!(policy_with_one_attempt(CallKind::Write).on_no_response(1, true), RetryDecision::Start);
    assert!(policy_with_one_attempt(CallKind::Write).maybe_applied(1));
}

#[test]
fn an_unanswered_read_is_hedged_a_limited_number_of_times() {
    let mut policy = policy_with_one_attempt(CallKind::Read);
    for _ in 1..MAX_ATTEMPTS {
        assert_eq!(policy.on_no_response(0, true), RetryDecision::Start);
        policy.on_attempt_started();
    }
    assert_eq!(policy.on_no_response(0, true), RetryDecision::Wait);
}

#[test]
fn a_repeatable_write_is_repeated_only_if_its_endpoint_was_overtaken() {
    let mut policy = policy_with_one_attempt(CallKind::Repeatable);
    assert_eq!(policy.on_no_response(0, false), RetryDecision::Wait);
    assert_eq!(policy.on_no_response(0, true), RetryDecision::Start);
}

#[test]
fn a_failed_read_waits_for_the_attempts_in_flight() {
    let mut policy = policy_with_one_attempt(CallKind::Read);
    policy.on_attempt_started();
    assert_eq!(
        policy.on_attempt_failed(class(SendOutcome::Unknown, RetryAction::Retry), || false),
        RetryDecision::Wait
    );
    assert!(matches!(
        policy.on_attempt_failed(class(SendOutcome::Unknown, RetryAction::Retry), || false),
        RetryDecision::Pause(_)
    ));
}

#[test]
fn pauses_grow_and_stay_short() {
    let mut policy = RetryPolicy::new(CallKind::Read);
    let mut before = std::time::Duration::ZERO;
    for _ in 0..50 {
        policy.on_attempt_started();
        let RetryDecision::Pause(pause) =
            policy.on_attempt_failed(class(SendOutcome::NeverSent, RetryAction::Retry), || false)
        else {
            unreachable!("nothing is in flight")
        };
        assert!(pause >= before && pause <= super::MAX_PAUSE);
        before = pause;
    }
}

#[test]
fn a_repeatable_write_whose_attempt_was_dropped_may_have_been_applied() {
    let mut policy = policy_with_one_attempt(CallKind::Repeatable);
    assert_eq!(policy.on_no_response(1, true), RetryDecision::Start);
    assert!(policy.maybe_applied(0));
}

/// What happens to the newest attempt.
#[derive(Clone, Copy, Debug)]
enum Event {
    Fails(SendOutcome, RetryAction),
    NoResponse { withdrawn: bool },
}

fn event() -> impl Strategy<Value = Event> {
    let outcome = prop_oneof![Just(SendOutcome::NeverSent), Just(SendOutcome::Refused), Just(SendOutcome::Unknown)];
    let action = prop_oneof![Just(RetryAction::None), Just(RetryAction::Retry), Just(RetryAction::NewToken)];
    prop_oneof![
        (outcome, action).prop_map(|(outcome, action)| Event::Fails(outcome, action)),
        any::<bool>().prop_map(|withdrawn| Event::NoResponse { withdrawn }),
    ]
}

proptest! {
    #[test]
    fn a_write_has_one_attempt_in_flight_and_none_after_an_unknown_outcome(events in prop::collection::vec(event(), 1..40)) {
        let mut policy = policy_with_one_attempt(CallKind::Write);
        let mut in_flight = 1;
        let mut unknown = false;
        for event in events {
            let next = match event {
                Event::Fails(outcome, action) => {
                    in_flight -= 1;
                    unknown |= outcome == SendOutcome::Unknown;
                    policy.on_attempt_failed(class(outcome, action), || false)
                }
                Event::NoResponse { withdrawn } => {
                    in_flight -= i32::from(withdrawn);
                    policy.on_no_response(u32::from(withdrawn), true)
                }
            };
            prop_assert_eq!(policy.maybe_applied(in_flight as u32), unknown || in_flight > 0);
            match next {
                RetryDecision::Stop => break,
                RetryDecision::StartTwo => prop_assert!(false, "a write is sent twice"),
                RetryDecision::Wait => prop_assert_eq!(in_flight, 1),
                RetryDecision::Start | RetryDecision::Pause(_) | RetryDecision::NewToken => {
                    prop_assert!(!unknown, "sent again although its outcome is unknown");
                    prop_assert_eq!(in_flight, 0);
                    policy.on_attempt_started();
                    in_flight = 1;
                }
            }
        }
    }

    #[test]
    fn a_read_is_never_reported_as_maybe_applied(events in prop::collection::vec(event(), 1..40)) {
        let mut policy = policy_with_one_attempt(CallKind::Read);
        for event in events {
            if let Event::Fails(outcome, action) = event {
                policy.on_attempt_failed(class(outcome, action), || false);
            }
            prop_assert!(!policy.maybe_applied(1));
        }
    }
}
