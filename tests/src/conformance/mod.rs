//! The responses of etcd, which the simulated etcd of `tests/simulation` (the model) must match.
//!
//! The same requests are sent to the model and to real servers of each version. `responses.txt` and
//! `responses_with_auth.txt` have the responses that all of them must give, on an empty store.

use std::fmt::{Debug, Write};

use etcd_client::{Client, Error};

mod kv;
mod leases;
mod users;
mod watches;

/// Sends all requests to an empty etcd and returns its responses, one per line.
pub async fn responses(client: Client) -> String {
    let mut responses = Responses(String::new());
    leases::run(&mut responses, client.clone()).await;
    watches::run(&mut responses, client.clone()).await;
    kv::run(&mut responses, client).await;
    responses.0
}

/// As [`responses`], for an etcd whose users are `root`, and `worker` with the password `worker's secret`, who has all
/// permissions below `/go-core/`. Its tokens expire after one second. `anonymous` has no token.
pub async fn responses_with_auth(worker: Client, anonymous: Client) -> String {
    let mut responses = Responses(String::new());
    Box::pin(users::run(&mut responses, worker, anonymous)).await;
    responses.0
}

/// Compares the responses with the expected ones, the lines of `responses.txt`.
///
/// # Errors
/// The first response that differs, with those before it.
pub fn compare(responses: &str, expected: &str) -> Result<(), String> {
    for (at, expected) in expected.lines().enumerate() {
        let response = responses.lines().nth(at).unwrap_or_default();
        if response != expected {
            let before: Vec<_> = responses.lines().skip(at.saturating_sub(8)).take(at.min(8)).collect();
            return Err(format!("line {}:\n{}\nactual   {response}\nexpected {expected}", at + 1, before.join("\n")));
        }
    }
    Ok(())
}

struct Responses(String);

impl Responses {
    /// Records a request and its response.
    fn add<T: Debug>(&mut self, request: &str, response: Result<T, Error>) {
        // Writing to a string cannot fail.
        let _ = match response {
            Ok(response) => writeln!(self.0, "{request}: {response:?}"),
            Err(Error::GRpcStatus(status)) => writeln!(self.0, "{request}: {:?}, {}", status.code(), status.message()),
            Err(other) => writeln!(self.0, "{request}: {other}"),
        };
    }
}

/// Formats a key with its value, revisions, version and lease. Without a value the lease is shown as 0, because etcd
/// 3.7 omits it when only keys are read.
fn describe(kv: &etcd_client::KeyValue) -> String {
    let (key, value) = (String::from_utf8_lossy(kv.key()), String::from_utf8_lossy(kv.value()));
    let lease = if kv.value().is_empty() { 0 } else { kv.lease() };
    format!("{key}={value} {}/{}/{} {lease}", kv.create_revision(), kv.mod_revision(), kv.version())
}
