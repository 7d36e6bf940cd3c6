//! Bad use: one clear line on standard error, and the documented exit code.

use std::time::Duration;

use gocore_etcd_tests::{Auth, Server, ServerOptions};

use crate::shell::Shell;

async fn assert_refused(shell: &Shell, arguments: &[&str], code: i32, why: &str) {
    let finished = shell.run(arguments).await;
    assert_eq!((finished.code, finished.out.as_str()), (code, ""), "{arguments:?}: {finished:?}");
    assert!(finished.err.starts_with("gocore-etcd: ") && finished.err.contains(why), "{arguments:?}: {finished:?}");
    assert_eq!(finished.err.lines().count(), 1, "{arguments:?}: {finished:?}");
}

#[tokio::test]
async fn wrong_usage_is_one_line_and_exits_with_64() {
    let shell = Shell::open().await;
    let healthy_url = format!("http://{}/version", shell.server.address());
    for (arguments, why) in [
        (&["nonsense"][..], "'nonsense'"),
        (&[], "a command is missing"),
        (&["lock"], "<NAME>"),
        (&["lock", "a", "ls", "-l"], "put `--` before"),
        (&["lock", "true", "--ttl", "9s", "true"], "put `--` before"),
        (&["register", "api", "a", "10.0.0.1:80", "true"], "put `--` before"),
        (&["locks", "a", "b"], "found; see --help"),
        (&["unlock", "a"], "--token <N>"),
        (&["lock", "a", "--ttl", "soon", "--", "true"], "--ttl"),
        (&["lock", "a", "--grace", "20s", "--", "true"], "--grace"),
        (&["lock", " ", "--", "true"], "key"),
        (&["--endpoints", "a b", "locks"], "endpoints"),
        (&["--user", "me:secret", "locks"], "ETCDCTL_PASSWORD"),
        (&["--user", "me", "locks"], "ETCDCTL_PASSWORD"),
        (&["--cacert", "/missing", "locks"], "tls.ca"),
        (&["leader", "//"], "name: "),
        (&["register", "api", "a", "10.0.0.1:80", "--check-failures", "3", "--", "true"], "--check <URL>"),
        (&["register", "api", "a", "10.0.0.1:80", "--check-interval", "3", "--", "true"], "--check <URL>"),
        (&["once", "a", "--due", "1969-12-31T00:00:00Z", "--", "true"], "since 1970"),
        (&["register", "api", "a", "10.0.0.1:80", "--check", "tcp://127.0.0.1:80/health", "--", "true"], "--check"),
        (&["register", "api", "a/b", "10.0.0.1:80", "--check", &healthy_url, "--", "echo", "started"], "id"),
    ] {
        assert_refused(&shell, arguments, 64, why).await;
    }
}

#[tokio::test]
async fn a_variable_of_etcdctl_without_an_equivalent_is_named() {
    let shell = Shell::open().await.with_env("ETCDCTL_INSECURE_SKIP_TLS_VERIFY", "true");
    assert_refused(&shell, &["locks"], 64, "ETCDCTL_INSECURE_SKIP_TLS_VERIFY").await;
    for off in ["0", "false", "FALSE"] {
        let shell = Shell::open().await.with_env("ETCDCTL_INSECURE_SKIP_TLS_VERIFY", off);
        assert_eq!(shell.run(&["locks"]).await.code, 0, "{off}");
    }
    let shell = Shell::open().await.with_env("ETCDCTL_DIAL_TIMEOUT", "soon");
    assert_refused(&shell, &["locks"], 64, "ETCDCTL_DIAL_TIMEOUT").await;
}

#[tokio::test]
async fn an_etcd_that_is_unavailable_gives_exit_code_69_and_no_command_starts() {
    // Bound but not listening: connections are refused.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let shell = Shell::open().await.with_env("ETCDCTL_ENDPOINTS", socket.local_addr().unwrap().to_string());
    let shell = shell.with_env("ETCDCTL_DIAL_TIMEOUT", "300ms");
    assert_refused(&shell, &["locks"], 69, "refused").await;
    assert_refused(&shell, &["lock", "a", "--", "echo", "started"], 69, "refused").await;
}

#[tokio::test]
async fn a_command_that_cannot_start_exits_as_in_a_shell() {
    let shell = Shell::open().await;
    assert_refused(&shell, &["lock", "a", "--", "/missing/program"], 127, "/missing/program: command not found").await;
    assert_refused(&shell, &["lock", "a", "--", "/etc/passwd"], 126, "/etc/passwd: cannot be started").await;
    assert_eq!(shell.run(&["--json", "locks"]).await.out, "[]\n");
}

#[tokio::test]
async fn every_command_shows_an_example_and_is_in_the_bash_completion() {
    let shell = Shell::open().await;
    let help = shell.run(&["--help"]).await.out;
    let commands = help.split("\nCommands:\n").nth(1).and_then(|rest| rest.split("\n\n").next()).expect("a list");
    let commands: Vec<_> = commands.lines().filter_map(|line| line.split_whitespace().next()).collect();
    assert!(commands.len() > 10, "{help}");
    let script = shell.run(&["completion", "bash"]).await.out;
    for command in commands.into_iter().filter(|command| *command != "help") {
        let help = shell.run(&[command, "--help"]).await;
        assert!(help.code == 0 && help.out.contains(&format!("Example: gocore-etcd {command}")), "{help:?}");
        assert!(script.contains(command), "{command}");
    }
}

#[tokio::test]
async fn no_duration_has_months_or_years() {
    let shell = Shell::open().await;
    for ttl in ["5M", "5months", "1y", "1h 5M"] {
        assert_refused(&shell, &["lock", "a", "--ttl", ttl, "--", "true"], 64, "write 5m for minutes").await;
    }
    assert_eq!(shell.run(&["lock", "a", "--ttl", "5m", "--", "true"]).await.code, 0);
    assert_refused(&shell.with_env("ETCDCTL_DIAL_TIMEOUT", "5M"), &["locks"], 64, "no fixed length").await;
}

#[tokio::test]
async fn with_a_separate_password_a_colon_is_a_part_of_the_user_name() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let mut root = server.client().await;
    root.user_add("team:api", "right", None).await.unwrap();
    root.user_grant_role("team:api", "root").await.unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "right").unwrap();
    let shell = Shell::of_user(&server).await;
    let with_file = ["locks", "--password-file", file.path().to_str().unwrap()];
    let refused = shell.run(&with_file).await;
    assert!(refused.code == 77 && !refused.err.contains(&server.auth().unwrap().password), "{refused:?}");
    let shell = shell.with_env("ETCDCTL_USER", "team:api");
    assert_eq!(shell.run(&with_file).await.code, 0);
    let shell = shell.with_env("ETCDCTL_PASSWORD", "right");
    assert_eq!(shell.run(&["locks"]).await.code, 0);
    assert_eq!(shell.run(&["locks", "--user", "team:api"]).await.code, 0);
}

#[tokio::test]
async fn no_part_of_a_password_in_an_endpoint_is_printed() {
    let shell = Shell::open().await;
    let endpoint = format!("http://me:hush,hush;hush@{}", shell.server.address());
    let shell = shell.with_env("ETCDCTL_ENDPOINTS", &endpoint);
    for arguments in [&["locks"][..], &["--json", "check"], &["--endpoints", &endpoint, "locks"]] {
        let finished = shell.run(arguments).await;
        assert!(finished.code == 64 && !format!("{finished:?}").contains("hush"), "{finished:?}");
    }
}
