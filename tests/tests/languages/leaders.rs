//! There are never two leaders, a former leader cannot write, and observers see the actual leaders. Programs in all
//! languages are candidates, while members, networks and the leading process fail. The simulation tests many more
//! timings and combinations of such faults.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use etcd_client::{GetOptions, SortOrder, SortTarget};
use gocore_etcd_core::Client;
use gocore_etcd_tests::agents::Program;
use gocore_etcd_tests::fixtures::client;
use gocore_etcd_tests::history::{History, TokenAndIdentity};
use gocore_etcd_tests::{Agent, Cluster, Etcd, Proxy, eventually, needs, not_checked, seed};
use serde_json::json;
use tokio::time::{sleep, timeout};

use crate::fixtures::{agent, agent_programs};

const TTL: Duration = Duration::from_secs(2);
/// How long it may take until a candidate leads. It allows for a TTL, an election among etcd's members, which restarts
/// the TTL of every lease, and a busy machine.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(40);
/// How long an observer may take to catch up after its network works again. The maximum pause between two attempts to
/// reconnect is 2 s, and the rest is for busy machines.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const CANDIDATE_PREFIX: &str = "/go-core/elections/k/";
/// The key to which each leader writes its fencing token, in a transaction guarded by its leadership.
const JOURNAL: &str = "/journal";

/// A fault of a member, of the leading process or of the observer.
#[derive(Clone, Copy, Debug)]
enum Fault {
    FreezeRaftLeader,
    IsolateMember,
    FreezeProcess,
    KillProcess,
    BlackHoleProcess,
    DisconnectObserver,
}

const FAULTS: [Fault; 6] = [
    Fault::FreezeRaftLeader,
    Fault::IsolateMember,
    Fault::FreezeProcess,
    Fault::KillProcess,
    Fault::BlackHoleProcess,
    Fault::DisconnectObserver,
];

/// A process that leads whenever it can, with its own network.
struct Candidate {
    program: &'static Program,
    identity: String,
    /// The process: a test program that takes commands and reports events as JSON.
    agent: Agent,
    proxies: Vec<Proxy>,
}

impl Candidate {
    async fn begin(cluster: &Cluster, program: &'static Program, nth: u32) -> Candidate {
        let proxies: Vec<_> = cluster.addresses().into_iter().map(Proxy::start).collect();
        let endpoints: Vec<_> = proxies.iter().map(Proxy::endpoint).collect();
        let mut agent = agent(program, "/go-core", &endpoints).await;
        let identity = format!("{}-{nth}", program.language.name());
        let ttl_ms = TTL.as_millis() as u64;
        let command =
            json!({"do": "candidacy", "key": "k", "identity": identity, "ttl_ms": ttl_ms, "journal": JOURNAL});
        agent.send(&command).expect("the agent listens");
        Candidate { program, identity, agent, proxies }
    }
}

/// When each leader believed that it led, by fencing token: its identity, the start and the end.
#[derive(Debug, Default)]
struct ClaimedTerms(BTreeMap<i64, (String, u64, u64)>);

impl ClaimedTerms {
    async fn collect_from(&mut self, candidate: &mut Candidate) {
        while let Ok(Some(event)) = timeout(Duration::from_millis(20), candidate.agent.next()).await {
            let number = |field: &str| event.body[field].as_u64().expect("a number");
            match event.name() {
                "believes" => {
                    let belief = (candidate.identity.clone(), number("from_ns"), number("until_ns"));
                    self.0.insert(event.body["token"].as_i64().expect("a token"), belief);
                }
                // An event without a name is a line of the agent's log.
                "leading" | "" => {}
                other => panic!("{}: {other}: {}", candidate.identity, event.body),
            }
        }
    }

    /// The token of the first candidate that believed that it led while an earlier one still did.
    fn first_overlap(&self) -> Option<i64> {
        let mut last_until = 0;
        // Later leaders have higher fencing tokens.
        for (token, (_, from, until)) in &self.0 {
            if *from <= last_until {
                return Some(*token);
            }
            last_until = last_until.max(*until);
        }
        None
    }
}

/// Collects what an observer sees.
fn spawn_observer(client: &Client) -> Arc<Mutex<Vec<TokenAndIdentity>>> {
    let mut observation = client.observe("k").expect("observe");
    let seen = Arc::new(Mutex::new(Vec::new()));
    let all = seen.clone();
    tokio::spawn(async move {
        while let Ok(leader) = observation.next().await {
            all.lock().expect("not poisoned").push(leader.map(|leader| (leader.token, leader.identity)));
        }
    });
    seen
}

/// The candidate that leads, read with a plain client from any member that answers.
async fn current_leader(etcd: &[etcd_client::Client], candidates: &[Candidate]) -> usize {
    let first = || GetOptions::new().with_prefix().with_sort(SortTarget::Create, SortOrder::Ascend).with_limit(1);
    eventually(ELECTION_TIMEOUT, "somebody leads", async || {
        for etcd in etcd {
            let found = timeout(Duration::from_secs(1), etcd.kv_client().get(CANDIDATE_PREFIX, Some(first()))).await;
            let Ok(Ok(found)) = found else { continue };
            let identity = String::from_utf8_lossy(found.kvs().first()?.value()).into_owned();
            // A leader proclaims values of the form `identity#counter`.
            let identity = identity.split('#').next()?;
            return candidates.iter().position(|candidate| candidate.identity == identity);
        }
        None
    })
    .await
}

