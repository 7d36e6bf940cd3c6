//! The model gives the same responses as etcd.

use std::sync::mpsc;
use std::time::Duration;

use gocore_etcd_core::Client;
use gocore_etcd_simulation::world::{Options, World, run};
use gocore_etcd_simulation::{Settings, conformance};

#[test]
fn the_model_responds_like_etcd() {
    let answers = asked(Settings::default(), |world| async move {
        let client = world.client("alice").await;
        Box::pin(conformance::answers(client.raw())).await
    });
    compare(&answers, include_str!("../../../src/conformance/answers.txt"), "GOCORE_ETCD_ANSWERS");
}

#[test]
fn the_model_responds_like_etcd_with_authentication() {
    let settings =
        Settings { token: Some(Duration::from_secs(1)), permitted_prefix: "/go-core/", ..Settings::default() };
    let answers = asked(settings, |world| async move {
        let worker = world.client("alice").await;
        let nobody = Client::connect(world.config_without_user("nobody").lazy(true)).await.expect("it is lazy");
        Box::pin(conformance::answers_to_users(worker.raw(), nobody.raw())).await
    });
    compare(&answers, include_str!("../../../src/conformance/answers_to_users.txt"), "GOCORE_ETCD_ANSWERS_TO_USERS");
}

fn asked<F: Future<Output = String> + Send + 'static>(settings: Settings, ask: fn(World) -> F) -> String {
    let (sender, answers) = mpsc::channel();
    let report = run(&Options::default(), settings, move |world| async move {
        sender.send(ask(world).await).expect("the test waits");
    });
    assert_eq!(report.violation, None);
    answers.recv().expect("answers")
}

/// Also writes the answers to the file that the variable names, for whoever changes the requests.
fn compare(answers: &str, expected: &str, file: &str) {
    if let Some(file) = std::env::var_os(file) {
        std::fs::write(file, answers).expect("the file is written");
    }
    conformance::compare(answers, expected).unwrap_or_else(|why| panic!("{why}"));
}
