//! Every call that talks to etcd behaves under faults as `get` and `lock` do: in C with and without callbacks, and in both
//! APIs of Python. `every_call/table.rs` lists them. Their times are checked in simulated time
//! (`tests/simulation/src/scenarios/calls.rs`).
//!
//! A program makes all calls at once, each with its own client. Its arguments are the timeout of the calls and the
//! request timeout in milliseconds, a text for which each client first waits in the error of a get, the user, the
//! password, and the endpoints. It prints the event `prepared`, waits for a line, and prints the event `started`. For
//! each call, it prints a line with tabs between the name, the number of the error's kind, whether it may have been
//! applied, and the message.

mod c_program;
mod table;

use std::collections::BTreeSet;
use std::process::Command;
use std::time::{Duration, Instant};

use gocore_etcd_core::ErrorKind;
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::skip::skips_long_test;
use gocore_etcd_tests::{Agent, Auth, Cluster, ClusterOptions, Server, ServerOptions, eventually, not_checked};
use serde_json::Value;
use tokio::time::timeout;

use self::table::{CALLS, Kind, Permission, WITHOUT_REQUESTS};
use crate::fixtures::{compile, root, write_source};
use crate::parse::Header;

/// For calls that are expected to fail, and for those that are not.
const SHORT_TIMEOUT: Duration = Duration::from_secs(1);
const LONG_TIMEOUT: Duration = Duration::from_secs(60);
const REFUSED: &str = "Connection refused";
const PYTHON_PROGRAM: &str = "python/tests/agents/every_call.py";

#[derive(Clone, Copy, Debug)]
enum Api {
    C,
    CWithCallbacks,
    Python,
    Asyncio,
}

fn apis() -> Vec<Api> {
    let python = if Need::Python.skips_test() { [].as_slice() } else { &[Api::Python, Api::Asyncio] };
    [&[Api::C, Api::CWithCallbacks], python].concat()
}

fn header() -> Header {
    Header::new(crate::header::header())
}

fn python() -> Python {
    Python::with_package().unwrap_or_else(|why| panic!("{why:#}"))
}

impl Api {
    /// The rows of the table that this API has, with its name of the call.
    fn calls(self) -> Vec<(String, Kind, Permission)> {
        let header = header();
        let rows = CALLS.iter().map(|&(python, c, kind, permission)| match self {
            Api::C => (c.to_owned(), kind, permission),
            Api::CWithCallbacks => {
                let exists = header.has_function(&format!("gocore_etcd_{c}_async"));
                (if exists { format!("{c}_async") } else { String::new() }, kind, permission)
            }
            Api::Python | Api::Asyncio => (python.to_owned(), kind, permission),
        });
        rows.filter(|(name, ..)| !name.is_empty()).collect()
    }

    fn command(self) -> Command {
        let names: Vec<_> = self.calls().into_iter().map(|(name, ..)| name).collect();
        if let Api::C | Api::CWithCallbacks = self {
            let source = write_source(&format!("every_call_{self:?}.c"), &c_program::source(&header(), &names));
            return Command::new(compile(&source.to_string_lossy()));
        }
        let mut command = python().command();
        let api = if matches!(self, Api::Python) { "blocking" } else { "asyncio" };
        command.arg(root().join(PYTHON_PROGRAM)).args([api, &names.join(",")]);
        command
    }
}

/// How a call has ended.
#[derive(Debug)]
struct Outcome {
    kind: Kind,
    permission: Permission,
    /// The number of the error's kind; 0 after a success.
    status: i32,
    maybe_applied: bool,
    message: String,
}

impl Outcome {
    fn is_ok(&self) -> bool {
        self.status == 0
    }

    /// Whether it has failed because etcd could not answer, and a read does not claim to have changed anything.
    fn is_outage(&self) -> bool {
        [ErrorKind::Unavailable, ErrorKind::DeadlineExceeded].iter().any(|kind| *kind as i32 == self.status)
            && !(self.maybe_applied && matches!(self.kind, Kind::Local | Kind::Read))
    }

    fn is_denied(&self) -> bool {
        self.status == ErrorKind::PermissionDenied as i32 && !self.maybe_applied
    }
}