#[tokio::test]
async fn there_are_never_two_leaders_and_an_observer_sees_each_despite_faults() {
    needs!(Linux);
    let mut rng = seed::rng("leaders");
    let cluster = Cluster::start(3).await;
    let mut etcd = Vec::new();
    for member in 0..3 {
        etcd.push(cluster.client(member).await);
    }
    let network: Vec<_> = cluster.addresses().into_iter().map(Proxy::start).collect();
    let observer = client(network.iter().map(Proxy::endpoint)).await;
    let seen = spawn_observer(&observer);
    let mut candidates = Vec::new();
    for program in agent_programs() {
        candidates.push(Candidate::begin(&cluster, program, 0).await);
    }

    let (mut claimed_terms, mut next_faults) = (ClaimedTerms::default(), Vec::new());
    for round in 0..seed::fault_count(FAULTS.len() as u32) {
        if next_faults.is_empty() {
            next_faults = FAULTS.to_vec();
            rng.shuffle(&mut next_faults);
        }
        let fault = next_faults.pop().expect("a fault");
        let leader = current_leader(&etcd, &candidates).await;
        sleep(TTL.mul_f64(rng.f64() / 2.0)).await;
        let (member, duration) = (rng.usize(..3), TTL.mul_f64(0.3 + 1.3 * rng.f64()));
        println!("round {round}: {fault:?} for {duration:?}; {} leads, member {member}", candidates[leader].identity);
        match fault {
            Fault::FreezeRaftLeader => {
                let member = cluster.leader().await;
                cluster.freeze(member);
                sleep(duration).await;
                cluster.thaw(member);
            }
            Fault::IsolateMember => {
                cluster.isolate(member);
                sleep(duration).await;
                cluster.heal(member);
            }
            Fault::FreezeProcess => {
                candidates[leader].agent.freeze();
                sleep(duration * 2).await;
                candidates[leader].agent.thaw();
            }
            Fault::KillProcess => {
                candidates[leader].agent.kill();
                claimed_terms.collect_from(&mut candidates[leader]).await;
                candidates[leader] = Candidate::begin(&cluster, candidates[leader].program, round + 1).await;
            }
            Fault::BlackHoleProcess => {
                candidates[leader].proxies.iter().for_each(Proxy::black_hole);
                sleep(duration * 2).await;
                candidates[leader].proxies.iter().for_each(Proxy::end_fault);
            }
            Fault::DisconnectObserver => {
                network.iter().for_each(Proxy::reset_and_refuse_connections);
                sleep(duration).await;
                network.iter().for_each(Proxy::end_fault);
            }
        }
        for candidate in &mut candidates {
            claimed_terms.collect_from(candidate).await;
        }
    }

    current_leader(&etcd, &candidates).await;
    for candidate in &mut candidates {
        candidate.agent.kill();
        claimed_terms.collect_from(candidate).await;
    }
    // This leader marks the end of the history. It leads when the leases of the killed processes have expired.
    let marker =
        timeout(ELECTION_TIMEOUT, observer.campaign("k", "marker#1", TTL)).await.expect("soon").expect("campaign");
    let end = [Some((marker.token(), "marker#1".to_owned())), None];
    marker.resign().await.expect("resign");
    let ended = async || seen.lock().expect("not poisoned").ends_with(&end).then_some(());
    eventually(RECONNECT_TIMEOUT, "the observer sees the last leader come and go", ended).await;
    let history = History::replay(&etcd[0], CANDIDATE_PREFIX, JOURNAL).await;
    let missed = history.verify("the observer", &seen.lock().expect("not poisoned"));
    // A watch that resumes on a member that lags behind the previous one starts again with a snapshot.
    assert!(missed <= history.leaders.len() / 4, "the observer has missed {missed}");
    verify(&history, &claimed_terms);
}

fn verify(history: &History, claimed_terms: &ClaimedTerms) {
    assert!(!history.journal.is_empty() && claimed_terms.0.len() > 1);
    for (token, leader) in &history.journal {
        assert_eq!(Some(*token), *leader, "a write of a candidate that did not lead: {:?}", history.journal);
    }
    println!(
        "{} leaderships, {} guarded writes, {} states",
        claimed_terms.0.len(),
        history.journal.len(),
        history.leaders.len()
    );
    let overlap = claimed_terms.first_overlap();
    // Before etcd 3.4.38, 3.5.23 and 3.6.5, bugs in leases can cause two leaders.
    if overlap.is_some() && !Etcd::find().has_lease_fixes() {
        return not_checked("leaders", Etcd::find());
    }
    assert_eq!(overlap, None, "this token led before an earlier leader had ended: {claimed_terms:?}");
}
