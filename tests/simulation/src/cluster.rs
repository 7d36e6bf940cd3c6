//! A cluster of etcd: members that share one store, elect a leader, and fail as the schedule of faults says.
//!
//! The consensus itself is not simulated. A write takes time, needs a leader and a member that reaches it, and may or
//! may not be applied if the leader changes meanwhile. Members apply what was committed with a delay of their own.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use etcd_client::proto::{PbEvent, PbResponseHeader, PbTxnRequest, PbTxnResponse};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use crate::network::{ConnectionEnd, Direction, Paths, locked};
use crate::random;
use crate::rpc_error::{self, RpcError};
use crate::store::{LeaseClock, Store};
use crate::trace;
use crate::users::{FIRST_INDEX, Tokens, Users};

mod backup;
mod direct_access;
mod faults;
mod users;

/// How long etcd tries to apply a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(7);
/// How long a member without a leader keeps open the streams that require a leader.
const STREAM_TIMEOUT: Duration = Duration::from_secs(3);
/// After so long, a member that is cut off knows that it has no leader.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(2);

/// Sees each change as soon as it is committed.
pub(crate) type Observer = Box<dyn Fn(&PbEvent) + Send>;

/// How the cluster behaves without faults.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The cluster id.
    pub id: u64,
    /// Whether the members answer as learners do: they refuse all but status requests and serializable reads.
    pub is_learner: bool,
    /// The number of members.
    pub members: usize,
    /// How long one second on the servers' clock takes in simulated time. If it is shorter, leases expire early.
    pub server_second: Duration,
    /// How long the cluster is busy with each write.
    pub write_duration: Duration,
    /// How often a quiet watch sends a progress notification.
    pub progress_interval: Duration,
    /// The TTL of an unused auth token. None: clients need no user.
    pub auth_token_ttl: Option<Duration>,
    /// The user has all permissions below this prefix.
    pub permitted_prefix: &'static str,
    /// Whether the renewal of a lease needs a valid token, as since etcd 3.4.42, 3.5.28 and 3.6.9.
    pub renewals_need_token: bool,
    /// The version that the members name. It decides only what clients rely on.
    pub version: &'static str,
    /// Whether renewals and the list of members are answered as by etcd's gRPC proxy.
    pub is_behind_grpc_proxy: bool,
}

impl Default for Settings {
    fn default() -> Self {
        let (second, progress_interval) = (Duration::from_secs(1), Duration::from_secs(600));
        Self {
            id: 1,
            is_learner: false,
            members: 3,
            server_second: second,
            write_duration: Duration::from_micros(300),
            progress_interval,
            auth_token_ttl: None,
            permitted_prefix: "",
            renewals_need_token: true,
            version: "3.7.3",
            is_behind_grpc_proxy: false,
        }
    }
}

/// The cluster. Clones share it.
#[derive(Clone)]
pub(crate) struct Cluster(Arc<Inner>);

struct Inner {
    settings: Settings,
    store: Mutex<Store>,
    store_replaced: watch::Sender<()>,
    members: Vec<Member>,
    term: watch::Sender<Term>,
    committed: watch::Sender<i64>,
    leases_changed: watch::Sender<()>,
    /// Until when the writes that have arrived keep the cluster busy.
    busy_until: Mutex<Option<Instant>>,
    write_duration: Mutex<Duration>,
    /// Whether the store has reached its space quota.
    is_full: Mutex<bool>,
    users: Mutex<Users>,
    observers: Mutex<Vec<Observer>>,
}

#[derive(Clone, Copy, Debug)]
struct Term {
    number: u64,
    leader: Option<usize>,
    /// Whether the leader has frozen, and the followers still pass their requests to it.
    is_stalled: bool,
}

#[derive(Debug)]
struct Member {
    /// The network paths from the clients to this member.
    paths: Paths,
    /// The revision that this member has applied.
    applied: watch::Sender<i64>,
    /// The raft index of the newest auth token that this member knows.
    token_index: watch::Sender<u64>,
    state: Mutex<MemberState>,
}

