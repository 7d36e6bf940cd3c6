//! The faults that can be injected into a cluster and its network. A path is the network link between one client and
//! one member.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::{Cluster, Term};
use crate::network::{Direction, NewConnections, OpenConnections, locked};
use crate::random;
use crate::trace;

impl Cluster {
    /// Stops a member without closing its connections. Afterwards, it executes what it had received.
    pub(crate) fn freeze(&self, member: usize, duration: Duration) {
        trace!("member {member} freezes for {duration:.1?}");
        let end = Instant::now() + duration;
        locked(&self.0.members[member].state).frozen_until = Some(end);
        for path in self.0.members[member].paths.all() {
            path.silence(Direction::ToMember, end);
            path.silence(Direction::ToClient, end);
        }
        self.isolate_until(member, end);
    }

    /// Freezes the leader. Until the followers notice that, what they pass to it is lost.
    pub(crate) fn freeze_leader(&self, duration: Duration) {
        let leader = self.0.term.borrow().leader.expect("there is a leader");
        self.0.term.send_modify(|term| term.is_stalled = true);
        self.freeze(leader, duration);
    }

    /// Freezes a member, which also refuses new connections, as if its port had been closed.
    pub(crate) fn freeze_and_refuse(&self, member: usize, duration: Duration) {
        trace!("member {member} refuses new connections");
        locked(&self.0.members[member].state).down_until = Some(Instant::now() + duration);
        self.freeze(member, duration);
    }

    /// Kills a member, which restarts later.
    pub(crate) fn kill(&self, member: usize, duration: Duration) {
        trace!("member {member} is killed, and starts again after {duration:.1?}");
        let end = Instant::now() + duration;
        let mut state = locked(&self.0.members[member].state);
        state.down_until = Some(end);
        state.tokens.forget();
        drop(state);
        self.0.members[member].paths.processor().kill();
        self.0.members[member].paths.all().iter().for_each(|path| path.reset());
        self.isolate_until(member, end);
    }

    /// Kills the leader, and returns it. Until the followers notice that, what they pass to it is lost.
    pub(crate) fn kill_leader(&self, duration: Duration) -> usize {
        let leader = self.0.term.borrow().leader.expect("there is a leader");
        self.0.term.send_modify(|term| term.is_stalled = true);
        self.kill(leader, duration);
        leader
    }

    /// Cuts a member off from the others. Clients still reach it.
    pub(crate) fn isolate(&self, member: usize, duration: Duration) {
        trace!("member {member} is cut off from the others for {duration:.1?}");
        self.isolate_until(member, Instant::now() + duration);
    }

    fn isolate_until(&self, member: usize, end: Instant) {
        if self.isolated_until(member).is_none() {
            locked(&self.0.members[member].state).isolated_since = Some(Instant::now());
        }
        let until = &mut locked(&self.0.members[member].state).isolated_until;
        *until = (*until).max(Some(end));
        tokio::spawn(self.clone().elect_if_needed());
    }

    /// Makes a member apply changes later.
    pub(crate) fn lag(&self, member: usize, lag: Duration) {
        trace!("member {member} applies changes after {lag:.1?}");
        locked(&self.0.members[member].state).lag = lag;
    }

    /// Makes a member refuse writes from now on, as one does that has 5,000 entries to apply.
    pub(crate) fn refuse_writes(&self, member: usize) {
        trace!("member {member} refuses writes");
        locked(&self.0.members[member].state).refuses_writes = true;
    }

    pub(crate) fn refuses_writes(&self, member: usize) -> bool {
        locked(&self.0.members[member].state).refuses_writes
    }

    /// Makes a member confirm no new watch for a while.
    pub(crate) fn delay_watch_creations(&self, member: usize, duration: Duration) {
        trace!("member {member} confirms no watch for {duration:.1?}");
        locked(&self.0.members[member].state).creations_late_until = Some(Instant::now() + duration);
    }

    /// The earliest time at which a member confirms a new watch.
    pub(crate) fn next_watch_creation(&self, member: usize) -> Instant {
        locked(&self.0.members[member].state)
            .creations_late_until
            .map_or_else(Instant::now, |at| at.max(Instant::now()))
    }

    /// Makes each write take longer, for a while.
    pub(crate) fn slow_writes(&self, write: Duration, duration: Duration) {
        trace!("each write takes {write:.1?} for {duration:.1?}");
        *locked(&self.0.write_duration) = write;
        let cluster = self.clone();
        tokio::spawn(async move {
            sleep(duration).await;
            *locked(&cluster.0.write_duration) = cluster.0.settings.write_duration;
            trace!("writes are fast again");
        });
    }

    /// Refuses writes for a while, because the store is full.
    pub(crate) fn fill_store(&self, duration: Duration) {
        trace!("the store is full for {duration:.1?}");
        *locked(&self.0.is_full) = true;
        let cluster = self.clone();
        tokio::spawn(async move {
            sleep(duration).await;
            *locked(&cluster.0.is_full) = false;
            trace!("the store has space again");
        });
    }

    pub(crate) fn is_full(&self) -> bool {
        *locked(&self.0.is_full)
    }

