//! `gocore-etcd check`, and what a user without permissions sees.

use std::time::Duration;

use gocore_etcd_core::etcd_client::Permission;
use gocore_etcd_core::known_server_problem;
use gocore_etcd_tests::{Auth, Pki, Server, ServerOptions, needs_etcd};
use serde_json::{Value, json};

use crate::shell::{CommandOutput, Job, Shell};

fn parse_json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text:?}"))
}

#[tokio::test]
async fn a_healthy_etcd_passes_and_nothing_is_written() {
    let shell = Shell::open().await;
    let finished = shell.run(&["check", "--json"]).await;
    let report = parse_json(&finished.out);
    let endpoint = &report["endpoints"][0];
    let known = known_server_problem(&shell.server.etcd().version.to_string());
    let problems = Vec::from_iter(known.map(|problem| format!("this etcd {problem}")));
    assert_eq!([&endpoint["is_leader"], &endpoint["problems"]], [&json!(true), &json!(problems)], "{finished:?}");
    assert!(endpoint["latency_ms"].is_number() && endpoint["clock_offset_s"].is_number(), "{report}");
    assert_eq!(finished.code, i32::from(known.is_some()));
    assert!(shell.run(&["check"]).await.out.ends_with("may read and write\n"));
    assert_eq!(shell.client.kv().list(shell.client.below([])).await.unwrap().kvs, []);
}

#[tokio::test]
async fn an_endpoint_is_reported_with_its_cluster_id_unless_most_endpoints_share_that_id() {
    let (ours, stray) = tokio::join!(Server::plain(), Server::plain());
    let (shell, ours_by_name) = (Shell::open().await, ours.endpoint().replace("127.0.0.1", "localhost"));
    let endpoints = [stray.endpoint(), ours.endpoint(), ours_by_name];
    for (count, expected) in [(2, &[true, true][..]), (3, &[true, false, false])] {
        let finished = shell.run(&["check", "--json", "--endpoints", &endpoints[..count].join(",")]).await;
        let is_reported = |it: &Value| it["problems"].to_string().contains(it["cluster_id"].as_str().expect("an id"));
        let reported: Vec<_> =
            parse_json(&finished.out)["endpoints"].as_array().unwrap().iter().map(is_reported).collect();
        assert_eq!((finished.code, &reported[..]), (1, expected), "{finished:?}");
    }
}

#[tokio::test]
async fn missing_permissions_are_named_and_a_wrong_password_exits_with_77() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let auth = server.auth().unwrap();
    let shell = Shell::open().await.with_env("ETCDCTL_ENDPOINTS", server.endpoint());
    let shell = shell.with_env("ETCDCTL_USER", format!("{}:{}", auth.user, auth.password));
    let allowed = shell.run(&["check", "--prefix", "/go-core", "--json"]).await;
    assert_eq!(parse_json(&allowed.out)["denied"], json!([]), "{allowed:?}");
    let denied = shell.run(&["check", "--prefix", "/go-core-2"]).await;
    // An old etcd is a problem, if it tells this user its version. Missing permissions are none.
    let code = i32::from(denied.out.contains("this etcd "));
    assert!(denied.code == code && denied.out.contains("may not write /go-core-2/locks"), "{denied:?}");
    let denied = shell.run(&["lock", "a", "--prefix", "/go-core-2", "--", "echo", "started"]).await;
    assert_eq!((denied.code, denied.out.as_str(), denied.err.lines().count()), (77, "", 1), "{denied:?}");
    let instance = ["api", "one", "10.0.0.1:80", "--prefix", "/go-core-2", "--", "echo", "started"];
    let denied = shell.run(&[&["register"][..], &instance].concat()).await;
    assert_eq!((denied.code, denied.out.as_str(), denied.err.lines().count()), (77, "", 1), "{denied:?}");
    // A command that has started keeps running.
    let version = format!("http://{}/version", server.address());
    let script = "trap 'exit 3' TERM; echo trapped; sleep 1000 & wait";
    let instance =
        ["api", "one", "10.0.0.1:80", "--prefix", "/go-core-2", "--check", &version, "--", "sh", "-c", script];
    let mut job = shell.start(&[&["register"][..], &instance].concat());
    let message = job.stderr_line().await;
    assert!(message.contains("trying again: "), "{message:?}");
    assert_eq!(job.line().await, "trapped");
    Job::signal(job.pid(), libc::SIGTERM);
    assert_eq!(job.exited().await.code(), Some(3));
    let wrong = shell.with_env("ETCDCTL_PASSWORD", "a-secret").run(&["check", "--json"]).await;
    assert!(parse_json(&wrong.out)["error"].is_string() && !wrong.out.contains("a-secret"), "{wrong:?}");
    assert!(wrong.code == 77 && !wrong.err.contains("a-secret"), "{wrong:?}");
}