/// A program whose calls are prepared.
struct Calls {
    api: Api,
    program: Agent,
}

impl Calls {
    async fn prepare(
        api: Api,
        endpoints: &[String],
        auth: Option<&Auth>,
        timeout: Duration,
        known_cause: &str,
    ) -> Self {
        let mut command = api.command();
        command.args([timeout, LONG_TIMEOUT].map(|it| it.as_millis().to_string())).arg(known_cause);
        command.args(auth.map_or(["", ""], |auth| [&auth.user, &auth.password])).args(endpoints);
        let mut program = Agent::spawn_command(command);
        program.expect("prepared", 2 * LONG_TIMEOUT).await;
        Self { api, program }
    }

    async fn start(&mut self) {
        self.program.send(&Value::Null).expect("the program runs");
        self.program.expect("started", LONG_TIMEOUT).await;
    }

    /// Waits for all results. Returns a line for each one that is not right.
    async fn deviations(mut self, is_right: impl Fn(&Outcome) -> bool) -> Vec<String> {
        let (mut waiting, mut deviations) = (self.api.calls(), Vec::new());
        while !waiting.is_empty() {
            let line = timeout(2 * LONG_TIMEOUT, self.program.next()).await.ok().flatten();
            let line = line.unwrap_or_else(|| panic!("no result of {waiting:?}{}", self.program.last_lines()));
            let fields: Vec<_> = line.body.as_str().expect("a line of text").splitn(4, '\t').collect();
            let [name, status, maybe_applied, message] = fields[..] else { panic!("not a result: {fields:?}") };
            let index = waiting.iter().position(|call| call.0 == name).expect("each call has one result");
            let (_, kind, permission) = waiting.swap_remove(index);
            let (status, maybe_applied) = (status.parse().expect("a number"), maybe_applied == "1");
            let outcome = Outcome { kind, permission, status, maybe_applied, message: message.to_owned() };
            if !is_right(&outcome) {
                deviations.push(format!("{:?} {name}: {outcome:?}", self.api));
            }
        }
        deviations
    }
}

/// Runs a situation with each API, and fails if it returns deviations.
async fn assert_no_deviations(situation: impl AsyncFn(Api) -> Vec<String>) {
    let mut deviations = Vec::new();
    for api in apis() {
        deviations.extend(situation(api).await);
    }
    assert!(deviations.is_empty(), "{} calls deviate:\n{}", deviations.len(), deviations.join("\n"));
}

#[test]
fn every_call_with_a_timeout_is_in_the_table() {
    let header = header();
    let mut found: BTreeSet<_> = c_program::functions(&header).map(|it| c_program::short_name(it).to_owned()).collect();
    let mut listed: BTreeSet<_> = WITHOUT_REQUESTS.iter().map(ToString::to_string).collect();
    listed.extend(apis().into_iter().flat_map(Api::calls).map(|(name, ..)| name));
    if Need::Python.is_met() {
        let methods = python().output([&*root().join(PYTHON_PROGRAM).to_string_lossy(), "list"]).expect("it runs");
        found.extend(methods.lines().map(str::to_owned));
    } else {
        listed.retain(|name| !name.contains('.'));
    }
    let differences: Vec<_> = found.symmetric_difference(&listed).collect();
    assert!(differences.is_empty(), "add these to every_call/table.rs, or remove them from it: {differences:?}");
}

#[tokio::test]
async fn every_call_names_the_cause_while_etcd_is_stopped() {
    assert_no_deviations(async |api| {
        let mut server = Server::plain().await;
        let mut calls = Calls::prepare(api, &[server.endpoint()], None, SHORT_TIMEOUT, REFUSED).await;
        server.kill();
        calls.start().await;
        calls.deviations(|it| it.is_outage() && it.message.contains(REFUSED)).await
    })
    .await;
}