    /// Breaks the connections between a client and a member. Requests and responses in transit are lost.
    pub(crate) fn reset_connections(&self, client: &str, member: usize) {
        trace!("the connections of {client} to member {member} are reset");
        self.0.members[member].paths.for_client(client).reset();
    }

    /// Holds back all traffic in one direction for `duration`, and then delivers it. With `breaks`, the connections are
    /// reset at the end instead, and the traffic is lost.
    pub(crate) fn silence(&self, client: &str, member: usize, direction: Direction, duration: Duration, breaks: bool) {
        let receiver = if direction == Direction::ToMember { "the member" } else { "the client" };
        let end = if breaks { "; then the connections break" } else { "" };
        trace!("between {client} and member {member}, nothing arrives at {receiver} for {duration:.1?}{end}");
        let path = self.0.members[member].paths.for_client(client);
        path.silence(direction, Instant::now() + duration);
        if breaks {
            tokio::spawn(async move {
                sleep(duration.saturating_sub(Duration::from_millis(1))).await;
                path.reset();
            });
        }
    }

    /// Cuts a client off from every member.
    pub(crate) fn cut_off(&self, client: &str, duration: Duration) {
        trace!("{client} reaches no member for {duration:.1?}");
        for member in &self.0.members {
            let (path, end) = (member.paths.for_client(client), Instant::now() + duration);
            path.silence(Direction::ToMember, end);
            path.silence(Direction::ToClient, end);
        }
    }

    /// Begins an outage between a client and a member, with different fates for open and for new connections.
    pub(crate) fn begin_outage(
        &self,
        client: &str,
        member: usize,
        (open, new): (OpenConnections, NewConnections),
        duration: Duration,
    ) {
        trace!("between {client} and member {member} for {duration:.1?}: open connections {open:?}, new ones {new:?}");
        self.0.members[member].paths.for_client(client).begin_outage(open, new, Instant::now() + duration);
    }

    /// Lets no large packet of any member reach a client, for a while. New connections work until their first one.
    pub(crate) fn lose_large_packets(&self, client: &str, duration: Duration) {
        trace!("no large packet arrives at {client} for {duration:.1?}");
        let end = Instant::now() + duration;
        self.0.members.iter().for_each(|member| member.paths.for_client(client).lose_large_packets(end));
    }

    /// Makes all messages between a client and a member take longer, for a while.
    pub(crate) fn delay(&self, client: &str, member: usize, delay: Duration, duration: Duration) {
        trace!("messages between {client} and member {member} take {delay:.1?} for {duration:.1?}");
        let path = self.0.members[member].paths.for_client(client);
        path.set_delay(delay);
        tokio::spawn(async move {
            sleep(duration).await;
            path.set_delay(Duration::ZERO);
        });
    }

    /// Limits the bandwidth of each connection of a client from now on.
    pub(crate) fn throttle(&self, client: &str, byte_time: Duration) {
        trace!("each byte from or to {client} takes {byte_time:.1?}");
        self.0.members.iter().for_each(|member| member.paths.for_client(client).set_byte_time(byte_time));
    }

    /// Forgets the history up to what every member has applied.
    pub(crate) async fn compact(&self) {
        let applied = (0..self.member_count()).map(|member| *self.subscribe_applied_revision(member).borrow());
        let revision = applied.min().unwrap_or(0);
        // Gives watches time to receive the changes up to this revision.
        sleep(Duration::from_millis(2)).await;
        self.compact_at(revision);
    }

    /// Forgets the history before `revision`.
    pub(crate) fn compact_at(&self, revision: i64) {
        // The compaction is refused if nothing has changed since the last one.
        if self.commit(|store, _| store.compact(revision)).1.is_ok() {
            trace!("etcd is compacted at revision {revision}");
        }
    }

    /// Moves the leadership to another member, as an operator does.
    pub(crate) fn move_leader(&self) {
        let reachable = self.reachable();
        if 2 * reachable.len() > self.member_count() {
            self.start_term(Some(reachable[random::number(0..reachable.len())]));
        }
    }

    fn reachable(&self) -> Vec<usize> {
        (0..self.member_count()).filter(|member| self.isolated_until(*member).is_none()).collect()
    }

    /// Elects another leader if the current one cannot reach the others.
    async fn elect_if_needed(self) {
        let Term { number, leader, .. } = *self.0.term.borrow();
        let reachable = self.reachable();
        if leader.is_none_or(|leader| reachable.contains(&leader) && 2 * reachable.len() > self.member_count()) {
            return;
        }
        sleep(random::millis(1000..2000)).await;
        if self.0.term.borrow().number != number {
            return;
        }
        self.start_term(None);
        loop {
            sleep(random::millis(20..1000)).await;
            let reachable = self.reachable();
            if 2 * reachable.len() > self.member_count() {
                return self.start_term(Some(reachable[random::number(0..reachable.len())]));
            }
        }
    }

    /// Starts a new raft term with this leader, or without one.
    pub(super) fn start_term(&self, leader: Option<usize>) {
        match leader {
            Some(member) => trace!("member {member} is the leader"),
            None => trace!("etcd has no leader"),
        }
        if leader.is_some() {
            self.commit(|store, clock| store.extend_leases(clock));
        }
        self.0.term.send_modify(|term| *term = Term { number: term.number + 1, leader, is_stalled: false });
    }
}
