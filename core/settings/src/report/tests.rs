use super::Outcome::{Applied, Ended, Pending, Refused, Superseded, Vanished};
use super::*;

fn read(value: impl Into<Vec<u8>>) -> Report {
    Report::read("a".to_owned(), &value.into(), /* lease */ 1, /* mod_revision */ 50)
}

fn report(id: &str, digest: &str, revision: i64, state: ReportState) -> Report {
    Report { id: id.to_owned(), digest: digest.to_owned(), revision, state, ..Report::default() }
}

fn applied(id: &str, digest: &str, revision: i64) -> Report {
    report(id, digest, revision, ReportState::Applied)
}

fn target() -> Target {
    Target { digest: "new".to_owned(), revision: 10 }
}

fn outcomes(rollout: &Rollout) -> Vec<Outcome> {
    rollout.instances().map(|(_, outcome)| outcome).collect()
}

#[test]
fn the_released_format_is_read_and_written() {
    let stored = r#"{"host":"web-1","pid":7,"program":"api","since":1798346000,"digest":"d","revision":42,"state":"refused","refused":["server.port"],"hidden":["limit"],"reason":"why","stopped":true}"#;
    let report = read(stored);
    assert_eq!((&*report.host, report.pid, report.revision, report.state), ("web-1", 7, 42, ReportState::Refused));
    let process = serde_json::from_str(stored).expect("a process");
    assert_eq!(String::from_utf8_lossy(&report.to_value(&process)), stored);
    assert_eq!(read(stored.replace("\"pid\"", "\"later\":{\"x\":[1]},\"pid\"")), report);
}

#[test]
fn version_0_15_reads_a_report_with_problems_and_hiding_layers() {
    /// The fields that 0.15.0 needs for a verdict, with their types there. It ignores unknown ones.
    #[derive(Debug, PartialEq, Deserialize)]
    struct Released {
        digest: String,
        revision: i64,
        state: String,
        hidden: Vec<String>,
        ended: Option<bool>,
    }
    let problems = vec![SourceProblem { source: "app.yaml".to_owned(), kind: "malformed".to_owned() }];
    let (hidden, hidden_by) = (vec!["pool".to_owned()], vec!["APP_POOL".to_owned()]);
    let ours = Report { hidden: hidden.clone(), hidden_by, problems, ..applied("a", "new", 10) };
    let value = ours.to_value(&Process::current());
    let released = Released { digest: "new".into(), revision: 10, state: "applied".into(), hidden, ended: Some(false) };
    assert_eq!(serde_json::from_slice::<Released>(&value).expect("a report"), released);
    assert_eq!(MAX_SIZE, 64 << 10, "0.15.0 parses no longer report");
    let ended = read(marked_as_ended(&value));
    assert_eq!((ended.hidden_by, ended.problems), (ours.hidden_by, ours.problems));
}

