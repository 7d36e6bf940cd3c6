//! The model (the simulated etcd) gives the same responses as a real etcd.

use std::sync::mpsc;
use std::time::Duration;

use gocore_etcd_core::Client;
use gocore_etcd_simulation::world::{Options, World, run};
use gocore_etcd_simulation::{Settings, conformance};

#[test]
fn the_model_responds_like_etcd() {
    let responses = collect_responses(Settings::default(), |world| async move {
        let client = world.client("alice").await;
        // `raw()` is an `etcd_client::Client` on the same connections.
        Box::pin(conformance::responses(client.raw())).await
    });
    compare(&responses, include_str!("../../../src/conformance/responses.txt"), "GOCORE_ETCD_ANSWERS");
}

#[test]
fn the_model_responds_like_etcd_with_authentication() {
    let settings =
        Settings { auth_token_ttl: Some(Duration::from_secs(1)), permitted_prefix: "/go-core/", ..Settings::default() };
    let responses = collect_responses(settings, |world| async move {
        let authenticated = world.client("alice").await;
        let anonymous = Client::connect(world.config_without_user("nobody").lazy(true)).await.expect("it is lazy");
        Box::pin(conformance::responses_with_auth(authenticated.raw(), anonymous.raw())).await
    });
    compare(
        &responses,
        include_str!("../../../src/conformance/responses_with_auth.txt"),
        "GOCORE_ETCD_ANSWERS_TO_USERS",
    );
}

/// Runs `send_requests` in a simulated world, and returns the responses that it has collected.
fn collect_responses<F: Future<Output = String> + Send + 'static>(
    settings: Settings,
    send_requests: fn(World) -> F,
) -> String {
    let (sender, responses) = mpsc::channel();
    let report = run(&Options::default(), settings, move |world| async move {
        sender.send(send_requests(world).await).expect("the test waits");
    });
    assert_eq!(report.violation, None);
    responses.recv().expect("answers")
}

/// Compares the responses with the expected ones. If the environment variable `env_name` is set, also writes them to
/// the file that it names, to update the expected responses.
fn compare(responses: &str, expected: &str, env_name: &str) {
    if let Some(file) = std::env::var_os(env_name) {
        std::fs::write(file, responses).expect("the file is written");
    }
    conformance::compare(responses, expected).unwrap_or_else(|why| panic!("{why}"));
}
