//! `gocore-etcd register`

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use base64::prelude::{BASE64_STANDARD, Engine};
use gocore_etcd_tests::eventually;
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::shell::{Job, Shell, children};

pub(crate) async fn until_registered(shell: &Shell, wanted: usize) {
    let has_count = async || (shell.client.discover("api").await.unwrap().instances.len() == wanted).then_some(());
    eventually(WAIT_TIMEOUT, "the instances", has_count).await;
}

#[tokio::test]
async fn an_instance_is_registered_until_its_command_exits() {
    let shell = Shell::open().await;
    let script = "trap 'exit 3' TERM; echo ready; sleep 1000 & wait";
    let arguments = ["register", "api", "one", "10.0.0.1:80", "--metadata", "zone=a", "--", "sh", "-c", script];
    let mut job = shell.start(&arguments);
    assert_eq!(job.line().await, "ready");
    until_registered(&shell, 1).await;
    assert_eq!(shell.client.discover("api").await.unwrap().instances[0].metadata["zone"], "a");
    Job::signal(job.pid(), libc::SIGTERM);
    assert_eq!(job.exited().await.code(), Some(3));
    until_registered(&shell, 0).await;
}

#[tokio::test]
async fn a_crashed_command_is_deregistered_before_its_other_processes_have_exited() {
    let shell = Shell::open().await;
    let script = "trap '' TERM; sleep 1000 & echo $!; exit 1";
    let mut job = shell.start(&["register", "api", "one", "10.0.0.1:80", "--grace", "1h", "--", "sh", "-c", script]);
    let left_behind = job.line().await.parse().unwrap();
    until_registered(&shell, 0).await;
    Job::signal(left_behind, libc::SIGKILL);
    assert_eq!(job.exited().await.code(), Some(1));
}

#[tokio::test]
async fn an_instance_is_registered_while_its_check_passes() {
    let shell = Shell::open().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/health", listener.local_addr().unwrap());
    let healthy = Arc::new(AtomicBool::new(false));
    let healthy_for_server = healthy.clone();
    let server = tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            let status = if healthy_for_server.load(Ordering::Relaxed) { "200 OK" } else { "503 Not Yet" };
            let _ = stream.read(&mut [0; 1024]).await;
            let _ = stream.write_all(format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\n\r\n").as_bytes()).await;
        }
    });
    let check = ["--check", &url, "--check-interval", "50ms"];
    let arguments = [&["register", "api", "one", "10.0.0.1:80"], &check[..], &["--", "sleep", "1000"]].concat();
    let _job = shell.start(&arguments);
    for passes in [true, false, true] {
        healthy.store(passes, Ordering::Relaxed);
        until_registered(&shell, usize::from(passes)).await;
    }
    server.abort();
}

/// Answers each request with `head`, and sends the request to the receiver. Returns the server's address.
async fn serve(head: String) -> (std::net::SocketAddr, tokio::sync::mpsc::UnboundedReceiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (sender, requests) = tokio::sync::mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = [0; 1024];
            let length = stream.read(&mut request).await.unwrap_or_default();
            let _ = sender.send(String::from_utf8_lossy(&request[..length]).into_owned());
            let _ = stream.write_all(format!("HTTP/1.1 {head}\r\ncontent-length: 0\r\n\r\n").as_bytes()).await;
        }
    });
    (address, requests)
}

fn start_with_check(shell: &Shell, id: &str, url: &str) -> Job {
    shell.start(&["register", "api", id, "10.0.0.1:80", "--check", url, "--check-timeout", "1m", "--", "sleep", "1000"])
}

#[tokio::test]
async fn a_check_passes_whatever_headers_the_response_has() {
    let shell = Shell::open().await;
    let headers = ["\r\nA: one,\r\n two", "\r\nServer : old", "\r\nno header", &"\r\nA: b".repeat(500)];
    let mut jobs = Vec::new();
    for (id, headers) in headers.iter().enumerate() {
        let (address, _) = serve(format!("200 OK{headers}")).await;
        jobs.push(start_with_check(&shell, &id.to_string(), &format!("http://{address}")));
    }
    until_registered(&shell, headers.len()).await;
}

#[tokio::test]
async fn a_check_sends_the_user_and_password_of_its_url_and_does_not_print_them() {
    let shell = Shell::open().await;
    for (given, sent) in [
        ("hush", "hush:"),
        (":hush", ":hush"),
        ("me:hush%40%2F@", "me:hush@/@"),
        ("me:hush%+1", "me:hush%+1"),
        ("me:hush:1:2:3:4:5:6:7:8:9", "me:hush:1:2:3:4:5:6:7:8:9"),
    ] {
        let (address, mut requests) = serve("503 Not Yet".to_owned()).await;
        let mut job = start_with_check(&shell, "one", &format!("http://{given}@{address}/health?key=hush"));
        let message = job.stderr_line_with("answered 503").await;
        assert!(!message.contains("hush"), "{message}");
        let authorization = format!("authorization: Basic {}", BASE64_STANDARD.encode(sent));
        let expected = format!("GET /health?key=hush HTTP/1.1\r\nhost: {address}\r\n{authorization}\r\n\r\n");
        assert_eq!(requests.recv().await.unwrap(), expected);
    }
}

