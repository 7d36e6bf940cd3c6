//! When the processes get which signal.

use super::*;

const SECOND: u64 = 1_000_000_000;

fn with_lock(until: u64) -> KillSchedule {
    KillSchedule::new(Duration::from_secs(10), Some(until * SECOND))
}

#[test]
fn a_lock_that_is_renewed_in_time_changes_nothing() {
    let mut schedule = with_lock(30);
    assert_eq!(schedule.next(0), Step::Wait(20 * SECOND));
    schedule.hold_until(40 * SECOND);
    assert_eq!(schedule.next(20 * SECOND), Step::Wait(30 * SECOND));
    assert!(!schedule.lost);
}

#[test]
fn an_overdue_lock_sends_sigterm_and_then_sigkill() {
    let mut schedule = with_lock(30);
    assert_eq!(schedule.next(20 * SECOND), Step::Terminate);
    // The command has got SIGTERM, so a late renewal changes nothing.
    schedule.hold_until(100 * SECOND);
    assert_eq!(schedule.next(21 * SECOND), Step::Wait(30 * SECOND));
    assert_eq!(schedule.next(30 * SECOND), Step::Kill);
    assert!(schedule.lost);
}

#[test]
fn a_machine_that_slept_past_the_deadline_kills_without_warning() {
    assert_eq!(with_lock(30).next(31 * SECOND), Step::Kill);
}

#[test]
fn what_a_command_leaves_behind_gets_a_moment_then_sigterm_then_sigkill() {
    let mut schedule = KillSchedule::new(Duration::from_secs(10), None);
    assert_eq!(schedule.next(5 * SECOND), Step::Wait(u64::MAX));
    schedule.command_exited(5 * SECOND);
    assert_eq!(schedule.next(5 * SECOND), Step::Wait(6 * SECOND));
    assert_eq!(schedule.next(6 * SECOND), Step::Terminate);
    assert_eq!(schedule.next(6 * SECOND), Step::Wait(16 * SECOND));
    assert_eq!(schedule.next(16 * SECOND), Step::Kill);
    assert!(!schedule.lost);
}

#[test]
fn the_lock_may_expire_before_the_remaining_processes_exit() {
    let mut schedule = with_lock(30);
    schedule.command_exited(18 * SECOND);
    assert_eq!(schedule.next(19 * SECOND), Step::Terminate);
    assert_eq!(schedule.next(19 * SECOND), Step::Wait(29 * SECOND));
    schedule.kill(20 * SECOND);
    assert_eq!(schedule.next(20 * SECOND), Step::Kill);
    assert!(!schedule.lost, "the command had done its work");
}

#[test]
fn a_lost_lock_kills_at_once() {
    let mut schedule = with_lock(30);
    schedule.kill(SECOND);
    assert_eq!(schedule.next(SECOND), Step::Kill);
    assert!(schedule.lost);
}
