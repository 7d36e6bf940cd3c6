//! The programs and etcd servers that take part, and how the scenarios are run: concurrently, each with its own
//! processes and its own prefix.

use std::any::Any;
use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use gocore_etcd_tests::agents::{Language, Program, Programs};
use gocore_etcd_tests::process::{Event, LastLines};
use gocore_etcd_tests::{Agent, Etcd, Server, ServerOptions, eventually, fixtures, skip_or_fail_in_ci};
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tokio::time::timeout;

/// The timeout for things that normally happen at once, on a machine that is busy with other tests.
pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
/// A TTL that does not expire while a scenario runs.
pub(crate) const LONG_TTL: Duration = Duration::from_secs(60);
/// A short TTL, for scenarios that wait until it has expired.
pub(crate) const SHORT_TTL: Duration = Duration::from_secs(2);
/// The timeout for things that happen after [`SHORT_TTL`] has expired.
pub(crate) const EXPIRY_TIMEOUT: Duration = Duration::from_secs(40);
/// The maximum duration of a scenario.
const TIMEOUT: Duration = Duration::from_secs(180);

/// Limits how many scenarios run at the same time. They mostly wait, but each starts two to four processes.
static SCENARIO_PERMITS: Semaphore = Semaphore::const_new(8);

/// The name of a guarantee, and its test.
pub(crate) type Scenario = (&'static str, fn(Setup) -> LocalBoxFuture<'static, ()>);

/// The two programs of a scenario, their server and their prefix in etcd.
pub(crate) struct Setup {
    pub(crate) first: &'static Program,
    pub(crate) second: &'static Program,
    pub(crate) server: Arc<Server>,
    pub(crate) prefix: String,
    /// The last lines of each program that was started.
    output: Arc<Mutex<Vec<(Language, LastLines)>>>,
}

impl Setup {
    /// Starts a program in its own process.
    pub(crate) async fn start(&self, program: &Program) -> Agent {
        self.start_at(program, self.server.endpoint()).await
    }

    pub(crate) async fn start_at(&self, program: &Program, endpoint: String) -> Agent {
        let mut agent = program.start(&self.prefix, &[endpoint]);
        self.output.lock().unwrap_or_else(PoisonError::into_inner).push((program.language, agent.last_lines()));
        agent.expect("connected", WAIT_TIMEOUT).await;
        agent
    }

    /// Waits until there are `count` keys below `{prefix}/{directory}/`.
    pub(crate) async fn wait_for_key_count(&self, directory: &str, count: usize) {
        let (etcd, directory) = (self.server.client().await, format!("{}/{directory}/", self.prefix));
        let has_count = async || (fixtures::keys(&etcd, &directory).await.len() == count).then_some(());
        eventually(WAIT_TIMEOUT, &format!("{count} keys below {directory}"), has_count).await;
    }

    /// The program that uses this library.
    pub(crate) fn ours(&self) -> &'static Program {
        if is_go(self.first) { self.second } else { self.first }
    }

    /// The name of this setup in messages.
    fn name(&self) -> String {
        let version = self.server.etcd().version;
        format!("etcd {version}, {} → {}", self.first.language.name(), self.second.language.name())
    }
}

/// Whether the program uses the Go package go-core/etcd.
pub(crate) fn is_go(program: &Program) -> bool {
    program.language == Language::Go
}

/// Gives a command to an agent, the running process of a [`Program`].
pub(crate) fn send(agent: &mut Agent, command: Value) {
    agent.send(&command).expect("the agent listens");
}

/// Gives an agent a command and waits for its response.
pub(crate) async fn request(agent: &mut Agent, command: Value, event: &str) -> Event {
    send(agent, command);
    agent.expect(event, WAIT_TIMEOUT).await
}

/// Waits until an agent has executed all earlier commands.
pub(crate) async fn until_idle(agent: &mut Agent) {
    request(agent, json!({"do": "is_held"}), "held").await;
}

/// Runs all scenarios: on the newest etcd with a program of the Go package, as the first and as the second one, and on
/// older versions with two programs of this library.
///
/// # Panics
/// If a scenario fails. The message names all that failed.
pub(crate) async fn run(scenarios: &[Scenario]) {
    static PREFIX: AtomicU32 = AtomicU32::new(0);
    let Some([go, ours]) = programs() else { return };
    let running = FuturesUnordered::new();
    for (etcd, is_newest) in Etcd::of_each_release_line().iter().zip([true, false, false, false]) {
        let server = Arc::new(Server::start(ServerOptions::new().etcd(etcd.clone())).await);
        let pairs = if is_newest { vec![(go, ours), (ours, go)] } else { vec![(ours, ours)] };
        for (first, second) in pairs {
            for &(name, scenario) in scenarios {
                let prefix = format!("/interop{}", PREFIX.fetch_add(1, Relaxed));
                let output = Arc::default();
                let setup = Setup { first, second, server: server.clone(), prefix, output: Arc::clone(&output) };
                running.push(async move {
                    let _permit = SCENARIO_PERMITS.acquire().await.expect("it is never closed");
                    let pair_name = setup.name();
                    let why = match timeout(TIMEOUT, AssertUnwindSafe(scenario(setup)).catch_unwind()).await {
                        Ok(Ok(())) => return None,
                        Ok(Err(panic)) => panic_message(&*panic),
                        Err(_) => format!("not ended after {TIMEOUT:?}"),
                    };
                    Some(format!("{pair_name}: {name}: {why}{}", last_lines(&output)))
                });
            }
        }
    }
    let failures: Vec<String> = running.filter_map(std::future::ready).collect().await;
    assert!(failures.is_empty(), "{} failed:\n{}", failures.len(), failures.join("\n"));
}

fn last_lines(output: &Mutex<Vec<(Language, LastLines)>>) -> String {
    let output = output.lock().unwrap_or_else(PoisonError::into_inner);
    output.iter().map(|(language, lines)| format!("\n the last lines in {}:{lines}", language.name())).collect()
}

fn panic_message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("it panicked").to_owned()
}

/// The program for the Go package and the Rust program for this library, built once for all tests of this process. None
/// if this machine cannot build the first.
fn programs() -> Option<&'static [Program; 2]> {
    static PROGRAMS: LazyLock<Programs> = LazyLock::new(|| {
        Programs::build_for_languages(&[Language::Go, Language::Rust]).unwrap_or_else(|why| panic!("{why:#}"))
    });
    for (_, why) in &PROGRAMS.missing {
        skip_or_fail_in_ci("locks, elections, services and configuration shared with the Go package", why);
    }
    PROGRAMS.available.as_slice().try_into().ok()
}