#[derive(Debug, Default)]
struct MemberState {
    /// Until when it neither sends nor receives.
    frozen_until: Option<Instant>,
    /// Until when it refuses connections.
    down_until: Option<Instant>,
    /// Until when the other members cannot reach it.
    isolated_until: Option<Instant>,
    /// When it was last cut off from them.
    isolated_since: Option<Instant>,
    /// How long it takes to apply what was committed.
    lag: Duration,
    /// Until when it confirms no new watch, as if the confirmation waited behind the events of others.
    creations_late_until: Option<Instant>,
    /// Whether it answers writes with "too many requests".
    refuses_writes: bool,
    tokens: Tokens,
}

impl Cluster {
    /// Starts the cluster. Its tasks run until the runtime ends.
    pub(crate) fn start(settings: Settings) -> Self {
        let members = (0..settings.members).map(|_| Member {
            paths: Paths::default(),
            applied: watch::Sender::new(1),
            token_index: watch::Sender::new(FIRST_INDEX),
            state: Mutex::default(),
        });
        let cluster = Self(Arc::new(Inner {
            store: Mutex::new(Store::new()),
            store_replaced: watch::Sender::new(()),
            members: members.collect(),
            term: watch::Sender::new(Term { number: 2, leader: Some(0), is_stalled: false }),
            committed: watch::Sender::new(1),
            leases_changed: watch::Sender::new(()),
            busy_until: Mutex::default(),
            write_duration: Mutex::new(settings.write_duration),
            is_full: Mutex::default(),
            users: Mutex::new(Users::new(settings.auth_token_ttl, settings.permitted_prefix)),
            observers: Mutex::default(),
            settings,
        }));
        for member in 0..cluster.0.members.len() {
            tokio::spawn(cluster.clone().apply(member));
        }
        tokio::spawn(cluster.clone().expire_leases());
        cluster
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.0.settings
    }

    /// The name of a member in the log. A stray member belongs to another cluster than the one that clients should use.
    pub(crate) fn describe(&self, member: usize) -> String {
        match self.settings() {
            Settings { is_learner: true, .. } => "the learner".to_owned(),
            Settings { id: 1, .. } => format!("member {member}"),
            Settings { .. } => "the stray member".to_owned(),
        }
    }

    pub(crate) fn member_count(&self) -> usize {
        self.0.members.len()
    }

    pub(crate) fn progress_interval(&self) -> Duration {
        self.0.settings.progress_interval
    }

    pub(crate) fn observe(&self, observer: Observer) {
        locked(&self.0.observers).push(observer);
    }

    pub(crate) fn clock(&self) -> LeaseClock {
        LeaseClock { now: Instant::now(), second: self.0.settings.server_second }
    }

    /// Reads the store.
    pub(crate) fn read_store<T>(&self, read: impl FnOnce(&Store) -> T) -> T {
        read(&locked(&self.0.store))
    }

    pub(crate) fn header(&self, member: usize, revision: i64) -> PbResponseHeader {
        let raft_term = self.0.term.borrow().number;
        PbResponseHeader { cluster_id: self.0.settings.id, member_id: member as u64 + 1, revision, raft_term }
    }

    /// Subscribes to the revision that a member has applied.
    pub(crate) fn subscribe_applied_revision(&self, member: usize) -> watch::Receiver<i64> {
        self.0.members[member].applied.subscribe()
    }

    /// Changes the store through `member`. Returns the revision with the result.
    pub(crate) async fn propose<T>(
        &self,
        member: usize,
        change: impl FnOnce(&mut Store, LeaseClock) -> T,
    ) -> Result<(i64, T), RpcError> {
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        let term = self.leader_for(member, deadline).await?;
        self.pass_to_leader().await?;
        let commit_at = {
            let mut busy_until = locked(&self.0.busy_until);
            let commit_at =
                busy_until.unwrap_or_else(Instant::now).max(Instant::now()) + *locked(&self.0.write_duration);
            *busy_until = Some(commit_at);
            commit_at
        };
        sleep_until(commit_at).await;
        if self.0.term.borrow().number != term {
            if random::happens(0.5) {
                self.commit(change);
            }
            sleep_until(deadline).await;
            return Err(rpc_error::TIMED_OUT_LEADER);
        }
        let (revision, result) = self.commit(change);
        // The member answers when it has applied the write itself.
        let mut applied = self.subscribe_applied_revision(member);
        match timeout_at(deadline, applied.wait_for(|applied| *applied >= revision)).await {
            Ok(_) => Ok((revision, result)),
            Err(_) => Err(rpc_error::TIMED_OUT),
        }
    }