#[tokio::test]
async fn a_role_for_one_service_is_told_from_no_role_and_the_history_and_the_reports_are_tried() {
    let server = Server::with_restricted_user().await;
    let shell = Shell::of_user(&server).await;
    for permission in [
        Permission::read_write("/go-core/services/api/").with_prefix(),
        Permission::read("/go-core/config/").with_prefix(),
        Permission::read_write("/go-core/elections/").with_range_end("/go-core/locks0"),
        Permission::read_write("/go-core/.gocore-status"),
        Permission::read_write("/go-core-2/").with_prefix(),
    ] {
        server.grant_permission(permission).await;
    }
    let report = shell.run(&["check", "--json"]).await.json();
    let denied = [
        "may not read everything",
        "may not write /go-core/config",
        "does not have readwrite on all of /go-core/services",
        "may not write /go-core/.gocore-history",
        "may not write /go-core/.gocore-status",
    ];
    let granted = [
        "read on the prefix /go-core/config/",
        "readwrite on the key /go-core/.gocore-status",
        "readwrite on the keys from /go-core/elections/ to before /go-core/locks0",
        "readwrite on the prefix /go-core/.gocore/",
        "readwrite on the prefix /go-core/services/api/",
    ];
    assert_eq!([&report["denied"], &report["granted"]], [&json!(denied), &json!(granted)]);
    assert!(shell.run(&["check"]).await.out.ends_with("\nGranted: readwrite on the prefix /go-core/services/api/\n"));
}

#[tokio::test]
async fn the_grants_of_the_user_that_a_certificate_names_are_listed() {
    let (pki, auth) = (Pki::new(), Auth::simple(Duration::from_secs(300)).prefix("/go-core/services/api/"));
    let server =
        Server::start(ServerOptions::new().mutual_tls(&pki).auth(Auth { user: "client".into(), ..auth })).await;
    let mut check = Shell::open().await.command(&["check", "--json", "--prefix", "/go-core"]);
    check.env("ETCDCTL_ENDPOINTS", server.endpoint()).env("ETCDCTL_CACERT", &pki.ca.cert_file);
    check.env("ETCDCTL_CERT", &pki.client.cert_file).env("ETCDCTL_KEY", &pki.client.key_file);
    let report = CommandOutput::of(&mut check).await.json();
    assert_eq!(report["granted"], json!(["readwrite on the prefix /go-core/services/api/"]), "{report}");
}

#[tokio::test]
async fn a_lazy_registration_that_etcd_refuses_is_reported() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let shell =
        Shell::open().await.with_env("ETCDCTL_ENDPOINTS", server.endpoint()).with_env("ETCDCTL_USER", "nobody:wrong");
    let mut job = shell.start(&["register", "api", "one", "10.0.0.1:80", "--lazy", "--", "sleep", "1000"]);
    let message = job.stderr_line().await;
    assert!(message.contains("unauthenticated"), "{message}");
}

#[tokio::test]
async fn a_database_above_80_percent_of_its_quota_is_a_warning_with_the_same_exit_code() {
    needs_etcd!("3.6.0", "the quota in the status");
    const QUOTA: i64 = 8 << 20;
    // Each put reaches the database at once, so its size does not lag.
    let options = ServerOptions::new().quota_backend_bytes(QUOTA.unsigned_abs()).flag("--backend-batch-limit=1");
    let server = Server::start(options).await;
    let (shell, mut etcd) =
        (Shell::open().await.with_env("ETCDCTL_ENDPOINTS", server.endpoint()), server.client().await);
    let mut check_above = async |percent| {
        while etcd.status().await.unwrap().db_size() <= QUOTA * percent / 100 {
            etcd.put("/filler", vec![0; 50_000], None).await.unwrap();
        }
        shell.run(&["check", "--json"]).await
    };
    let (below, above) = (check_above(70).await, check_above(80).await);
    assert!(!below.err.contains("quota") && above.err.contains("% of its quota"), "{below:?} {above:?}");
    assert!(above.code == below.code && parse_json(&above.out)["endpoints"][0]["warnings"][0].is_string(), "{above:?}");
}
