//! Calls, locks and watches continue when an auth token expires. Half of the runs in `tests/simulation` also have
//! tokens that expire.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, ErrorKind};
use gocore_etcd_tests::{Auth, Etcd, Log, Server, ServerOptions, eventually, needs_etcd, skip_or_fail_in_ci};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::fixtures::{WAIT_TIMEOUT, as_user, client_of_user, connect_with};

const TOKEN_TTL: Duration = Duration::from_secs(2);
/// The time without requests after which an auth token has certainly expired.
const TOKEN_EXPIRY_WAIT: Duration = Duration::from_secs(4);
/// Long enough for the client to plan the replacement of a JWT, and to know its end.
const PLANNED_JWT_TTL: Duration = Duration::from_secs(18);
const TTL: Duration = Duration::from_secs(5);

#[tokio::test]
async fn expired_tokens_fail_no_call_and_are_renewed_once_per_client() {
    const TASKS: usize = 32;
    let server = Server::start(ServerOptions::new().auth(Auth::jwt(TOKEN_TTL))).await;
    let (client, closing) = (client_of_user(&server).await, client_of_user(&server).await);
    // This client holds no lock, because renewing a lock's lease may fetch a new token before the calls below.
    let idle = client_of_user(&server).await;
    let lock = client.lock("k", TTL).await.expect("lock");
    let released = closing.lock("released", Duration::from_secs(60)).await.expect("lock");
    sleep(TOKEN_EXPIRY_WAIT).await;

    let authenticate_count = async || server.metrics().await.requests_of("Authenticate");
    let before = authenticate_count().await;
    let mut tasks = JoinSet::new();
    for n in 0..TASKS {
        let (kv, key) = (idle.kv(), idle.key([n.to_string().as_str()]));
        tasks.spawn(async move { kv.put(key.clone(), "v").await.and(kv.get(key).await) });
    }
    let failed: Vec<_> = tasks.join_all().await.into_iter().filter_map(Result::err).collect();
    assert!(failed.is_empty(), "{failed:?}");
    let authentications = authenticate_count().await - before;
    // A few more are possible, because a JWT that was issued at the end of a second expires a second earlier.
    assert!((1..=3).contains(&authentications), "{authentications} times authenticated for {TASKS} tasks");

    // A new watch, for the lock's own key, on a stream that was opened with a token that has expired since.
    let late = client.lock("late", TTL).await.expect("lock");
    let watched = async || (server.metrics().await.watchers() >= 5).then_some(());
    eventually(WAIT_TIMEOUT, "the late lock's key is watched", watched).await;
    let everything = Some(etcd_client::DeleteOptions::new().with_prefix());
    server.client().await.kv_client().delete(late.key(), everything).await.expect("an operator deletes it");
    timeout(WAIT_TIMEOUT, late.lost()).await.expect("the delete is noticed");
    assert_eq!(late.unlock().await.expect_err("it was deleted").kind(), ErrorKind::Lost);
    assert!(lock.is_held());

    closing.close().await.expect("closing gets a new token to release the lock");
    assert!(!released.is_held());
    assert!(client.try_lock("released", TTL).await.expect("try_lock").is_some());
}

#[tokio::test]
async fn neither_password_nor_token_is_ever_logged() {
    let server = Server::start(ServerOptions::new().auth(Auth::jwt(TOKEN_TTL))).await;
    let auth = server.auth().expect("authentication is on");
    let log = Log::capture("gocore_etcd_core=trace,etcd_client=trace");
    let client = client_of_user(&server).await;
    sleep(TOKEN_EXPIRY_WAIT).await;
    client.kv().get(client.key(["data"])).await.expect("get");
    client.close().await.expect("close");
    let wrong = as_user([server.endpoint()], &Auth { password: "wrong secret".into(), ..auth.clone() });
    let error = Client::connect(wrong).await.expect_err("a wrong password");
    let log = log.text();
    assert!(log.contains("connected") && log.contains("token renewed"), "the log was seen: {log}");
    // Every JWT starts with "eyJ".
    for secret in [auth.password.as_str(), "wrong secret", "eyJ"] {
        assert!(!log.contains(secret) && !format!("{error} {error:?}").contains(secret), "{secret:?} is shown");
    }
}

#[tokio::test]
async fn a_lock_outlives_a_change_of_the_password_if_its_client_learns_the_new_one() {
    const NEW: &str = "the new secret";
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let (auth, log) = (server.auth().expect("authentication is on"), Log::capture("gocore_etcd_core=info"));
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, format!("{}\n", auth.password)).expect("written");
    let config = ClientConfig::new([server.endpoint()]).user_with_password_file(&auth.user, file.path());
    let clients = [connect_with(config).await, client_of_user(&server).await, client_of_user(&server).await];
    let [with_file, informed, uninformed] = &clients;
    let kept = [with_file.lock("a", TTL * 2).await.expect("lock"), informed.lock("b", TTL * 2).await.expect("lock")];
    let lost = uninformed.lock("c", TTL * 2).await.expect("lock");

    server.client().await.user_change_password(auth.user.as_str(), NEW).await.expect("changed");
    for client in &clients {
        let error = client.kv().get(client.key(["k"])).await.expect_err("the old password");
        assert_eq!(error.kind(), ErrorKind::Unauthenticated, "{error}");
    }
    std::fs::write(&file, NEW).expect("written");
    informed.set_password(NEW).expect("it has a user");
    for client in [with_file, informed] {
        client.kv().get(client.key(["k"])).await.expect("the new password is tried without a pause");
    }
    if !server.etcd().version.renews_without_token() {
        timeout(2 * WAIT_TIMEOUT, lost.lost()).await.expect("lost");
        log.until(WAIT_TIMEOUT, &["WARN", "session was lost", "refuses the user's name or password"]).await;
    }
    assert!(kept.iter().all(|lock| lock.is_held()));
    assert!(!log.text().contains(NEW));
}

