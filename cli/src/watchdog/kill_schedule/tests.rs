//! When a command with a deadline, and the processes that it has started, get which signal.

use super::*;

const SECOND: u64 = 1_000_000_000;
const GRACE_PERIOD: Duration = Duration::from_secs(10);

fn with_lock_until(second: u64) -> KillSchedule {
    KillSchedule::new(GRACE_PERIOD, Some(second * SECOND))
}

#[test]
fn a_deadline_that_is_moved_in_time_changes_nothing() {
    let mut schedule = with_lock_until(30);
    assert_eq!(schedule.next(0), Step::Wait(20 * SECOND));
    schedule.set_deadline(40 * SECOND);
    assert_eq!(schedule.next(20 * SECOND), Step::Wait(30 * SECOND));
    assert!(!schedule.was_terminated);
}

#[test]
fn the_command_gets_sigterm_before_the_lock_expires_and_sigkill_when_it_does() {
    let mut schedule = with_lock_until(30);
    assert_eq!(schedule.next(20 * SECOND), Step::Terminate);
    // The command has got SIGTERM, so a later deadline changes nothing.
    schedule.set_deadline(100 * SECOND);
    assert_eq!(schedule.next(21 * SECOND), Step::Wait(30 * SECOND));
    assert_eq!(schedule.next(30 * SECOND), Step::Kill);
    assert!(schedule.was_terminated);
}

#[test]
fn a_machine_that_slept_past_the_deadline_kills_without_warning() {
    assert_eq!(with_lock_until(30).next(31 * SECOND), Step::Kill);
}

#[test]
fn processes_that_outlive_the_command_get_a_second_then_sigterm_then_sigkill() {
    let mut schedule = KillSchedule::new(GRACE_PERIOD, None);
    assert_eq!(schedule.next(5 * SECOND), Step::Wait(u64::MAX));
    schedule.command_exited(5 * SECOND);
    assert_eq!(schedule.next(5 * SECOND), Step::Wait(6 * SECOND));
    assert_eq!(schedule.next(6 * SECOND), Step::Terminate);
    assert_eq!(schedule.next(6 * SECOND), Step::Wait(16 * SECOND));
    assert_eq!(schedule.next(16 * SECOND), Step::Kill);
    assert!(!schedule.was_terminated);
}

#[test]
fn the_lock_may_expire_before_the_remaining_processes_exit() {
    let mut schedule = with_lock_until(30);
    schedule.command_exited(18 * SECOND);
    assert_eq!(schedule.next(19 * SECOND), Step::Terminate);
    assert_eq!(schedule.next(19 * SECOND), Step::Wait(29 * SECOND));
    schedule.kill(20 * SECOND);
    assert_eq!(schedule.next(20 * SECOND), Step::Kill);
    assert!(!schedule.was_terminated, "the command had done its work");
}

#[test]
fn a_request_to_kill_takes_effect_at_once() {
    let mut schedule = with_lock_until(30);
    schedule.kill(SECOND);
    assert_eq!(schedule.next(SECOND), Step::Kill);
    assert!(schedule.was_terminated);
}
