//! Programs that lock, campaign, run jobs, register, publish, release and cancel at random, and what must hold for them
//! once they pause. They keep every handle, also of what they have lost or given up.
//!
//! The simulation includes this module too. It needs a runtime with one thread.

mod contender;
mod publisher;

use std::collections::BTreeMap;
use std::time::Duration;

use fastrand::Rng;
use gocore_etcd_core::{Client, KeyValue, Lock, LockOptions, Range};
use tokio::time::{Instant, sleep};

use self::contender::{Call, Contender};
use self::publisher::Publisher;

/// The names, and the calls that contend for each.
const QUEUES: [(&str, &[Call]); 5] = [
    ("mutex", &[Call::Lock, Call::Lock, Call::TryLock]),
    ("table", &[Call::Lock, Call::Read]),
    ("pool", &[Call::Permit]),
    ("chair", &[Call::Campaign, Call::Candidacy]),
    ("job", &[Call::Once]),
];
const PUBLISHERS_PER_CLIENT: usize = 2;
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(crate) struct BusyPrograms {
    clients: Vec<Client>,
    ttl: Duration,
    rng: Rng,
    contenders: Vec<Contender>,
    publishers: Vec<Publisher>,
    /// Calls from now on must get a higher token.
    min_token: i64,
    /// Whether etcd was restored without raising its revision. Old values can stay then.
    has_revision_fallen: bool,
    /// Without these, an idle session would end and take its stranded keys with it.
    _session_keepers: Vec<Lock>,
}

impl BusyPrograms {
    pub(crate) async fn start(clients: Vec<Client>, ttl: Duration, rng: Rng) -> Self {
        let (mut _session_keepers, mut publishers) = (Vec::new(), Vec::new());
        for client in &clients {
            let keeper = client.lock_with("keeper", ttl, LockOptions::new().shared(true));
            _session_keepers.push(keeper.await.expect("etcd is healthy"));
            for _ in 0..PUBLISHERS_PER_CLIENT {
                publishers.push(Publisher::new(client, publishers.len(), ttl));
            }
        }
        let contenders = Vec::new();
        Self { clients, ttl, rng, contenders, publishers, min_token: 0, has_revision_fallen: false, _session_keepers }
    }

    /// Starts calls and releases, without waiting for them.
    pub(crate) async fn act(&mut self, steps: usize) {
        for _ in 0..steps {
            let (who, (name, calls)) = (self.rng.usize(..self.clients.len()), QUEUES[self.rng.usize(..QUEUES.len())]);
            let own = self.contenders.iter_mut().find(|it| (it.who, it.name) == (who, name) && it.is_active());
            if let Some(own) = own.filter(|_| self.rng.f64() < 0.9) {
                own.give_up();
            } else {
                let call = calls[self.rng.usize(..calls.len())];
                let acquiring = call.run(self.clients[who].clone(), name, self.ttl, self.contenders.len());
                let mut contender = Contender::start(who, name, call, self.min_token, acquiring);
                // Only one client is impatient, because a restore may end the session of a cancelled request.
                if who == 0 && self.rng.f64() < 0.2 {
                    sleep(Duration::from_millis(self.rng.u64(0..3))).await;
                    contender.give_up();
                }
                self.contenders.push(contender);
            }
            if self.rng.f64() < 0.3 {
                self.publishers[self.rng.usize(..self.publishers.len())].act(self.rng.fork());
            }
            sleep(Duration::from_millis(10)).await;
        }
    }

    /// Call this once etcd has stopped, with a revision that it had reached.
    pub(crate) fn expect_restore(&mut self, revision: i64, raises_revision: bool) {
        self.has_revision_fallen |= !raises_revision;
        self.min_token = if self.has_revision_fallen { 0 } else { revision };
    }

    /// No lock has more holders than it allows, new owners have new tokens, and no restored key keeps a publisher out.
    pub(crate) fn check_owners(&self) -> Result<(), String> {
        let owners: Vec<_> = self.contenders.iter().filter(|it| it.token().is_some()).collect();
        for owner in &owners {
            let holders: Vec<_> = owners.iter().filter(|other| other.name == owner.name).collect();
            if holders.len() > owner.call.max_holders() {
                return Err(format!("{} has too many holders: {holders:?}", owner.name));
            }
            if owner.token() <= Some(owner.min_token) {
                return Err(format!("{owner:?} has a token from before the restore"));
            }
        }
        match self.publishers.iter().find(|publisher| publisher.is_in_conflict()) {
            Some(publisher) => Err(format!("{} has only one publisher, but that is in conflict", publisher.key)),
            None => Ok(()),
        }
    }

    /// Waits until etcd has what the programs believe, and nothing else. Then lets all owners release, until every
    /// waiter had its turn. `patience` limits each wait, and must cover the TTL for which ended leases return.
    pub(crate) async fn check_and_drain(&mut self, reader: &Client, patience: Duration) -> Result<(), String> {
        loop {
            let deadline = Instant::now() + patience;
            while let Err(problem) = self.compare_with_etcd(reader).await {
                if Instant::now() > deadline {
                    return Err(problem);
                }
                sleep(POLL_INTERVAL).await;
            }
            self.check_owners()?;
            if !self.contenders.iter().any(Contender::is_active) {
                return Ok(());
            }
            self.contenders.iter_mut().filter(|it| it.token().is_some()).for_each(Contender::give_up);
        }
    }

    async fn compare_with_etcd(&self, reader: &Client) -> Result<(), String> {
        let kvs = reader.kv().list(Range::prefix("/")).await.map_err(|error| error.to_string())?.kvs;
        let stored: BTreeMap<_, _> = kvs.iter().map(|kv| (String::from_utf8_lossy(&kv.key), kv)).collect();
        for (name, _) in QUEUES {
            let queue = stored.iter().filter(|(key, _)| key.split('/').nth(3) == Some(name));
            self.check_queue(name, queue.map(|(_, kv)| *kv))?;
        }
        self.publishers.iter().try_for_each(|publisher| {
            publisher.check(stored.get(publisher.key.as_str()).copied(), self.has_revision_fallen)
        })
    }

    fn check_queue<'a>(&self, name: &str, keys: impl Iterator<Item = &'a KeyValue>) -> Result<(), String> {
        let revisions: Vec<_> = keys.map(|kv| kv.create_revision).collect();
        let active: Vec<_> = self.contenders.iter().filter(|it| it.name == name && it.is_active()).collect();
        let tokens: Vec<_> = active.iter().filter_map(|it| it.token()).collect();
        let problem = if revisions.len() > active.len() {
            "a stranded key"
        } else if tokens.iter().any(|token| !revisions.contains(token)) {
            "an owner without a key"
        } else if tokens.is_empty() && !active.is_empty() {
            "waiters, but no owner"
        } else {
            return Ok(());
        };
        Err(format!("{name} has {problem}: keys created at {revisions:?} for {active:?}"))
    }
}