#[tokio::test]
async fn on_an_old_server_a_lock_outlives_its_jwt_after_a_change_of_the_password() {
    let etcd = match Etcd::old() {
        Ok(etcd) => etcd,
        Err(why) => return skip_or_fail_in_ci("renewals on an old server with JWTs", &why),
    };
    let auth = Auth::jwt(PLANNED_JWT_TTL);
    let server = Server::start(ServerOptions::new().etcd(etcd).auth(auth.clone())).await;
    let client = client_of_user(&server).await;
    let lock = client.lock("job", PLANNED_JWT_TTL / 2).await.expect("lock");
    server.client().await.user_change_password(auth.user.as_str(), "another").await.expect("changed");
    // The token expires, and then the lease would.
    assert!(timeout(PLANNED_JWT_TTL * 5 / 3, lock.lost()).await.is_err(), "{:?}", lock.loss_reason());
}

#[tokio::test]
async fn the_old_password_is_used_until_etcd_accepts_the_new_one() {
    let mut server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let client = client_of_user(&server).await;
    client.set_password("not yet").expect("it has a user");
    // etcd forgets its simple tokens.
    server.kill();
    server.restart().await;
    client.kv().get(client.key(["k"])).await.expect("with the old password");
}

#[tokio::test]
async fn the_last_password_stays_in_use_if_its_file_cannot_be_read() {
    let auth = Auth::simple(Duration::from_secs(300));
    let (server, log) =
        (Server::start(ServerOptions::new().auth(auth.clone())).await, Log::capture("gocore_etcd_core=warn"));
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, &auth.password).expect("written");
    let client =
        connect_with(ClientConfig::new([server.endpoint()]).user_with_password_file(&auth.user, file.path())).await;
    drop(file);
    for _ in 0..2 {
        // This ends the user's tokens.
        server.client().await.user_change_password(auth.user.as_str(), auth.password.as_str()).await.expect("changed");
        client.kv().get(client.key(["k"])).await.expect("it logs in again");
    }
    assert_eq!(log.lines(&["the last password stays in use"]).len(), 1, "{}", log.text());
}

#[tokio::test]
async fn a_byte_order_mark_names_the_encoding_of_a_password_file() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let (auth, file) = (server.auth().expect("a user"), tempfile::NamedTempFile::new().expect("a file"));
    let config = ClientConfig::new([server.endpoint()]).user_with_password_file(&auth.user, file.path());
    let marked = format!("\u{feff}{}\r\n", auth.password);
    for content in [marked.encode_utf16().flat_map(u16::to_le_bytes).collect(), marked.into_bytes()] {
        std::fs::write(&file, content).expect("written");
        drop(connect_with(config.clone()).await);
    }
    std::fs::write(&file, b"hush\xe4").expect("written");
    let error = Client::connect(config).await.expect_err("refused").to_string();
    assert!(error.contains("password_file: is not UTF-8") && !error.contains("hush"), "{error}");
}

#[tokio::test]
async fn a_refusal_names_the_line_break_at_the_end_of_a_password() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let auth = server.auth().expect("a user");
    let config = |password: &str| ClientConfig::new([server.endpoint()]).user(&auth.user, password);
    let with_break = format!("{}\n", auth.password);
    for password in ["wrong", &with_break] {
        let error = Client::connect(config(password)).await.expect_err("refused");
        assert_eq!(error.to_string().contains("line break"), password == with_break, "{error}");
    }
    server.client().await.user_change_password(auth.user.as_str(), with_break.as_str()).await.expect("changed");
    drop(connect_with(config(&with_break)).await);
}

/// etcd ends the whole keep-alive stream at a lease with a key that the user may not write.
#[tokio::test]
async fn a_lease_whose_renewal_is_denied_does_not_take_the_others_with_it() {
    const LEASE_TTL: Duration = Duration::from_secs(12);
    needs_etcd!("3.7.0", "renewals that need the permission for the lease's keys");
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let (ours, log) = (client_of_user(&server).await, Log::capture("warn"));
    let (other, denied) = (ours.lease(LEASE_TTL).await.expect("lease"), ours.lease(LEASE_TTL).await.expect("lease"));
    let under_lease = etcd_client::PutOptions::new().with_lease(denied.id());
    server.client().await.put("/forbidden", "", Some(under_lease)).await.expect("root may");
    log.until(2 * LEASE_TTL, &["renewed alone", &format!("{:x}", denied.id())]).await;
    timeout(3 * LEASE_TTL, denied.loss()).await.expect("it expires");
    assert!(other.is_alive(), "the older lease has outlived its first TTL");
}
