//! The simulation's model of etcd and real servers answer the same requests in the same way. The other half of this
//! test is `tests/simulation/tests/simulation/conformance.rs`.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig};
use gocore_etcd_tests::binary::Version;
use gocore_etcd_tests::fixtures::as_user;
use gocore_etcd_tests::{Auth, Etcd, Server, ServerOptions, conformance, skip};

#[tokio::test]
async fn etcd_responds_like_the_model() {
    assert_responds_like_the_model(Etcd::find().clone()).await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn older_etcds_respond_like_the_model() {
    let what = "the model of etcd, compared with older versions";
    for release_line in ["3.4", "3.5", "3.6"] {
        match Etcd::of_release_line(release_line) {
            Ok(etcd) => assert_responds_like_the_model(etcd).await,
            Err(why) => skip::omit_or_fail_in_ci(&format!("{what}, {release_line}"), &why),
        }
    }
}

async fn assert_responds_like_the_model(etcd: Etcd) {
    tokio::join!(Box::pin(without_users(etcd.clone())), Box::pin(with_users(etcd)));
}

async fn without_users(etcd: Etcd) {
    let version = etcd.version;
    let server = Server::start(ServerOptions::new().etcd(etcd)).await;
    let responses = Box::pin(conformance::responses(server.client().await)).await;
    compare(&responses, include_str!("../../src/conformance/responses.txt"), "GOCORE_ETCD_ANSWERS", version);
}

async fn with_users(etcd: Etcd) {
    let version = etcd.version;
    if matches!((version.minor, version.patch), (4, ..23) | (5, ..7)) {
        return skip::omit_or_fail_in_ci("the model with users", "an old etcd may deny a watch with an expired token");
    }
    let auth = Auth::simple(Duration::from_secs(1));
    let server = Server::start(ServerOptions::new().etcd(etcd).auth(auth.clone())).await;
    let authenticated = Client::connect(as_user([server.endpoint()], &auth)).await.expect("the user may connect");
    let anonymous = Client::connect(ClientConfig::new([server.endpoint()]).lazy(true)).await.expect("it is lazy");
    let responses = Box::pin(conformance::responses_with_auth(authenticated.raw(), anonymous.raw())).await;
    let expected = include_str!("../../src/conformance/responses_with_auth.txt");
    compare(&responses, expected, "GOCORE_ETCD_ANSWERS_TO_USERS", version);
}

/// Compares the responses with the expected ones. If the environment variable `path_var` is set, also writes them to
/// the file that it names, to update the expected responses.
fn compare(responses: &str, expected: &str, path_var: &str, version: Version) {
    if let Some(file) = std::env::var_os(path_var) {
        std::fs::write(file, responses).expect("the file is written");
    }
    conformance::compare(responses, expected).unwrap_or_else(|why| panic!("etcd {version}: {why}"));
}
