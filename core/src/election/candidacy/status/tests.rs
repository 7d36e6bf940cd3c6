use super::*;

fn leading(token: i64) -> Status {
    Status { state: CandidacyState::Leading { token }, ..Status::new() }
}

/// The next state for a consumer.
fn next_state(consumer: &mut ChangeCursor, status: &Status) -> Option<CandidacyState> {
    consumer.next(status).map(|change| change.expect("a state"))
}

fn failure(kind: ErrorKind) -> Error {
    Error::new(kind, "op")
}

#[test]
fn the_current_state_is_reported_first_and_then_only_changes() {
    let mut consumer = ChangeCursor::default();
    let mut status = Status::new();
    assert_eq!(next_state(&mut consumer, &status), Some(CandidacyState::Waiting { place: None }));
    assert_eq!(next_state(&mut consumer, &status), None);
    status.set_queue_position(2);
    assert_eq!(next_state(&mut consumer, &status), Some(CandidacyState::Waiting { place: Some(2) }));
    status.set_queue_position(2);
    assert_eq!(next_state(&mut consumer, &status), None);
    status.resigned();
    assert_eq!(next_state(&mut consumer, &status), Some(CandidacyState::Resigned));
    assert_eq!(next_state(&mut consumer, &status), None);
}

#[test]
fn a_slow_consumer_sees_a_state_without_leadership_between_two_leaderships() {
    let mut consumer = ChangeCursor::default();
    assert_eq!(next_state(&mut consumer, &leading(5)), Some(CandidacyState::Leading { token: 5 }));
    assert_eq!(next_state(&mut consumer, &leading(9)), Some(CandidacyState::Lost));
    assert_eq!(next_state(&mut consumer, &leading(9)), Some(CandidacyState::Leading { token: 9 }));
    assert_eq!(next_state(&mut consumer, &leading(9)), None);
}

#[test]
fn a_loss_is_reported_only_after_entering_the_queue() {
    let mut status = Status::new();
    status.failed(failure(ErrorKind::Unavailable));
    assert_eq!(status.state(), CandidacyState::Waiting { place: None });
    status.set_queue_position(3);
    status.failed(failure(ErrorKind::Unavailable));
    assert_eq!(status.state(), CandidacyState::Lost);
    let mut status = Status::new();
    status.failed(failure(ErrorKind::Lost));
    assert_eq!(status.state(), CandidacyState::Lost, "before its position in the queue was known");
    assert!(next_state(&mut ChangeCursor::default(), &status).is_some(), "and that is not reported as a failure");
}

#[test]
fn a_permanent_failure_is_reported_once_until_it_changes() {
    let mut consumer = ChangeCursor::default();
    let mut status = Status::new();
    status.failed(failure(ErrorKind::PermissionDenied));
    status.failed(failure(ErrorKind::PermissionDenied));
    let error = consumer.next(&status).expect("a change").expect_err("a failure");
    assert_eq!(error.kind(), ErrorKind::PermissionDenied);
    assert_eq!(next_state(&mut consumer, &status), Some(CandidacyState::Waiting { place: None }));
    status.failed(failure(ErrorKind::PermissionDenied));
    assert_eq!(next_state(&mut consumer, &status), None);
    status.failed(failure(ErrorKind::ResourceExhausted));
    assert!(consumer.next(&status).expect("a change").is_err());
    // After a success, the same failure is reported again.
    status.set_queue_position(1);
    status.failed(failure(ErrorKind::ResourceExhausted));
    assert!(consumer.next(&status).expect("a change").is_err());
    assert_eq!(next_state(&mut consumer, &status), Some(CandidacyState::Lost));
}