#[tokio::test]
async fn a_url_in_which_another_part_would_pass_for_the_host_is_refused() {
    let (shell, (address, _)) = (Shell::open().await, serve("200 OK".to_owned()).await);
    for url in ["http:///HOST", "http://HOST#hush@HOST", "http://HOST\\hush@HOST", "http://me:hush/@HOST", "HOST"] {
        let url = url.replace("HOST", &address.to_string());
        let refused = shell.run(&["register", "api", "one", "10.0.0.1:80", "--check", &url, "--", "true"]).await;
        assert!(refused.code == 64 && !refused.err.contains("hush"), "{url}: {refused:?}");
        assert!(url.starts_with("http") || refused.err.contains("only http://host:port/path"), "{refused:?}");
    }
}

#[tokio::test]
async fn a_checked_command_gets_signals_while_etcd_does_not_answer() {
    let (shell, proxy) = Shell::open().await.with_env("ETCDCTL_COMMAND_TIMEOUT", "1h").behind_proxy();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/health", listener.local_addr().unwrap());
    let script = "trap 'echo asked; exit 3' TERM; echo ready; sleep 1000 & wait";
    let mut job = shell.start(&["register", "api", "one", "10.0.0.1:80", "--check", &url, "--", "sh", "-c", script]);
    assert_eq!(job.line().await, "ready");
    let (mut stream, _) = listener.accept().await.unwrap();
    proxy.hold_requests();
    let _ = stream.read(&mut [0; 1024]).await;
    stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").await.unwrap();
    // The connection is closed once the response was read, and then the instance is being registered.
    let _ = stream.read(&mut [0; 1024]).await;
    Job::signal(job.pid(), libc::SIGTERM);
    assert_eq!(job.line().await, "asked");
    proxy.end_fault();
    assert_eq!(job.exited().await.code(), Some(3));
    until_registered(&shell, 0).await;
}

#[tokio::test]
async fn a_port_and_a_command_are_checked_and_each_change_is_printed_with_its_reason() {
    let shell = Shell::open().await;
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("check");
    let set_check_script = |script: &str| {
        std::fs::write(file.with_extension("new"), script).unwrap();
        std::fs::rename(file.with_extension("new"), &file).unwrap();
    };
    set_check_script("echo 'no postgres://app:s3cret@db' >&2; exit 3");
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (url, command) = (format!("tcp://{}", listener.local_addr().unwrap()), format!(". {}", file.display()));
    let server = tokio::spawn(async move { while listener.accept().await.is_ok() {} });
    let check = ["--check", &url, "--check-command", &command, "--check-interval", "50ms", "--check-failures", "1"];
    let mut job =
        shell.start(&[&["register", "api", "one", "10.0.0.1:80"], &check[..], &["--", "sleep", "1000"]].concat());
    let mut until_printed = async |wanted: &str| loop {
        let message = job.stderr_line().await;
        assert!(message.starts_with("gocore-etcd: ") && !message.contains("s3cret"), "{message}");
        if message.contains(wanted) {
            break;
        }
    };
    until_printed("--check-command failed (exit status: 3)").await;
    assert!(shell.client.discover("api").await.unwrap().instances.is_empty());
    set_check_script("true");
    until_printed("passes").await;
    until_registered(&shell, 1).await;
    set_check_script("sleep 1000 | cat");
    until_printed("no result within 2s").await;
    until_registered(&shell, 0).await;
    server.abort();
    until_printed(&format!("{url} failed: ")).await;
}

#[tokio::test]
async fn an_https_check_verifies_the_server() {
    let (shell, pki) = (Shell::open().await, gocore_etcd_tests::Pki::new());
    let checked = gocore_etcd_tests::Server::start(gocore_etcd_tests::ServerOptions::new().tls(&pki)).await;
    let url = format!("{}/version?token=s3cret", checked.endpoint());
    let start = |ca: &std::path::Path| {
        let check = ["--check", &url, "--check-cacert", ca.to_str().unwrap(), "--check-timeout", "1m"];
        shell.start(&[&["register", "api", "one", "10.0.0.1:80"], &check[..], &["--", "sleep", "1000"]].concat())
    };
    let mut with_foreign_ca = start(&pki.foreign_ca.cert_file);
    let message = with_foreign_ca.stderr_line().await;
    assert!(message.contains("/version failed: invalid peer certificate"), "{message}");
    let _trusting = start(&pki.ca.cert_file);
    until_registered(&shell, 1).await;
}

#[tokio::test]
async fn an_https_check_accepts_a_self_signed_certificate_that_is_given_as_the_ca() {
    let (shell, pki) = (Shell::open().await, gocore_etcd_tests::Pki::new());
    let checked = gocore_etcd_tests::Server::start(gocore_etcd_tests::ServerOptions::new().tls_self_signed(&pki)).await;
    let (url, ca) = (format!("{}/version", checked.endpoint()), pki.self_signed.cert_file.to_str().unwrap());
    let check = ["--check", &url, "--check-cacert", ca, "--check-timeout", "1m"];
    let _job =
        shell.start(&[&["register", "api", "one", "10.0.0.1:80"], &check[..], &["--", "sleep", "1000"]].concat());
    until_registered(&shell, 1).await;
}

