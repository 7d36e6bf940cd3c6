//! Every call that talks to etcd behaves under faults as `get` and `lock` do: in C with and without callbacks, and in both
//! APIs of Python. `every_call/table.rs` lists them. Their times are checked in simulated time
//! (`tests/simulation/src/scenarios/calls.rs`).
//!
//! A program makes its calls at once, each with its own client. Its arguments are the timeout of the calls and the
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
use gocore_etcd_tests::fixtures::{SHORT_WAIT, WAIT_TIMEOUT};
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::{
    Agent, Auth, Cluster, ClusterOptions, Proxy, Server, ServerOptions, eventually, repeat_if_stalled,
};
use serde_json::Value;
use tokio::time::timeout;

use self::table::{CALLS, Kind, Permission, WITHOUT_REQUESTS};
use crate::fixtures::{compile, root, write_source};
use crate::parse::Header;

/// For calls that are expected to fail, and for those that are not.
const SHORT_TIMEOUT: Duration = Duration::from_secs(1);
const LONG_TIMEOUT: Duration = Duration::from_secs(60);
/// For the faults of a cluster. All clients together need more CPU time to probe its members than a busy machine gives
/// them, so they would take a member that answers for silent.
const CALLS_AT_ONCE: usize = 12;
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
    let python = if Need::Python.omits_part() { [].as_slice() } else { &[Api::Python, Api::Asyncio] };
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
}

/// The calls that one program makes.
#[derive(Clone)]
struct Group {
    api: Api,
    calls: Vec<(String, Kind, Permission)>,
}

/// All calls, in one group for each API.
fn all_calls() -> impl Iterator<Item = Group> {
    apis().into_iter().map(|api| Group { api, calls: api.calls() })
}

fn closes_client(name: &str) -> bool {
    ["Client.close", "client_close", "client_finish"].contains(&name.trim_end_matches("_async"))
}

impl Group {
    fn only(mut self, is_wanted: impl Fn(&str) -> bool) -> Option<Self> {
        self.calls.retain(|(name, ..)| is_wanted(name));
        (!self.calls.is_empty()).then_some(self)
    }

    fn split(&self, size: usize) -> Vec<Self> {
        self.calls.chunks(size).map(|calls| Self { api: self.api, calls: calls.to_vec() }).collect()
    }

    fn command(&self) -> Command {
        let names: Vec<_> = self.calls.iter().map(|(name, ..)| name.clone()).collect();
        if let Api::C | Api::CWithCallbacks = self.api {
            let file = format!("every_call_{}_from_{}.c", names.len(), names[0]);
            let source = write_source(&file, &c_program::source(&header(), &names));
            return Command::new(compile(&source.to_string_lossy()));
        }
        let mut command = python().command();
        let api = if matches!(self.api, Api::Python) { "blocking" } else { "asyncio" };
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
    group: Group,
    program: Agent,
}

impl Calls {
    async fn prepare(
        group: Group,
        endpoints: &[String],
        auth: Option<&Auth>,
        timeout: Duration,
        known_cause: &str,
    ) -> Self {
        let mut command = group.command();
        command.args([timeout, LONG_TIMEOUT].map(|it| it.as_millis().to_string())).arg(known_cause);
        command.args(auth.map_or(["", ""], |auth| [&auth.user, &auth.password])).args(endpoints);
        let mut program = Agent::spawn_command(command);
        program.expect("prepared", 2 * LONG_TIMEOUT).await;
        Self { group, program }
    }

    async fn start(&mut self) {
        self.program.send(&Value::Null).expect("the program runs");
        self.program.expect("started", LONG_TIMEOUT).await;
    }

    /// Waits for all results. Returns a line for each one that is not right.
    async fn deviations(mut self, is_right: impl Fn(&Outcome) -> bool) -> Vec<String> {
        let (mut waiting, mut deviations) = (self.group.calls, Vec::new());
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
                deviations.push(format!("{:?} {name}: {outcome:?}", self.group.api));
            }
        }
        deviations
    }
}