#[test]
fn only_a_report_that_says_so_announces_its_end() {
    let running = applied("a", "new", 10).to_value(&Process::current());
    let signs = |value: Vec<u8>| Some(read(value)).map(|it| (it.announces_end, it.ended, it.state));
    assert_eq!(signs(marked_as_ended(&running)), Some((true, true, ReportState::Applied)));
    assert_eq!(signs(running), Some((true, false, ReportState::Applied)));
    assert_eq!(signs(br#"{"state":"applied"}"#.into()), Some((false, false, ReportState::Applied)));
}

#[test]
fn what_cannot_be_read_is_never_a_decision() {
    let padded = format!(r#"{{"digest":"new","revision":10,"state":"applied","x":"{}"}}"#, "x".repeat(MAX_SIZE));
    let deep = format!(r#"{{"x":{}}}"#, "[".repeat(50_000));
    let later_state = r#"{"digest":"new","revision":11,"state":"draining"}"#;
    let before_restore = r#"{"digest":"new","revision":900,"state":"applied"}"#;
    for value in ["", "null", "[]", r#"{"pid":-1}"#, r#"{"since":1e99}"#, later_state, before_restore, &padded, &deep] {
        assert_eq!(target().outcome(&read(value)), Pending, "{value:.80}");
    }
    assert_eq!(read([0xff, 0]).state, ReportState::Unknown);
}

#[test]
fn texts_are_short_and_cannot_control_a_terminal() {
    let value = serde_json::json!({"host": "a\u{1b}[2J\n", "reason": "é".repeat(5000), "hidden": vec!["p"; 1000]});
    let report = read(value.to_string());
    assert_eq!((&*report.host, report.reason.chars().count(), report.hidden.len()), ("a [2J ", MAX_REASON, MAX_PATHS));

    let (long, many) = ("𝄞".repeat(5000), vec!["𝄞".repeat(5000); 100]);
    let problems = vec![SourceProblem { source: long.clone(), kind: "permission denied".to_owned() }; 100];
    let (hidden, hidden_by) = (many.clone(), many.clone());
    let failed = many.clone();
    let largest =
        Report { reason: long, hidden, hidden_by, problems, failed, refused: many, ..applied("a", "new", 10) };
    let largest = read(largest.to_value(&Process::current()));
    assert_eq!((largest.state, largest.problems.len()), (ReportState::Applied, MAX_PROBLEMS));
}

#[test]
fn a_report_counts_if_it_has_the_digest_and_has_seen_the_save() {
    let outcome = |digest, revision| target().outcome(&applied("a", digest, revision));
    assert_eq!([outcome("new", 10), outcome("new", 12)], [Applied; 2]);
    // The second is from before a bad save, which the target rolls back.
    assert_eq!([outcome("old", 9), outcome("new", 9)], [Pending; 2]);
    assert_eq!(outcome("other", 11), Superseded);
}

#[test]
fn an_instance_that_ends_is_not_waited_for_unless_it_comes_back() {
    let mut rollout = Rollout::new(target(), vec![applied("a", "old", 5), applied("b", "old", 5)]);
    assert!(!rollout.is_settled());
    rollout.update(Vec::new());
    assert!(rollout.is_settled() && !rollout.is_applied());
    rollout.update(vec![applied("a", "new", 10)]);
    assert_eq!((outcomes(&rollout), rollout.is_applied()), (vec![Applied, Ended], true));
    rollout.update(vec![applied("b", "old", 5)]);
    assert_eq!((outcomes(&rollout), rollout.is_applied()), (vec![Applied, Pending], false));
}

fn announcing(id: &str, digest: &str, revision: i64) -> Report {
    Report { announces_end: true, ..applied(id, digest, revision) }
}

#[test]
fn an_instance_vanishes_if_its_report_goes_without_the_end_that_it_would_announce() {
    let mut rollout = Rollout::new(target(), ["a", "b", "c", "d"].map(|id| announcing(id, "old", 5)).into());
    let ended = |report| Report { ended: true, ..report };
    let starting = Report { state: ReportState::Starting, ..announcing("e", "", 0) };
    let (a, b) = (ended(announcing("a", "old", 5)), ended(announcing("b", "new", 10)));
    rollout.update(vec![a, b, announcing("c", "new", 10), announcing("d", "old", 5), starting]);
    assert_eq!((outcomes(&rollout), rollout.running().count()), (vec![Ended, Applied, Applied, Pending], 1));
    assert!(!rollout.has_failed() && rollout.has_undecided_newcomer());

    let mut after_outage = rollout.clone();
    rollout.update(Vec::new());
    assert_eq!(outcomes(&rollout), [Ended, Applied, Vanished, Vanished, Vanished]);
    assert!(rollout.has_failed() && !rollout.is_applied());

    after_outage.note_outage();
    after_outage.update(Vec::new());
    assert_eq!(outcomes(&after_outage), [Ended, Applied, Pending, Pending]);
    assert!(!after_outage.has_failed() && !after_outage.is_applied());
}

#[test]
fn only_a_later_expiry_under_the_same_leader_is_a_renewal() {
    let start = std::time::Instant::now();
    let is_renewed = |states: &[(u64, u64, u32, u64)]| {
        let (mut renewals, at) = (Renewals::default(), |seconds| start + std::time::Duration::from_secs(seconds));
        for &(asked, answered, ttl, raft_term) in states {
            renewals.record(7, LeaseState { asked: at(asked), answered: at(answered), ttl, raft_term });
        }
        renewals.is_renewed(7)
    };
    assert!(is_renewed(&[(0, 0, 11, 2), (1, 1, 10, 2), (2, 2, 14, 2)]));
    assert!(!is_renewed(&[(0, 0, 14, 2), (5, 5, 10, 2), (12, 12, 2, 2)]), "it only runs out");
    assert!(!is_renewed(&[(0, 0, 11, 2), (2, 2, 14, 3), (3, 3, 13, 3)]), "a new leader has extended it");
    assert!(!is_renewed(&[(0, 6, 8, 2), (6, 6, 8, 2), (6, 12, 8, 2)]), "answers were slow");
}

#[test]
fn a_decision_stays_and_that_of_a_new_instance_counts() {
    let mut rollout = Rollout::new(target(), vec![applied("a", "old", 5)]);
    rollout.update(vec![applied("a", "new", 10), report("b", "new", 11, ReportState::Refused), applied("c", "old", 5)]);
    rollout.update(vec![applied("a", "other", 12)]);
    assert_eq!((outcomes(&rollout), rollout.is_applied()), (vec![Applied, Refused], false));
}

#[test]
fn an_instance_that_could_not_start_before_the_save_is_not_waited_for() {
    let stopped = Report { stopped: true, ..report("a", "old", 5, ReportState::Refused) };
    assert_eq!(outcomes(&Rollout::new(target(), vec![stopped])), [Ended]);
}

#[test]
fn a_stamp_advances_only_if_keys_have_changed() {
    let stamp = |digest: &str, revision, changed_at| Stamp { digest: digest.to_owned(), revision, changed_at };
    let after_first = |next: Stamp| next.or_unchanged(Some(stamp("a", 19, 7))).revision;
    assert_eq!([stamp("a", 20, 7), stamp("a", 0, 0)].map(after_first), [19, 19]);
    assert_eq!([stamp("b", 20, 7), stamp("a", 22, 22), stamp("a", 8, 7)].map(after_first), [20, 22, 8]);
}
