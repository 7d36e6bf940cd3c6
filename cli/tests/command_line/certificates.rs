//! Certificates that expire: what `check` shows before, and what commands say afterwards.

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use gocore_etcd_tests::balancer::round_robin;
use gocore_etcd_tests::needs::OWN_MOUNTS;
use gocore_etcd_tests::{Pki, Server, ServerOptions, needs};
use serde_json::json;

use crate::register::until_registered;
use crate::shell::{CommandOutput, Shell};

const EX_UNAVAILABLE: i32 = 69;
const EX_PROTOCOL: i32 = 76;

/// A validity that has begun and ends so many hours from now.
fn hours(from: i64, to: i64) -> Range<SystemTime> {
    let hours = |count: i64| Duration::from_secs(3600 * count.unsigned_abs());
    let at = |count| if count < 0 { SystemTime::now() - hours(count) } else { SystemTime::now() + hours(count) };
    at(from)..at(to)
}

async fn shell_with(pki: &Arc<Pki>) -> (Shell, Server) {
    let server = Server::start(ServerOptions::new().mutual_tls(pki)).await;
    let mut shell = Shell::open().await.with_env("ETCDCTL_ENDPOINTS", server.endpoint());
    let (ca, client) = (&pki.ca, &pki.client);
    for (name, file) in
        [("ETCDCTL_CACERT", &ca.cert_file), ("ETCDCTL_CERT", &client.cert_file), ("ETCDCTL_KEY", &client.key_file)]
    {
        shell = shell.with_env(name, file.to_str().expect("text"));
    }
    (shell, server)
}

#[tokio::test]
async fn check_shows_when_certificates_expire_and_is_quiet_if_they_are_renewed_daily() {
    let (pki, member, client) = (Pki::new(), hours(-1, 23), hours(-17, 7));
    let ends = [&member, &client].map(|validity| humantime::format_rfc3339_seconds(validity.end).to_string());
    pki.renew("server", member);
    pki.renew("client", client);
    let (shell, server) = shell_with(&pki).await;
    let shown = shell.run(&["check"]).await;
    assert_eq!(shown.err, "");
    for (whose, end) in [server.endpoint().as_str(), "this client"].into_iter().zip(&ends) {
        assert!(shown.out.contains(&format!("Certificate of {whose}: valid until {end}\n")), "{shown:?}");
    }
    let report = shell.run(&["check", "--json"]).await.json();
    assert_eq!(json!([report["endpoints"][0]["certificate_expires"], report["certificate_expires"]]), json!(ends));
    assert!(report["warnings"].is_null(), "{report}");
}

#[tokio::test]
async fn check_warns_before_and_after_the_end_of_a_certificate_and_keeps_its_exit_code() {
    let pki = Pki::new();
    pki.renew("server", hours(-358 * 24, 7 * 24));
    pki.renew("client", hours(-23, 1));
    let (shell, server) = shell_with(&pki).await;
    let soon = shell.run(&["check", "--json"]).await;
    assert_eq!(soon.code, i32::from(soon.json()["endpoints"][0]["problems"] != json!([])), "{soon:?}");
    assert!(soon.err.contains(&format!("warning: {}: its certificate expires at ", server.endpoint())), "{soon:?}");
    assert!(soon.err.contains("warning: the client certificate expires at "), "{soon:?}");
    assert!(soon.json()["warnings"][0].is_string(), "{soon:?}");

    pki.renew("client", hours(-48, -1));
    let expired = shell.run(&["check"]).await;
    assert!(expired.err.contains("warning: the client certificate has expired at "), "{expired:?}");
    assert!(expired.code == EX_UNAVAILABLE && expired.err.contains("client certificate (tls.cert)"), "{expired:?}");
}