#[tokio::test]
async fn every_call_succeeds_when_etcd_comes_back() {
    /// `close` ends after 5 s whatever its timeout, and all other clients connect again at the same moment.
    const MAX_RESTART_FOR_CLOSE: Duration = Duration::from_secs(3);
    assert_no_deviations(async |api| {
        let mut server = Server::plain().await;
        let mut calls = Calls::prepare(api, &[server.endpoint()], None, LONG_TIMEOUT, REFUSED).await;
        server.kill();
        calls.start().await;
        let started = Instant::now();
        server.restart().await;
        let restart = started.elapsed();
        let is_right = |it: &Outcome| {
            if it.is_outage() && it.message.starts_with("client.close:") && restart > MAX_RESTART_FOR_CLOSE {
                not_checked("`close` while etcd restarts", &format!("the restart took {restart:.1?}"));
                return true;
            }
            it.is_ok()
        };
        calls.deviations(is_right).await
    })
    .await;
}

#[tokio::test]
async fn every_call_names_a_denial_and_its_key() {
    assert_no_deviations(async |api| {
        let auth = Auth::simple(Duration::from_secs(600));
        let server = Server::start(ServerOptions::new().auth(auth.clone())).await;
        let mut calls = Calls::prepare(api, &[server.endpoint()], Some(&auth), 5 * SHORT_TIMEOUT, "").await;
        server.client().await.user_revoke_role(auth.user.as_str(), auth.user.as_str()).await.expect("revoked");
        calls.start().await;
        let is_right = |it: &Outcome| match it.permission {
            Permission::Needed => it.is_denied() && it.message.contains("key=/go-core/"),
            Permission::AwaitedUntilTimeout => {
                it.is_outage() && it.message.contains("permission denied") && it.message.contains("key=/go-core/")
            }
            Permission::NotNeeded => it.is_ok(),
            Permission::ByVersion => it.is_ok() || it.is_denied(),
        };
        calls.deviations(is_right).await
    })
    .await;
}

#[tokio::test]
async fn every_call_names_a_missing_quorum() {
    if skips_long_test("every call without a quorum") {
        return;
    }
    assert_no_deviations(async |api| {
        let mut cluster = Cluster::start_with(ClusterOptions::new(3).without_peer_proxies()).await;
        let mut calls = Calls::prepare(api, &cluster.direct_endpoints(), None, 3 * SHORT_TIMEOUT, "quorum").await;
        (1..3).for_each(|member| cluster.kill(member));
        let has_no_leader = async || (!cluster.server(0).metrics().await.has_leader()).then_some(());
        eventually(3 * WAIT_TIMEOUT, "the last member has no leader", has_no_leader).await;
        calls.start().await;
        let is_right = |it: &Outcome| {
            it.kind == Kind::Local && it.is_ok()
                || it.is_outage() && (it.message.contains("quorum") || it.message.contains("no leader"))
        };
        calls.deviations(is_right).await
    })
    .await;
}

/// The timeout is shorter than the 7 s for which a follower waits for its leader.
#[tokio::test]
async fn every_call_that_may_be_repeated_succeeds_when_the_leader_of_etcd_freezes() {
    const TIMEOUT: Duration = Duration::from_millis(6500);
    /// An election takes longer only if the votes are split, or the machine stalls.
    const MAX_ELECTION: Duration = Duration::from_millis(2500);
    if skips_long_test("every call with a frozen leader") {
        return;
    }
    assert_no_deviations(async |api| {
        let cluster = Cluster::start_with(ClusterOptions::new(3).without_peer_proxies()).await;
        let mut calls = Calls::prepare(api, &cluster.direct_endpoints(), None, TIMEOUT, "").await;
        let (leader, frozen_at) = (cluster.leader().await, Instant::now());
        cluster.freeze(leader);
        calls.start().await;
        // On a busy machine, a new leader needs seconds to answer so many clients, whose timeouts then grow.
        let mut new_leader = cluster.client(cluster.leader_other_than(leader).await).await;
        eventually(3 * WAIT_TIMEOUT, "the new leader answers", async || new_leader.get("k", None).await.ok()).await;
        let election = frozen_at.elapsed();
        let is_right = |it: &Outcome| it.is_ok() || it.kind == Kind::Write && it.is_outage() && it.maybe_applied;
        let deviations = calls.deviations(is_right).await;
        if !deviations.is_empty() && election > MAX_ELECTION {
            not_checked("every call with a frozen leader", &format!("the election took {election:.1?}"));
            return Vec::new();
        }
        deviations
    })
    .await;
}