    /// Waits until `member` has all that was committed, as a linearizable read does. Returns the revision.
    pub(crate) async fn catch_up(&self, member: usize) -> Result<i64, RpcError> {
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        let term = self.leader_for(member, deadline).await?;
        if self.0.term.borrow().is_stalled {
            // Never fails: `self` owns the sender.
            let _ = self.0.term.subscribe().wait_for(|next| next.number > term && next.leader.is_some()).await;
        }
        let (committed, issued) = (*self.0.committed.borrow(), locked(&self.0.users).index);
        let mut applied = self.subscribe_applied_revision(member);
        let mut newest_token = self.0.members[member].token_index.subscribe();
        if timeout_at(deadline, newest_token.wait_for(|number| *number >= issued)).await.is_err() {
            return Err(rpc_error::TIMED_OUT);
        }
        let revision = timeout_at(deadline, applied.wait_for(|applied| *applied >= committed)).await;
        let revision =
            revision.map_or(Err(rpc_error::TIMED_OUT), |revision| revision.map_or(Ok(committed), |at| Ok(*at)));
        if self.0.term.borrow().number != term { Err(rpc_error::LEADER_CHANGED) } else { revision }
    }

    /// Runs a transaction that only reads.
    pub(crate) fn read_txn(&self, request: &PbTxnRequest, revision: i64) -> Result<PbTxnResponse, RpcError> {
        locked(&self.0.store).txn(request, revision)
    }

    /// Renews a lease through `member`. Returns the member's revision and the TTL, which is 0 if the lease does not
    /// exist.
    pub(crate) async fn renew(&self, member: usize, lease: i64) -> Result<(i64, i64), RpcError> {
        self.leader_for(member, Instant::now() + REQUEST_TIMEOUT).await?;
        self.pass_to_leader().await?;
        let ttl = locked(&self.0.store).renew(lease, self.clock());
        self.0.leases_changed.send_replace(());
        Ok((*self.subscribe_applied_revision(member).borrow(), ttl))
    }

    /// Fails after etcd's timeout if the leader is frozen, although another is elected meanwhile.
    pub(crate) async fn pass_to_leader(&self) -> Result<(), RpcError> {
        if self.0.term.borrow().is_stalled {
            sleep(REQUEST_TIMEOUT).await;
            return Err(rpc_error::TIMED_OUT_LEADER);
        }
        Ok(())
    }

    fn commit<T>(&self, change: impl FnOnce(&mut Store, LeaseClock) -> T) -> (i64, T) {
        let (before, after, result, events) = {
            let mut store = locked(&self.0.store);
            let before = store.revision();
            let result = change(&mut store, self.clock());
            let after = store.revision();
            (before, after, result, store.changes(before, after).cloned().collect::<Vec<_>>())
        };
        for event in &events {
            locked(&self.0.observers).iter().for_each(|observer| observer(event));
        }
        if after > before {
            self.0.committed.send_replace(after);
        }
        self.0.leases_changed.send_replace(());
        (after, result)
    }

    /// Waits until `member` can reach a leader, and returns the raft term. Fails at `deadline`.
    async fn leader_for(&self, member: usize, deadline: Instant) -> Result<u64, RpcError> {
        let mut term = self.0.term.subscribe();
        loop {
            let Term { number, leader, .. } = *term.borrow_and_update();
            match (leader, self.isolated_until(member)) {
                (Some(_), None) => return Ok(number),
                (None, _) => match timeout_at(deadline, term.changed()).await {
                    Ok(_) => {}
                    Err(_) => return Err(rpc_error::TIMED_OUT),
                },
                (_, Some(end)) if end > deadline => {
                    sleep_until(deadline).await;
                    return Err(rpc_error::TIMED_OUT);
                }
                (_, Some(end)) => sleep_until(end).await,
            }
        }
    }

