//! The commands that show what is in etcd.

use std::time::Duration;

use gocore_etcd_core::Descriptor;
use serde_json::Value;

use crate::shell::{Job, Shell};

const TTL: Duration = Duration::from_secs(10);

fn parse_json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text:?}"))
}

#[tokio::test]
async fn services_and_their_instances_are_listed_and_followed() {
    let shell = Shell::open().await;
    let instance = Descriptor::new("api", "one", "10.0.0.1:80").with_metadata("zone", "a");
    let one = shell.client.register(instance, TTL).await.unwrap();
    assert_eq!(shell.run(&["services"]).await.out, "SERVICE\napi\n");
    let table = shell.run(&["discover", "api"]).await.out;
    assert_eq!(table, "ID   ADDRESS      METADATA\none  10.0.0.1:80  zone=a\n");
    let json = parse_json(&shell.run(&["discover", "api", "--json"]).await.out);
    assert_eq!(json[0]["metadata"]["zone"], "a");

    let mut watch = shell.start(&["discover", "api", "--watch"]);
    assert_eq!(watch.line().await, "added     one  10.0.0.1:80  zone=a");
    one.deregister().await.unwrap();
    assert_eq!(watch.line().await, "removed   one  10.0.0.1:80  zone=a");
}

#[tokio::test]
async fn locks_shows_who_holds_and_who_waits_and_on_which_host() {
    let shell = Shell::open().await;
    let held = shell.client.lock("jobs/a", TTL).await.unwrap();
    let waiting = shell.client.clone();
    let waits = tokio::spawn(async move { waiting.lock("jobs/a", TTL).await });
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
    let locks =
        gocore_etcd_tests::eventually(gocore_etcd_tests::fixtures::WAIT_TIMEOUT, "two contenders", async || {
            let locks = parse_json(&shell.run(&["locks", "--json"]).await.out);
            (locks.as_array()?.len() == 2).then_some(locks)
        });
    let locks = locks.await;
    assert_eq!([&locks[0]["state"], &locks[1]["state"]], ["held", "waiting"]);
    assert_eq!((&locks[0]["name"], &locks[0]["token"]), (&"jobs/a".into(), &held.token().into()));
    assert_eq!((&locks[0]["host"], &locks[0]["pid"]), (&host.trim().into(), &std::process::id().into()));
    assert!(locks[0]["since"].as_str().unwrap().starts_with("20"), "{locks}");
    let table = shell.run(&["locks"]).await.out;
    assert!(table.lines().nth(1).unwrap().starts_with("jobs/a  held "), "{table}");
    waits.abort();
}

#[tokio::test]
async fn without_locks_it_names_the_prefix() {
    let shell = Shell::open().await;
    let ran = shell.run(&["locks"]).await;
    assert_eq!(ran.err, format!("gocore-etcd: no locks below {}\n", shell.client.key(["locks"])));
    assert_eq!(shell.run(&["locks", "--json"]).await.err, "");
}

#[tokio::test]
async fn the_leader_is_shown_and_followed() {
    let shell = Shell::open().await;
    let mut watch = shell.start(&["leader", "boss", "--watch"]);
    assert_eq!(watch.line().await, "nobody leads");
    let leadership = shell.client.campaign("boss", "me", TTL).await.unwrap();
    assert_eq!(watch.line().await, format!("me leads with token {}", leadership.token()));
    let table = shell.run(&["leader", "boss"]).await.out;
    assert!(table.lines().nth(1).unwrap().starts_with("me        leads "), "{table}");
    leadership.resign().await.unwrap();
    assert_eq!(watch.line().await, "nobody leads");
}