/// Runs a situation with each group, and fails if it returns deviations.
async fn assert_no_deviations(groups: impl Iterator<Item = Group>, situation: impl AsyncFn(Group) -> Vec<String>) {
    let mut deviations = Vec::new();
    for group in groups {
        deviations.extend(situation(group).await);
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
    assert_no_deviations(all_calls(), async |group| {
        let mut server = Server::plain().await;
        let mut calls = Calls::prepare(group, &[server.endpoint()], None, SHORT_TIMEOUT, REFUSED).await;
        server.kill();
        calls.start().await;
        // The cause is that of the last probe, which times out if the program does not run for a second.
        let names_cause = |it: &Outcome| [REFUSED, "no answer within"].iter().any(|cause| it.message.contains(cause));
        calls.deviations(|it| it.is_outage() && names_cause(it)).await
    })
    .await;
}

#[tokio::test]
async fn every_call_succeeds_when_etcd_comes_back() {
    let groups = all_calls().filter_map(|group| group.only(|name| !closes_client(name)));
    assert_no_deviations(groups, async |group| {
        let mut server = Server::plain().await;
        let mut calls = Calls::prepare(group, &[server.endpoint()], None, LONG_TIMEOUT, REFUSED).await;
        server.kill();
        calls.start().await;
        server.restart().await;
        calls.deviations(Outcome::is_ok).await
    })
    .await;
}

/// Closing ends after 5 s whatever its timeout. So etcd does not have to start in that time, and no other client of the
/// program has to connect again.
#[tokio::test]
async fn closing_succeeds_when_etcd_comes_back() {
    let server = Server::plain().await;
    assert_no_deviations(all_calls().filter_map(|group| group.only(closes_client)), async |group| {
        let proxy = Proxy::start(server.address());
        let mut calls = Calls::prepare(group, &[proxy.endpoint()], None, LONG_TIMEOUT, REFUSED).await;
        proxy.reset_and_refuse_connections();
        calls.start().await;
        assert!(timeout(SHORT_WAIT, calls.program.next()).await.is_err(), "closing waits for etcd");
        proxy.end_fault();
        calls.deviations(Outcome::is_ok).await
    })
    .await;
}

#[tokio::test]
async fn every_call_names_a_denial_and_its_key() {
    // Only the calls that keep trying need a short timeout. On a busy machine, all calls together would not fit into it.
    let keeps_trying = |call: &(String, Kind, Permission)| call.2 == Permission::AwaitedUntilTimeout;
    let groups = all_calls().flat_map(|Group { api, calls }| {
        <[_; 2]>::from(calls.into_iter().partition(keeps_trying)).map(|calls| Group { api, calls })
    });
    for group in groups {
        repeat_if_stalled(async |stalls| {
            let timeout = if group.calls.iter().all(keeps_trying) { 5 * SHORT_TIMEOUT } else { LONG_TIMEOUT };
            let auth = Auth::simple(Duration::from_secs(600));
            let server = Server::start(ServerOptions::new().auth(auth.clone())).await;
            let mut calls = Calls::prepare(group.clone(), &[server.endpoint()], Some(&auth), timeout, "").await;
            server.client().await.user_revoke_role(auth.user.as_str(), auth.user.as_str()).await.expect("revoked");
            // A write whose denial takes 1.5 s counts as unanswered, and so as maybe applied.
            stalls.watch(&server);
            calls.start().await;
            let is_right = |it: &Outcome| match it.permission {
                Permission::Needed => it.is_denied() && it.message.contains("key=/go-core/"),
                Permission::AwaitedUntilTimeout => {
                    it.is_outage() && it.message.contains("permission denied") && it.message.contains("key=/go-core/")
                }
                Permission::NotNeeded => it.is_ok(),
                Permission::ByVersion => it.is_ok() || it.is_denied(),
            };
            assert_eq!(calls.deviations(is_right).await, [""; 0]);
        })
        .await;
    }
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn every_call_names_a_missing_quorum() {
    assert_no_deviations(all_calls().flat_map(|group| group.split(CALLS_AT_ONCE)), async |group| {
        let mut cluster = Cluster::start_with(ClusterOptions::new(3).without_peer_proxies()).await;
        let mut calls = Calls::prepare(group, &cluster.direct_endpoints(), None, 3 * SHORT_TIMEOUT, "quorum").await;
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
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn every_call_that_may_be_repeated_succeeds_when_the_leader_of_etcd_freezes() {
    const TIMEOUT: Duration = Duration::from_millis(6500);
    /// An election takes longer only if the votes are split, or the machine stalls.
    const MAX_ELECTION: Duration = Duration::from_millis(2500);
    /// The calls take up to 4.5 s after such an election. All clients of a program share one thread.
    const MAX_WAIT_FOR_PROCESSOR: Duration = Duration::from_secs(2);
    for group in all_calls().flat_map(|group| group.split(CALLS_AT_ONCE)) {
        repeat_if_stalled(async |stalls| {
            let cluster = Cluster::start_with(ClusterOptions::new(3).without_peer_proxies()).await;
            let mut calls = Calls::prepare(group.clone(), &cluster.direct_endpoints(), None, TIMEOUT, "").await;
            let (leader, frozen_at) = (cluster.leader().await, Instant::now());
            stalls.watch_process(calls.program.pid(), MAX_WAIT_FOR_PROCESSOR);
            cluster.freeze(leader);
            calls.program.send(&Value::Null).expect("the program runs");
            // On a busy machine, a new leader can need seconds to answer its clients, whose timeouts then grow.
            let mut new_leader = cluster.client(cluster.leader_other_than(leader).await).await;
            eventually(3 * WAIT_TIMEOUT, "the new leader answers", async || new_leader.get("k", None).await.ok()).await;
            let election = frozen_at.elapsed();
            if election > MAX_ELECTION {
                stalls.record(format!("etcd's election took {election:.1?}"));
            }
            calls.program.expect("started", LONG_TIMEOUT).await;
            let is_right = |it: &Outcome| it.is_ok() || it.kind == Kind::Write && it.is_outage() && it.maybe_applied;
            assert_eq!(calls.deviations(is_right).await, [""; 0]);
        })
        .await;
    }
}