    /// Returns when `member` has had no leader for so long that it ends the streams that require a leader.
    pub(crate) async fn wait_until_leaderless_timeout(&self, member: usize) {
        let mut term = self.0.term.subscribe();
        loop {
            if self.is_without_leader(member) {
                sleep(STREAM_TIMEOUT).await;
                if self.is_without_leader(member) {
                    return;
                }
            }
            tokio::select! {
                biased;
                _ = term.changed() => {}
                () = sleep(STREAM_TIMEOUT) => {}
            }
        }
    }

    /// Whether `member` knows that it has no leader. It then refuses new streams that require a leader.
    pub(crate) fn has_lost_leader(&self, member: usize) -> bool {
        let since = locked(&self.0.members[member].state).isolated_since;
        self.0.term.borrow().leader.is_none()
            || self.isolated_until(member).is_some() && since.is_some_and(|since| since.elapsed() >= ELECTION_TIMEOUT)
    }

    fn is_without_leader(&self, member: usize) -> bool {
        self.0.term.borrow().leader.is_none() || self.isolated_until(member).is_some()
    }

    fn isolated_until(&self, member: usize) -> Option<Instant> {
        locked(&self.0.members[member].state).isolated_until.filter(|end| *end > Instant::now())
    }

    /// Lets one member apply what was committed.
    async fn apply(self, member: usize) {
        let mut committed = self.0.committed.subscribe();
        while committed.changed().await.is_ok() {
            let lag = locked(&self.0.members[member].state).lag;
            if !lag.is_zero() {
                sleep(lag).await;
            }
            while let Some(end) = self.isolated_until(member) {
                sleep_until(end).await;
            }
            let revision = *committed.borrow_and_update();
            self.0.members[member].applied.send_replace(revision);
        }
    }

    /// Revokes leases that have expired, as long as there is a leader.
    async fn expire_leases(self) {
        let (mut changed, mut term) = (self.0.leases_changed.subscribe(), self.0.term.subscribe());
        loop {
            changed.borrow_and_update();
            let has_leader = term.borrow_and_update().leader.is_some();
            let next = self.read_store(Store::next_expiry).filter(|_| has_leader);
            let expired = async {
                match next {
                    Some((at, _)) => sleep_until(at).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                _ = term.changed() => continue,
                _ = changed.changed() => continue,
                () = expired => {}
            }
            if let Some((_, id)) = next {
                trace!("etcd: the lease {id:x} has expired");
                // The revocation cannot fail, because no lease has changed since this one was selected.
                let _ = self.commit(|store, _| store.revoke(id)).1;
            }
        }
    }

    /// How many connections of a client are open, and how many it has ever opened.
    pub(crate) fn connections(&self, client: &str) -> (usize, usize) {
        let of_members = self.0.members.iter().map(|member| member.paths.for_client(client).connections());
        of_members.fold((0, 0), |sum, (open, opened)| (sum.0 + open, sum.1 + opened))
    }

    /// The members to which a client has an open connection.
    pub(crate) fn connected_members(&self, client: &str) -> Vec<usize> {
        let is_connected = |member: &usize| self.0.members[*member].paths.for_client(client).connections().0 > 0;
        (0..self.member_count()).filter(is_connected).collect()
    }

    /// Connects `client` to `member`. Returns the client's end and the member's end of the connection.
    pub(crate) async fn connect(&self, client: &str, member: usize) -> io::Result<(ConnectionEnd, ConnectionEnd)> {
        let path = self.0.members.get(member).ok_or(io::ErrorKind::AddrNotAvailable)?.paths.for_client(client);
        if let Some(end) = locked(&self.0.members[member].state).frozen_until {
            path.silence(Direction::ToMember, end);
        }
        let is_down = || locked(&self.0.members[member].state).down_until.is_some_and(|end| end > Instant::now());
        if is_down() {
            sleep(Duration::from_millis(1)).await;
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        let ends = path.connect().await?;
        if is_down() { Err(io::ErrorKind::ConnectionRefused.into()) } else { Ok(ends) }
    }
}
