//! Fixtures and helpers for these tests.

use std::sync::LazyLock;
use std::time::Duration;

use gocore_etcd_tests::agents::{Program, Programs};
use gocore_etcd_tests::process::Event;
use gocore_etcd_tests::{Agent, omit_or_fail_in_ci};
use serde_json::{Value, json};

/// The timeout for things that normally happen at once, on a machine that is busy with other tests.
pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// The agent programs, one per language, built once for all tests of this process. An agent uses the library as a
/// test tells it in JSON commands, and reports events.
pub(crate) fn agent_programs() -> &'static [Program] {
    static PROGRAMS: LazyLock<Vec<Program>> = LazyLock::new(|| {
        let programs = Programs::build_all().unwrap_or_else(|why| panic!("{why:#}"));
        for (language, why) in &programs.missing {
            omit_or_fail_in_ci(&format!("the agent in {}", language.name()), why);
        }
        programs.available
    });
    &PROGRAMS
}

/// Starts an agent, which uses the library in its own process.
pub(crate) async fn agent(program: &Program, prefix: &str, endpoints: &[String]) -> Agent {
    let mut agent = program.start(prefix, endpoints);
    agent.expect("connected", WAIT_TIMEOUT).await;
    agent
}

/// Gives an agent a command.
pub(crate) fn send(agent: &mut Agent, command: Value) {
    agent.send(&command).expect("the agent listens");
}

/// Asks an agent to acquire the lock `k`.
pub(crate) fn send_lock(agent: &mut Agent, ttl: Duration) {
    send(agent, json!({"do": "lock", "key": "k", "ttl_ms": ttl.as_millis() as u64}));
}

/// Whether an agent reports that it holds its lock.
pub(crate) async fn is_held(holder: &mut Agent) -> bool {
    send(holder, json!({"do": "is_held"}));
    reports_held(&holder.expect("held", WAIT_TIMEOUT).await)
}

pub(crate) fn reports_held(event: &Event) -> bool {
    event.body["held"].as_bool().expect("held")
}