#[tokio::test]
async fn what_others_wrote_never_controls_the_terminal() {
    let shell = Shell::open().await;
    let evil = "\u{1b}]0;owned\u{7}\r\u{9b}2J\u{202e}";
    let instance = Descriptor::new("api", format!("id{evil}"), "a:1").with_metadata(format!("k{evil}"), evil);
    let _instance = shell.client.register(instance, TTL).await.unwrap();
    let _leads = shell.client.campaign("boss", &format!("me{evil}"), TTL).await.unwrap();
    // A session record (which names the host of a lock holder) and an instance that no program of ours has written.
    let record = shell.client.key([".gocore", "sessions", "0"]);
    shell.client.kv().put(record, format!("{{\"host\": \"{evil}\", \"since\": 18446744073709551615}}")).await.unwrap();
    shell.client.kv().put(shell.client.key(["locks", evil, "0"]), evil).await.unwrap();
    shell.client.kv().put(shell.client.key(["services", "api", evil]), evil).await.unwrap();
    for arguments in [&["discover", "api"][..], &["services"], &["locks"], &["leader", "boss"]] {
        for json in [&[][..], &["--json"]] {
            let finished = shell.run(&[arguments, json].concat()).await;
            assert_eq!(finished.code, 0, "{finished:?}");
            let printed = finished.out + &finished.err;
            assert!(printed.lines().count() > 0);
            let controls = |c: char| c.is_control() && c != '\n' || c == '\u{202e}';
            assert!(!printed.contains(controls), "{arguments:?}: {printed:?}");
        }
    }
}

#[tokio::test]
async fn a_watch_reports_when_it_is_behind_and_when_it_is_current_again() {
    let (shell, proxy) = Shell::open().await.behind_proxy();
    let mut watch = shell.start(&["leader", "boss", "--watch"]);
    assert_eq!(watch.line().await, "nobody leads");
    proxy.reset_and_refuse_connections();
    let message = watch.stderr_line().await;
    assert!(message.contains("the watch is behind") && message.contains("Connection refused"), "{message}");
    proxy.end_fault();
    assert!(watch.stderr_line().await.contains("the watch is current again"));
}

#[tokio::test]
async fn a_watch_stays_quiet_after_it_was_suspended() {
    assert_quiet_after_suspension(false).await;
}

#[tokio::test]
async fn a_watch_behind_the_grpc_proxy_stays_quiet_after_it_was_suspended() {
    assert_quiet_after_suspension(true).await;
}

async fn assert_quiet_after_suspension(is_behind_proxy: bool) {
    gocore_etcd_tests::repeat_if_stalled(async |stalls| {
        let shell = Shell::open().await;
        let proxy = gocore_etcd_tests::GrpcProxy::start(&shell.server).await;
        let endpoint = if is_behind_proxy { proxy.endpoint() } else { shell.server.endpoint() };
        stalls.watch_with_limit(&shell.server, Duration::from_millis(250));
        let mut watch = shell.start(&["--endpoints", &endpoint, "leader", "boss", "--watch"]);
        assert_eq!(watch.line().await, "nobody leads");
        // An event shows that the watch is open.
        let _leadership = shell.client.campaign("boss", "me", 10 * TTL).await.unwrap();
        assert!(watch.line().await.starts_with("me leads"));
        Job::signal(watch.pid(), libc::SIGSTOP);
        // Long enough for an age.
        tokio::time::sleep(Duration::from_secs(7)).await;
        Job::signal(watch.pid(), libc::SIGCONT);
        let message = tokio::time::timeout(Duration::from_secs(1), watch.stderr_line()).await;
        assert!(message.is_err(), "{message:?}");
    })
    .await;
}

#[tokio::test]
async fn leader_without_a_name_lists_all_elections() {
    let shell = Shell::open().await;
    let none = shell.run(&["leader"]).await;
    assert!(none.code == 0 && none.err.contains("no elections below /"), "{none:?}");
    assert_eq!(shell.run(&["leader", "--json"]).await.err, "");
    assert_eq!(shell.run(&["leader", "--watch"]).await.code, 64);

    let _mail = shell.client.campaign("mail", "a", TTL).await.unwrap();
    let _nested = shell.client.campaign("mail/eu", "b", TTL).await.unwrap();
    let table = shell.run(&["leader"]).await.out;
    let rows: Vec<Vec<_>> = table.lines().map(|line| line.split_whitespace().take(3).collect()).collect();
    assert_eq!(rows, [["ELECTION", "IDENTITY", "STATE"], ["mail", "a", "leads"], ["mail/eu", "b", "leads"]]);
    let (all, one) = (shell.run(&["leader", "--json"]).await, shell.run(&["leader", "mail", "--json"]).await);
    assert_eq!(all.json()[0], one.json()[0]);
}