#[tokio::test]
async fn an_https_check_follows_renewed_authorities_of_a_file_and_of_the_system() {
    let pki = gocore_etcd_tests::Pki::new();
    let checked = gocore_etcd_tests::Server::start(gocore_etcd_tests::ServerOptions::new().tls(&pki)).await;
    let (url, directory) = (format!("{}/version", checked.endpoint()), tempfile::tempdir().unwrap());
    let file = directory.path().join("ca.pem");
    let ca = file.to_str().unwrap();
    for flags in [&["--check-cacert", ca][..], &[]] {
        std::fs::write(ca, &pki.foreign_ca.cert).unwrap();
        let shell = Shell::open().await.with_env("SSL_CERT_FILE", ca);
        let check = ["--check", &url, "--check-interval", "50ms", "--check-timeout", "1m"];
        let mut job = shell
            .start(&[&["register", "api", "one", "10.0.0.1:80"], &check[..], flags, &["--", "sleep", "1000"]].concat());
        job.stderr_line_with("invalid peer certificate").await;
        std::fs::write(ca, &pki.ca.cert).unwrap();
        until_registered(&shell, 1).await;
    }
}

#[tokio::test]
async fn an_https_check_keeps_its_authorities_while_their_file_is_empty() {
    let (shell, pki) = (Shell::open().await, gocore_etcd_tests::Pki::new());
    let checked = gocore_etcd_tests::Server::start(gocore_etcd_tests::ServerOptions::new().tls(&pki)).await;
    let proxy = gocore_etcd_tests::Proxy::start(checked.address());
    let (url, ca) = (format!("https://{}/version", proxy.address()), pki.ca.cert_file.to_str().unwrap());
    let check = ["--check", &url, "--check-cacert", ca, "--check-interval", "50ms", "--check-timeout", "1m"];
    proxy.refuse();
    let mut job =
        shell.start(&[&["register", "api", "one", "10.0.0.1:80"], &check[..], &["--", "sleep", "1000"]].concat());
    job.stderr_line_with("refused").await;
    std::fs::write(ca, "").unwrap();
    proxy.end_fault();
    until_registered(&shell, 1).await;
}

#[tokio::test]
async fn an_invalid_check_url_is_refused_without_its_secrets() {
    let shell = Shell::open().await;
    let ports =
        ["http://h.invalid:80800/", "http://h.invalid:808o", "https://h.invalid:/", "http://[::1]8080/", "http://:1"];
    let secrets =
        ["http://u.invalid:s3cret#x@h/", "http://u.invalid:1#s3cret@h", "redis://:s3cret@h", "h:1/?token=s3cret"];
    for url in ports.iter().chain(&secrets) {
        let refused = shell.run(&["register", "api", "one", "10.0.0.1:80", "--check", url, "--", "true"]).await;
        assert!(
            refused.code == 64 && refused.err.contains("--check") && !refused.err.contains("s3cret"),
            "{refused:?}"
        );
    }
}

#[tokio::test]
async fn an_empty_check_command_is_refused() {
    let arguments = ["register", "api", "one", "10.0.0.1:80", "--check-command", " ", "--", "true"];
    let refused = Shell::open().await.run(&arguments).await;
    assert!(refused.code != 0 && refused.err.contains("--check-command"), "{refused:?}");
}

#[tokio::test]
async fn a_running_check_command_does_not_survive_the_program() {
    let shell = Shell::open().await;
    // The check writes to the standard output of `gocore-etcd`, which therefore ends only with all its processes.
    let check = "exec >/proc/$PPID/fd/1; sleep 1000 & echo checking; wait";
    let check = ["--check-command", check, "--check-timeout", "1h", "--", "sleep", "1000"];
    let mut job = shell.start(&[&["register", "api", "one", "10.0.0.1:80"], &check[..]].concat());
    assert_eq!(job.line().await, "checking");
    // Four child processes: the watchdog (runs the command), the witness (detects signals to the process group), the
    // check, and its watcher (kills the check if `gocore-etcd` dies), which starts last.
    eventually(WAIT_TIMEOUT, "the check has its watcher", async || (children(job.pid()).len() >= 4).then_some(()))
        .await;
    Job::signal(job.pid(), libc::SIGKILL);
    assert_eq!(job.remaining_output().await, "");
}

#[tokio::test]
async fn a_check_command_is_killed_at_its_timeout_also_outside_its_process_group() {
    let shell = Shell::open().await;
    let check = "exec >/proc/$PPID/fd/1; timeout 1000 sh -c 'echo checking; exec sleep 1000'; exit";
    let check = ["--check-command", check, "--check-timeout", "1s", "--", "sleep", "1000"];
    let mut job = shell.start(&[&["register", "api", "one", "10.0.0.1:80"], &check[..]].concat());
    assert_eq!([job.line().await, job.line().await], ["checking", "checking"]);
    Job::signal(job.pid(), libc::SIGTERM);
    job.remaining_output().await;
}
