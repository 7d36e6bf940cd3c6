use super::*;

fn failed(reason: &str) -> Outcome {
    Err(reason.to_owned())
}

fn unhealthy(reason: &str) -> Option<Verdict> {
    Some(Verdict::Unhealthy(reason.to_owned()))
}

#[test]
fn the_first_result_is_reported_at_once_and_later_failures_only_at_the_threshold() {
    let failure_threshold = 2;
    let mut verdicts = Verdicts::new(failure_threshold);
    assert_eq!(verdicts.record(failed("starting")), unhealthy("starting"));
    assert_eq!(verdicts.record(Ok(())), Some(Verdict::Healthy));
    for outcome in [failed("busy"), Ok(()), failed("busy")] {
        assert_eq!(verdicts.record(outcome), None);
    }
    assert_eq!(verdicts.record(failed("down")), unhealthy("down"));
    assert_eq!(verdicts.record(Ok(())), Some(Verdict::Healthy));
}

#[test]
fn a_new_reason_is_reported_but_not_without_limit() {
    let mut verdicts = Verdicts::new(1);
    assert_eq!(verdicts.record(failed("refused")), unhealthy("refused"));
    assert_eq!(verdicts.record(failed("refused")), None);
    assert_eq!(verdicts.record(failed("404")), unhealthy("404"));
    // At most five different reasons are reported while the instance stays unhealthy.
    assert_eq!((0..100).filter_map(|n| verdicts.record(failed(&format!("try {n}")))).count(), 3);
}

#[test]
fn a_reason_has_no_credentials() {
    for (reason, logged) in [
        ("GET http://h:80/health answered 404", "GET http://h:80/health answered 404"),
        ("no postgres://app:s3/c@r?et@db:5432/x\n today", "no postgres://*** today"),
        ("no postgres://app:s3@cret@db:5432/x", "no postgres://***@db:5432/x"),
        ("with url: /health?sig=s3cret (Caused", "with url: /health?*** (Caused"),
        ("http://h/?mail=a@b&sig=s3cret failed", "http://*** failed"),
        ("https://h/health?sig=s3cret&a=b failed", "https://h/health?*** failed"),
        ("no app:s3cret@tcp(db:3306)/x for me@example.org", "no ***@tcp(db:3306)/x for me@example.org"),
        ("app/s3cret@db:1521/x Pwd={s3;cret};Port=1", "***@db:1521/x Pwd=***;Port=1"),
        ("host=db password=s3cret user=app", "host=db password=*** user=app"),
        ("Server=db;Pwd=s3cret;Port=1", "Server=db;Pwd=***;Port=1"),
        ("{'api_key': 'a s3cret', 'é': 1}", "{'api_key': ***, 'é': 1}"),
        ("Authorization: Bearer s3cret was refused", "Authorization: Bearer *** was refused"),
        ("ping --db-password s3cret --user app", "ping --db-password *** --user app"),
        ("token=\"s3cret", "token=***"),
    ] {
        assert_eq!(reason::for_log(reason), logged);
    }
    assert_eq!(reason::for_log(&"é".repeat(1_000)).chars().count(), 401);
}

#[test]
fn colours_are_removed_before_secrets_are_hidden_and_other_control_characters_are_escaped() {
    for (reason, logged) in [
        ("\x1b[1;31mdown\x1b[0m\n\u{9b}38:5:1mé\x1b[m", "down é"),
        ("\x1b[3mpassword\x1b[0m\x1b[2m=\x1b[0ms3cret user", "password=*** user"),
        ("\x1b[01;31m\x1b[Ktoken\x1b[m\x1b[K: s3cret", "token: ***"),
        ("\x1b[1m--password\x1b(B\x1b[m s3cret \x1b[1mpwd\x1b[m\x0f=s3cret", "--password *** pwd=***"),
        ("postgres\x1b[2m:\x1b[0m//app:s3cret@db", "postgres://***@db"),
        ("\x07 \u{202e} \x1bpassword=s3cret \x1b[1", r"\u{7} \u{202e} \u{1b}password=*** \u{1b}[1"),
    ] {
        assert_eq!(reason::for_log(reason), logged);
    }
}

#[tokio::test(start_paused = true)]
async fn a_result_from_another_thread_counts_although_a_burst_of_tasks_is_ahead_of_it() {
    let (reply, result) = tokio::sync::oneshot::channel();
    let result = result.map(|outcome: std::result::Result<Outcome, _>| outcome.expect("a reply")).shared();
    let (mut check, tasks) = (HealthCheck::new(move || result.clone()).timeout(Duration::from_secs(1)), Tasks::new());
    let burst_and_reply = async {
        tokio::time::sleep(Duration::from_millis(1)).await;
        let runtime = tokio::runtime::Handle::current();
        let application = std::thread::spawn(move || {
            (0..10_000).for_each(|_| drop(runtime.spawn(async {})));
            reply.send(Ok(())).expect("the check waits");
        });
        application.join().expect("no panic");
        tokio::time::advance(Duration::from_secs(2)).await;
    };
    assert_eq!(tokio::join!(check.check_once(&tasks), burst_and_reply).0, Some(Ok(())));
}
