//! The rows of the table "Outcomes" in docs/reference/rollout-rules.md, in their order.
//!
//! Two rows are decided when the change is undone, so `cli/tests/command_line/config/wait.rs` tests them:
//! - anybody has saved since: `nothing_is_rolled_back_if_somebody_else_has_saved_since`
//! - it was stored already: the end of `each_write_waits_and_a_refused_one_is_undone`

use std::collections::BTreeMap;

use settings::report::ReportState::{self, Applied, Failed, Refused};

use self::Ending::{Stays, Undone};
use self::Event::{Crashes, Decides, EtcdFails, EtcdReturns, Exits, Overwritten};
use super::*;

const SAVE_REVISION: i64 = 10;
/// Each instance renews its lease this often, in seconds.
const RENEWAL_INTERVAL: u64 = 5;

/// The numbers name instances. One that is new starts with its decision.
#[derive(Clone, Copy)]
enum Event {
    Decides(i64, ReportState),
    Exits(i64),
    /// Its report expires.
    Crashes(i64),
    Overwritten,
    EtcdFails,
    EtcdReturns,
}

#[derive(Debug, PartialEq)]
enum Ending {
    /// With the exit code.
    Stays(u8),
    Undone,
}

/// `--rollback-if-refused --bake 1m`, with the default timeout.
fn goal(min_instances: usize) -> Goal {
    Goal { timeout: Duration::from_secs(30), bake: Some(Duration::from_secs(60)), min_instances, is_guarded: true }
}

fn report(number: i64, state: ReportState, revision: i64) -> Report {
    let (id, digest) = (number.to_string(), revision.to_string());
    Report { id, digest, revision, state, lease: number, announces_end: true, ..Report::default() }
}

/// Saves while the instances 1 to `at_save` run, and plays the events at their seconds. Returns the ending and its second.
fn play(goal: Goal, at_save: i64, events: &[(u64, Event)]) -> (Ending, u64) {
    let mut reports: BTreeMap<_, _> = (1..=at_save).map(|number| (number, report(number, Applied, 1))).collect();
    let (start, target) = (Instant::now(), Target { digest: SAVE_REVISION.to_string(), revision: SAVE_REVISION });
    let mut assessment = Assessment::new(goal, target, reports.values().cloned().collect(), start);
    let (mut is_stored, mut is_down, mut first_asked) = (true, false, BTreeMap::new());
    for second in 0..1000 {
        let now = start + Duration::from_secs(second);
        for (_, event) in events.iter().filter(|(at, _)| *at == second) {
            match *event {
                Decides(number, state) => drop(reports.insert(number, report(number, state, SAVE_REVISION))),
                Exits(number) => reports.get_mut(&number).unwrap().ended = true,
                Crashes(number) => drop(reports.remove(&number)),
                Overwritten => is_stored = false,
                EtcdFails => is_down = true,
                EtcdReturns => is_down = false,
            }
        }
        let seen = (!is_down).then(|| reports.values().cloned().collect());
        assessment.on_observation(Observation { had_outage: is_down, reports: seen }, now);
        assessment.set_disconnected(is_down);
        reports.retain(|_, report| !report.ended);
        match assessment.next_step(now) {
            Step::Follow(_) => {}
            Step::CheckLeases(_, mut leases) => {
                leases.retain(|lease| {
                    !is_down && second >= *first_asked.entry(*lease).or_insert(second) + RENEWAL_INTERVAL
                });
                assessment.on_renewals(leases);
            }
            Step::CheckStored => return (ending(&assessment.final_verdict((!is_down).then_some(is_stored))), second),
            Step::Done(verdict) => return (ending(&verdict), second),
        }
    }
    panic!("it never ends");
}

fn ending(verdict: &Verdict) -> Ending {
    match verdict.reason_to_undo("app") {
        Some(_) => Undone,
        None => Stays(verdict.check("app").map_or_else(|failure| failure.code, |()| 0)),
    }
}

