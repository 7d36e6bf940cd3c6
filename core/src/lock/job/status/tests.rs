use super::*;
use crate::lock::job::record::{Period, RunResult};

const HOUR: u64 = 3_600_000;
const DUE: u64 = 1000 * HOUR;

fn hourly(since: u64) -> Control {
    Control::default().with_schedule(&Times::Every { every_ms: HOUR }, since)
}

/// The run after `last`, with its result: none, a success, or the reason of a failure.
fn run(due: u64, last: Option<&Record>, end: Option<Option<&str>>) -> Record {
    let end = end.map(|failure| RunResult { duration: 1, failure: failure.map(str::to_owned) });
    Record { end, scheduled: true, ..Record::claim(Period { due, now: due, retry: false }, 1, last) }
}

/// The status of a job with one host, whose last run still holds the lock if it has no result.
fn status(last: Option<&Record>, control: &Control, now: u64) -> JobStatus {
    let runs = last.into_iter().flat_map(Record::runs).enumerate();
    let runs = runs.map(|(index, run)| describe_run("job", run, index == 0)).collect();
    let mut status = JobStatus { hosts: vec!["host".to_owned()], runs, ..JobStatus::default() };
    status.judge(last, control, now);
    status
}

#[test]
fn a_due_time_is_overdue_after_a_minute_unless_it_was_before_the_schedule_or_in_a_pause() {
    let is_overdue = |control: &Control, now| status(None, control, now).problem.contains("has not started");
    assert!(!is_overdue(&hourly(DUE - 1), DUE + OVERDUE - 1));
    assert!(is_overdue(&hourly(DUE - 1), DUE + OVERDUE));
    assert!(!is_overdue(&hourly(DUE), DUE + OVERDUE));
    let mut control = hourly(0);
    control.pause(DUE - 1);
    assert!(!is_overdue(&control, DUE + OVERDUE));
    control.resume(DUE + 1);
    assert!(!is_overdue(&control, DUE + OVERDUE));
    assert!(is_overdue(&control, DUE + HOUR + OVERDUE));
}

#[test]
fn a_run_in_progress_does_not_hide_the_run_before_it() {
    for (end, problem) in [(Some(None), ""), (Some(Some("why")), HAS_FAILED), (None, WAS_INTERRUPTED)] {
        let running = run(DUE, Some(&run(DUE - HOUR, None, end)), None);
        assert_eq!(status(Some(&running), &hourly(0), DUE + OVERDUE).problem, problem);
    }
}

#[test]
fn a_paused_job_has_a_problem_only_if_something_has_ignored_the_pause() {
    let mut control = hourly(0);
    control.pause(DUE - 1);
    let requested = run(DUE, None, Some(Some("why")));
    let paused = status(Some(&requested), &control, DUE + HOUR);
    assert_eq!((paused.is_paused, paused.next_due, paused.problem.as_str()), (true, None, ""));
    let of_once = Record { scheduled: false, ..requested };
    assert!(status(Some(&of_once), &control, DUE).problem.contains("during its pause"));
}

#[test]
fn a_record_keeps_three_successes_and_three_other_runs() {
    let mut last = None;
    for (due, failure) in (0..20).map(|number| (number, (number >= 10).then_some("why"))) {
        last = Some(run(due, last.as_ref(), Some(failure)));
    }
    let last = last.unwrap();
    assert_eq!(last.runs().map(|run| run.due).collect::<Vec<_>>(), [19, 18, 17, 16, 9, 8, 7]);
    assert!(last.earlier.iter().all(|run| run.earlier.is_empty()));
}

#[test]
fn no_stored_schedule_causes_a_panic_and_unknown_fields_are_kept() {
    for schedule in [
        r#"{"every_ms":0}"#,
        r#"{"every_ms":18446744073709551615}"#,
        r#"{"cron":"","time_zone":""}"#,
        r#"{"cron":"0 2 * * *","time_zone":"../../../dev/zero"}"#,
    ] {
        let stored = format!(r#"{{"schedule":{schedule},"since_ms":0,"resumed_ms":{},"later":[1]}}"#, u64::MAX);
        let control: Control = serde_json::from_str(&stored).unwrap();
        assert!(!status(None, &control, DUE).schedule.is_empty());
        assert_eq!(String::from_utf8(control.to_json()).unwrap(), stored);
    }
}
