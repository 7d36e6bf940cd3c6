//! Bad use: one clear line on standard error, and the documented exit code.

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
        (&["locks", "a"], "found; see --help"),
        (&["lock", "a", "--ttl", "soon", "--", "true"], "--ttl"),
        (&["lock", "a", "--grace", "20s", "--", "true"], "--grace"),
        (&["lock", " ", "--", "true"], "key"),
        (&["--endpoints", "a b", "locks"], "endpoints"),
        (&["--user", "me:secret", "locks"], "ETCDCTL_PASSWORD"),
        (&["--user", "me", "locks"], "ETCDCTL_PASSWORD"),
        (&["--cacert", "/missing", "locks"], "tls.ca"),
        (&["leader", "//"], "name: "),
        (&["register", "api", "a", "10.0.0.1:80", "--check-failures", "3", "--", "true"], "--check <URL>"),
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
async fn a_duration_in_months_gets_one_warning() {
    let shell = Shell::open().await;
    let finished = shell.run(&["lock", "a", "--ttl", "5M", "--", "true"]).await;
    let warning = "gocore-etcd: warning: 5M is 152 days, because M is a month: write 5m for minutes, or 5months\n";
    assert_eq!((finished.code, finished.err.as_str()), (0, warning));
    for ttl in ["5m", "5months"] {
        assert_eq!(shell.run(&["lock", "a", "--ttl", ttl, "--", "true"]).await.err, "");
    }
    assert_refused(&shell, &["once", "a", "--every", "5M", "--", "true"], 64, "no fixed length").await;
    let checked = shell.with_env("ETCDCTL_DIAL_TIMEOUT", "5M").run(&["check"]).await;
    assert_eq!(checked.err.matches(warning).count(), 1, "{checked:?}");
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