/// As [`play`], with two instances that apply the change at once.
fn after_two_applied(goal: Goal, events: &[(u64, Event)]) -> (Ending, u64) {
    play(goal, 2, &[&[(0, Decides(1, Applied)), (0, Decides(2, Applied))], events].concat())
}

#[test]
fn a_change_stays_if_enough_instances_run_with_it_or_are_replaced_in_time() {
    assert_eq!(after_two_applied(goal(2), &[]), (Stays(0), 67));
    assert_eq!(after_two_applied(goal(1), &[(10, Exits(1))]).0, Stays(0));
    assert_eq!(after_two_applied(goal(2), &[(59, Exits(1)), (88, Decides(3, Applied))]).0, Stays(0));
    assert_eq!(after_two_applied(Goal { bake: None, ..goal(2) }, &[]), (Stays(0), 0));
}

#[test]
fn a_change_is_undone_if_an_instance_refuses_it_fails_or_crashes() {
    for event in [Decides(2, Refused), Decides(2, Failed), Crashes(2)] {
        for goal in [goal(0), Goal { bake: None, ..goal(0) }] {
            assert_eq!(play(goal, 2, &[(0, Decides(1, Applied)), (3, event)]), (Undone, 3));
            assert_eq!(play(goal, 2, &[(3, event)]), (Undone, 5), "a silent instance delays it by 2 s");
        }
        assert_eq!(after_two_applied(goal(0), &[(40, event)]), (Undone, 40));
    }
}

#[test]
fn a_change_is_undone_if_enough_instances_ran_before_it_and_too_few_do_now() {
    assert_eq!(after_two_applied(goal(2), &[(10, Exits(1))]), (Undone, 91));
}

#[test]
fn a_change_is_undone_at_once_if_all_instances_stay_down_for_the_timeout() {
    let both_exit = [(1, Exits(1)), (2, Exits(2))];
    assert_eq!(after_two_applied(goal(0), &both_exit), (Undone, 32));
    let with_break = [&both_exit[..], &[(20, Decides(3, Applied)), (25, Exits(3))]].concat();
    assert_eq!(after_two_applied(goal(0), &with_break), (Undone, 55), "the first gap does not count");
}

#[test]
fn a_change_stays_and_fails_if_too_few_ran_before_it_or_one_does_not_report() {
    assert_eq!(after_two_applied(goal(3), &[]).0, Stays(1));
    assert_eq!(play(goal(1), 2, &[(0, Decides(1, Applied))]).0, Stays(1));
}

#[test]
fn a_change_stays_with_code_66_if_no_instance_runs_and_none_is_required() {
    assert_eq!(play(goal(0), 0, &[]), (Stays(66), 0));
    assert_eq!(play(goal(1), 0, &[]).0, Stays(1));
}

#[test]
fn a_change_that_somebody_has_overwritten_fails_without_a_rollback() {
    assert_eq!(after_two_applied(goal(2), &[(10, Overwritten)]).0, Stays(1));
    assert_eq!(after_two_applied(goal(2), &[(10, Overwritten), (20, Exits(1))]).0, Stays(1));
}

#[test]
fn a_change_stays_if_an_outage_of_etcd_prevents_the_check() {
    assert_eq!(after_two_applied(goal(2), &[(10, EtcdFails)]).0, Stays(69));
    assert_eq!(after_two_applied(goal(2), &[(10, EtcdFails), (25, Crashes(1)), (30, EtcdReturns)]).0, Stays(1));
}

#[test]
fn a_crash_loop_with_orderly_exits_is_undone_at_the_final_check() {
    let life = |number: i64| [(2 * number as u64, Decides(number, Applied)), (2 * number as u64 + 3, Exits(number))];
    let (ending, second) = play(goal(0), 1, &(1..100).flat_map(life).collect::<Vec<_>>());
    assert!(ending == Undone && second > 90, "{ending:?} after {second} s");
}
