//! Instances that one program registers and another finds. An `Agent` is such a program, controlled by JSON commands.

use std::time::Duration;

use futures_util::FutureExt;
use gocore_etcd_tests::{Agent, clock, fixtures};
use serde_json::{Value, json};

use crate::runner::{
    self, EXPIRY_TIMEOUT, LONG_TTL, SHORT_TTL, Scenario, Setup, WAIT_TIMEOUT, is_go, request, send, until_idle,
};

const SCENARIOS: &[Scenario] = &[
    ("an instance is registered, changed, deregistered", |setup| lifecycle(setup).boxed_local()),
    ("an instance expires", |setup| expiry(setup).boxed_local()),
    ("a longer name is another service", |setup| longer_name(setup).boxed_local()),
];

#[tokio::test]
async fn services_are_found_with_go_programs() {
    runner::run(SCENARIOS).await;
}

async fn register(agent: &mut Agent, name: &str, ttl: Duration, metadata: Value) {
    let ttl_ms = ttl.as_millis() as u64;
    let instance = json!({"do": "register", "name": name, "id": "one", "address": "10.0.0.5:80", "ttl_ms": ttl_ms,
        "metadata": metadata});
    request(agent, instance, "registered").await;
}

async fn watch(agent: &mut Agent) {
    send(agent, json!({"do": "watch_service", "name": "shop"}));
    until_idle(agent).await;
}

async fn discover(agent: &mut Agent) -> Value {
    request(agent, json!({"do": "discover", "name": "shop"}), "instances").await.body["instances"].clone()
}

/// The second program sees each step, and every character of the instance's metadata.
async fn lifecycle(setup: Setup) {
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    watch(&mut second).await;

    let special = "\"quotes\" 'too' \\ / <b>&amp;</b> \u{2028}\u{2029} 🦀 é \u{1}\u{8}\u{c}\n\r\t\u{1f}\u{7f} end";
    // The test programs report metadata as `?key=value` for each entry.
    let metadata_text = format!("?{special}={special}?zone=a");
    register(&mut first, "shop", LONG_TTL, json!({"zone": "a", special: special})).await;
    let steps = [
        ("added", "10.0.0.5:80", None),
        ("modified", "10.0.0.5:81", Some((json!({"do": "update", "address": "10.0.0.5:81"}), "updated"))),
        ("removed", "10.0.0.5:81", Some((json!({"do": "deregister"}), "deregistered"))),
    ];
    for (kind, address, step) in steps {
        if let Some((command, done)) = step {
            request(&mut first, command, done).await;
        }
        let seen = second.expect("service", WAIT_TIMEOUT).await.body;
        assert_eq!((&seen["type"], &seen["id"]), (&json!(kind), &json!("one")));
        assert_eq!((&seen["address"], &seen["metadata"]), (&json!(address), &json!(metadata_text)));
        let listed = if kind == "removed" { String::new() } else { format!("one={address}{metadata_text}") };
        assert_eq!(discover(&mut second).await, listed, "after it was {kind}");
    }
}

/// The instance is removed once the killed program's lease has expired.
async fn expiry(setup: Setup) {
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    register(&mut first, "shop", SHORT_TTL, json!({})).await;
    assert_eq!(discover(&mut second).await, "one=10.0.0.5:80");
    watch(&mut second).await;
    let killed = clock::boottime();
    first.kill();
    let mut seen = second.expect("service", EXPIRY_TIMEOUT).await;
    // In this library, a watch begins with the existing instances.
    if seen.body["type"] == "added" {
        seen = second.expect("service", EXPIRY_TIMEOUT).await;
    }
    assert_eq!((&seen.body["type"], &seen.body["id"]), (&json!("removed"), &json!("one")));
    assert!(fixtures::event_time(&seen) > killed);
    assert_eq!(discover(&mut second).await, "");
}

/// The Go package go-core/etcd lists the instances of `shop/eu` among those of `shop`.
async fn longer_name(setup: Setup) {
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    register(&mut first, "shop/eu", LONG_TTL, json!({})).await;
    let expected = if is_go(setup.second) { "one=10.0.0.5:80" } else { "" };
    assert_eq!(discover(&mut second).await, expected);
}