#[tokio::test]
async fn a_lock_and_an_instance_that_are_lost_to_an_expired_certificate_say_so() {
    let pki = Pki::new();
    let (shell, mut server) = shell_with(&pki).await;
    let command = ["--ttl", "8", "--", "sh", "-c", "echo started; exec sleep 1000"];
    let mut lock = shell.start(&[&["lock", "a"][..], &command].concat());
    let mut register = shell.start(&[&["register", "api", "one", "10.0.0.1:80"][..], &command].concat());
    assert_eq!([lock.line().await, register.line().await], ["started"; 2]);
    pki.renew("client", hours(-48, -1));
    server.kill();
    // The harness would ask for its health with that certificate.
    server.relaunch();
    register.stderr_line_with("client certificate (tls.cert)").await;
    let message = lock.stderr_line_with("did not confirm its renewals").await;
    // etcd may still have been starting when the lock was lost.
    assert!(message.contains("client certificate (tls.cert)") || message.contains("Connection refused"), "{message}");
    assert_eq!(lock.exited().await.code(), Some(EX_PROTOCOL));
}

/// A resumed TLS session would never show the certificate again.
#[tokio::test]
async fn an_https_check_fails_once_the_certificate_of_the_service_has_expired() {
    let (shell, pki) = (Shell::open().await, Pki::new());
    let service = Server::start(ServerOptions::new().tls(&pki)).await;
    let (url, ca) = (format!("{}/version", service.endpoint()), pki.ca.cert_file.to_str().expect("text"));
    let check = ["--check", &url, "--check-cacert", ca, "--check-interval", "50ms", "--check-timeout", "1m"];
    let mut job =
        shell.start(&[&["register", "api", "one", "10.0.0.1:80"], &check[..], &["--", "sleep", "1000"]].concat());
    until_registered(&shell, 1).await;
    // etcd, which stands for the service, reads its files at each handshake.
    pki.renew("server", hours(-48, -1));
    until_registered(&shell, 0).await;
    let message = job.stderr_line_with("certificate expired").await;
    assert!(!message.contains("seconds ago"), "a reason that changes is logged again and again: {message}");
}

#[tokio::test]
async fn check_names_the_address_of_a_host_name_whose_certificate_ends_and_goes_on_once_it_has_expired() {
    needs!(Namespaces(OWN_MOUNTS));
    let (shell, pkis, folder) = (Shell::open().await, [Pki::new(), Pki::new()], tempfile::tempdir().unwrap());
    // Both servers advertise the same peer URL, which gives them one cluster id.
    let peer = format!("http://{}", shell.server.address());
    let (mut port, mut running) = (0, Vec::new());
    for (number, pki) in (11..).zip(&pkis) {
        let options = ServerOptions::new().tls(pki).flag(format!("--initial-advertise-peer-urls={peer}"));
        let server = Server::start(options.flag(format!("--initial-cluster=default={peer}"))).await;
        let (address, listener) = round_robin(([127, 0, 0, number], port).into(), vec![server.address()]).await;
        port = address.port();
        running.push((server, listener));
    }
    std::fs::write(folder.path().join("hosts"), "127.0.0.11 localhost\n127.0.0.12 localhost\n").unwrap();
    std::fs::write(folder.path().join("ca.pem"), pkis[0].ca.cert.clone() + &pkis[1].ca.cert).unwrap();
    let check = async || {
        let with_hosts = ["unshare", "-rm", "sh", "-c", r#"mount --bind hosts /etc/hosts && exec "$0" "$@""#];
        let arguments = ["--endpoints", &format!("https://localhost:{port}"), "--cacert", "ca.pem", "check", "--json"];
        let mut command = shell.interruptible_command(&with_hosts, &arguments);
        CommandOutput::of(command.env("RESOLV_MULTI", "on").current_dir(&folder)).await
    };
    assert_eq!(check().await.err, "");

    let validity = hours(-23, 1);
    pkis[1].renew("server", validity.clone());
    let (soon, end) = (check().await, humantime::format_rfc3339_seconds(validity.end).to_string());
    assert!(soon.err.contains(&format!("at 127.0.0.12, its certificate expires at {end}")), "{soon:?}");
    assert_eq!(soon.json()["endpoints"][0]["certificate_expires"], end);

    pkis[0].renew("server", validity);
    let shared = check().await.err;
    assert!(shared.lines().count() == 1 && shared.contains(&format!("{port}: its certificate expires")), "{shared}");

    pkis[1].renew("server", hours(-48, -1));
    let expired = check().await;
    assert!(expired.err.contains("invalid peer certificate: certificate expired"), "{expired:?}");
}
