//! The background task of a publisher. It keeps the newest value in etcd, under a lease that is renewed.

use std::sync::Arc;
use std::time::Duration;

use super::departures::Departures;
use super::ownership::{Basis, Found, Ownership};
use super::status::{LOG, Plan, RegistrationState, Shared, Status, Subject};
use crate::descriptor::Descriptor;
use crate::error::{Error, ErrorKind, Result, printable};
use crate::key_value::KeyValue;
use crate::kv_client::{KvClient, WRITE_TIMEOUT};
use crate::lease::{CLOSED, Lease, Leases, Purpose, Ttl, UNKNOWN};
use crate::monitoring::{Kind, Listed};
use crate::tasks::Tasks;
use crate::time::{Backoff, Deadline};
use crate::transport::CallKind;
use crate::txn::{Cmp, Compare, Op, OpResult, Txn};
use crate::watch::{WATCH_DELAY, Watch, Watches};

/// The pause after etcd has refused a request, for example for lack of permission. Failures are followed by a pause that
/// all requests share, see [`Tasks::limit`].
const MIN_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_secs(5);

pub(super) struct Task {
    leases: Leases,
    watches: Watches,
    tasks: Tasks,
    shared: Arc<Shared>,
    ttl: Ttl,
    exclusive: bool,
    /// Whether the caller still waits to learn from etcd whether the key can be written.
    owes_verdict: bool,
    /// Earlier publishers of this client whose key must be gone before the first write.
    predecessors: Vec<Arc<Shared>>,
    departures: Arc<Departures>,
    ownership: Ownership,
    /// The current lease, and earlier ones that the key may still be under.
    lease: Option<Lease>,
    earlier: Vec<Lease>,
    /// Watches the instance's key, once it was written.
    watch: Option<Watch>,
    _listed: Listed,
}

impl Task {
    pub(super) fn new(
        shared: Arc<Shared>,
        (leases, watches, tasks): (Leases, Watches, Tasks),
        departures: Arc<Departures>,
        plan: &Plan,
    ) -> Self {
        Self {
            leases,
            watches,
            tasks,
            _listed: shared.kv_client.transport().monitor().list(Kind::Instance, shared.clone()),
            shared,
            ttl: plan.ttl,
            exclusive: plan.exclusive,
            owes_verdict: !plan.background,
            predecessors: if plan.exclusive { departures.of(&plan.key) } else { Vec::new() },
            departures,
            ownership: Ownership::new(plan.exclusive),
            lease: None,
            earlier: Vec::new(),
            watch: None,
        }
    }

    /// For a request that may take this long.
    fn kv_client(&self, timeout: Duration) -> KvClient {
        self.shared.kv_client.clone().until(Deadline::after(timeout))
    }

    /// Runs until the registration ends, then removes it from etcd.
    ///
    /// A program may keep many thousand registrations. So the futures that only run for a moment are boxed, and only
    /// what waits between them takes memory all the time.
    pub(super) async fn run(mut self: Box<Self>) {
        let mut found = Found::Outdated;
        let why = loop {
            if let Some(why) = Box::pin(self.settle(found)).await {
                break why;
            }
            found = self.until_changed().await;
        };
        Box::pin(self.remove(why)).await;
    }

    /// Acts on what was found, until the newest value is in etcd. If the registration ends first, returns why.
    async fn settle(&mut self, found: Found) -> Option<&'static str> {
        let (shared, tasks) = (self.shared.clone(), self.tasks.clone());
        tokio::select! {
            biased;
            () = shared.until(|status| status.is_ended.then_some(())) => Some("deregistered"),
            () = tasks.closing() => Some(CLOSED),
            () = self.publish(found) => None,
            never = shared.follow_lease() => match never {},
        }
    }

    /// Publishes the newest value, with pauses after failures. Never returns if another process has the id.
    async fn publish(&mut self, found: Found) {
        if let Found::Taken(other) = found {
            self.give_way(&other).await;
        }
        for predecessor in std::mem::take(&mut self.predecessors) {
            predecessor.until(|status| status.removed).await;
        }
        self.shared.until(|status| (!status.awaits_check()).then_some(())).await;
        let tasks = self.tasks.clone();
        let mut backoff = Backoff::new(MIN_PAUSE, MAX_PAUSE);
        loop {
            let awaited = self.shared.status().take_awaited();
            match tasks.limit(awaited).run(Box::pin(self.attempt())).await {
                Ok(None) => {
                    // The watch on the key starts after this. Until then, only a newer value matters.
                    let outdated = self.shared.until(|status| status.is_outdated().then_some(()));
                    return tokio::time::timeout(WATCH_DELAY, outdated).await.unwrap_or_default();
                }
                Ok(Some(other)) => self.give_way(&other).await,
                Err(error) if error.is_retryable() => {}
                Err(_) => backoff.pause().await,
            }
        }
    }

    /// [`Task::write`], whose failure is published.
    async fn attempt(&mut self) -> Result<Option<Vec<u8>>> {
        let (_, version) = self.shared.status().newest();
        self.write().await.inspect_err(|error| {
            // Perhaps nobody waits for this error, and only a person can correct its cause.
            let is_news = self.shared.status().last_error().is_none_or(|last| last.kind() != error.kind());
            let key = self.shared.printable_key();
            if is_news && !error.is_retryable() {
                let what = self.shared.subject.choose("an instance cannot be registered", "a key cannot be published");
                tracing::warn!(target: LOG, %error, key, "{what}; trying again");
            } else {
                tracing::debug!(target: LOG, %error, key, "registering failed, will be tried again");
            }
            self.shared.change(|status| status.fail(version, error.clone()));
        })
    }

    /// Removes the instance from etcd, also while the client closes.
    async fn remove(&mut self, why: &'static str) {
        self.watch = None;
        self.shared.change(|status| status.set_gone(RegistrationState::Deregistered));
        let leases: Vec<Lease> = self.earlier.drain(..).chain(self.lease.take()).collect();
        let ending = async {
            for lease in &leases {
                self.leases.end(lease, why).await;
            }
        };
        let removed = Box::pin(self.tasks.cleanup(ending)).await.is_some();
        self.shared.change(|status| status.removed = Some(removed));
    }

    /// Deletes the key of a paused registration, and keeps the lease. If an exclusive registration begins paused and
    /// another process has the key, returns its value.
    async fn withdraw(&mut self, version: u64) -> Result<Option<Vec<u8>>> {
        let shared = self.shared.clone();
        let key = &*shared.key;
        // The request also shows whether etcd is available and permits writing the key.
        while self.ownership.may_be_there() || self.owes_verdict {
            let unchanged = match self.ownership.basis() {
                Basis::At(revision) => Compare::mod_revision(key, Cmp::Equal, revision),
                Basis::Absent | Basis::Anything => Compare::absent(key),
            };
            let txn = Txn::new().when(unchanged).then(Op::delete(key)).otherwise(Op::get(key));
            let kv_client = self.kv_client(shared.kv_client.request_timeout());
            // A late copy finds another revision of the key, and changes nothing.
            let result = kv_client.commit(txn, CallKind::Repeatable).await?;
            // If it has succeeded, there is none.
            let found = result.results.into_iter().flat_map(OpResult::into_kvs).next();
            if std::mem::take(&mut self.owes_verdict)
                && let Some(other) = found.as_ref().filter(|found| self.exclusive && !self.ownership.is_ours(found))
            {
                return Ok(Some(other.value.clone()));
            }
            self.ownership.withdrawn(found.as_ref(), result.revision);
            // A write whose answer was lost may still arrive.
            self.watch.get_or_insert_with(|| self.watches.changes_after(key, result.revision));
        }
        self.end_earlier_leases();
        self.shared.change(|status| status.set_withdrawn(version));
        Ok(None)
    }

    /// Writes the newest value under the current lease, or a new one. If another process has registered the id,
    /// returns the value of its instance.
    async fn write(&mut self) -> Result<Option<Vec<u8>>> {
        let mut has_lost_lease = false;
        loop {
            let wanted = self.shared.status().newest();
            if let (None, version) = wanted {
                return self.withdraw(version).await;
            }
            let lease = self.held_lease().await?;
            let (Some(value), version) = self.shared.status().newest() else { continue };
            let timeout = self.shared.kv_client.request_timeout();
            let timeout = if self.ownership.is_uncertain() { timeout } else { timeout.min(WRITE_TIMEOUT) };
            let kv_client = self.kv_client(timeout);
            let txn = self.writing(&value, lease.id());
            let written = kv_client.commit_observed(txn, CallKind::Write, &self.shared.was_sent).await;
            let revision = match written {
                Ok(result) => {
                    let found = result.results.into_iter().flat_map(OpResult::into_kvs).next();
                    if result.succeeded {
                        self.warn_of_replaced(found.as_ref());
                        result.revision
                    } else {
                        match self.ownership.refused(found.clone(), &value, lease.id()) {
                            Found::Ours(revision) => revision,
                            Found::Outdated => {
                                self.warn_of_replaced(found.as_ref());
                                continue;
                            }
                            Found::Taken(other) => return Ok(Some(other)),
                        }
                    }
                }
                // The lease has ended without our knowledge, for example because it was revoked.
                Err(error) if error.kind() == ErrorKind::NotFound => {
                    lease.lose(UNKNOWN);
                    if std::mem::replace(&mut has_lost_lease, true) {
                        // etcd is so slow that new leases expire.
                        return Err(error.with_retryable(true));
                    }
                    continue;
                }
                Err(error) => {
                    if error.maybe_applied() {
                        self.ownership.lost_answer();
                    }
                    return Err(error);
                }
            };
            self.stored(revision, value, version);
            return Ok(None);
        }
    }

    /// The transaction that writes the value, unless somebody else has written the key since it was last seen.
    fn writing(&self, value: &[u8], lease: i64) -> Txn {
        let key = &*self.shared.key;
        let put = Txn::new().then(Op::put_under(key, value, lease));
        match self.ownership.basis() {
            Basis::Anything => Txn::new().then(Op::get(key)).then(Op::put_under(key, value, lease)),
            Basis::Absent => put.when(Compare::absent(key)).otherwise(Op::get(key)),
            Basis::At(revision) => put.when(Compare::mod_revision(key, Cmp::Equal, revision)).otherwise(Op::get(key)),
        }
    }

    fn stored(&mut self, revision: i64, value: Arc<[u8]>, version: u64) {
        self.ownership.stored(revision, value);
        self.owes_verdict = false;
        // After an outage, the watch would begin with a snapshot, which may be older than this write.
        if self.watch.as_ref().is_none_or(Watch::needs_snapshot) {
            self.watch = Some(self.watches.changes_after(&self.shared.key, revision));
        }
        self.end_earlier_leases();
        if self.shared.change(|status| status.set_stored(version)) {
            self.shared.log_return();
        }
    }

    fn end_earlier_leases(&mut self) {
        for lease in self.earlier.drain(..) {
            self.leases.end_in_background(lease, "the instance has another lease");
        }
    }

    /// Logs whose instance the first write of a registration replaces.
    fn warn_of_replaced(&self, found: Option<&KeyValue>) {
        if let Some(found) = found.filter(|found| !self.ownership.was_stored() && !self.ownership.is_ours(found)) {
            let subject = self.shared.subject;
            let (key, address) = (self.shared.printable_key(), address_in(subject, &found.value));
            let what = subject.choose(
                "this registration replaces an instance that had the same id",
                "a published key replaces one that existed",
            );
            tracing::warn!(target: LOG, key, address, "{what}");
        }
    }

    /// The current lease, or a new one if it was lost.
    async fn held_lease(&mut self) -> Result<Lease> {
        if let Some(lease) = self.lease.take_if(|lease| lease.why_lost().is_some()) {
            if lease.why_lost() == Some(UNKNOWN) {
                self.ownership.lease_is_gone();
            }
            self.earlier.push(lease);
            self.shared.change(|status| status.set_gone(RegistrationState::Recovering));
        }
        if let Some(lease) = &self.lease {
            return Ok(lease.clone());
        }
        let kv_client = self.kv_client(self.shared.kv_client.request_timeout());
        let lease = self.leases.grant(&kv_client, self.ttl, Purpose::Registration).await?;
        self.ownership.granted(lease.id());
        self.shared.status().lease = Some(lease.clone());
        self.lease = Some(lease.clone());
        Ok(lease)
    }

    /// Waits until the key must be written again (for a newer value, a lost lease, or a change of the key by
    /// somebody else), another process has taken the id, or the registration ends.
    async fn until_changed(&mut self) -> Found {
        if self.shared.status().state() == RegistrationState::Paused {
            return Box::pin(self.until_resumed()).await;
        }
        let Self { shared, lease, watch, ownership, tasks, .. } = self;
        let (Some(lease), Some(watch)) = (lease.as_ref(), watch.as_mut()) else { return Found::Outdated };
        let asked = |status: &Status| (status.is_ended || status.is_outdated()).then_some(());
        loop {
            // From here on, no change of the lease is missed.
            let lease_changed = lease.changed();
            match lease.why_lost() {
                Some(CLOSED) => return Found::Outdated,
                Some(why) => {
                    let what = shared.subject.choose("a registration", "a published key");
                    tracing::warn!(target: LOG, key = shared.printable_key(), why, "the lease of {what} is over");
                    break;
                }
                None => {}
            }
            shared.refresh();
            let found = tokio::select! {
                biased;
                () = tasks.closing() => return Found::Outdated,
                () = lease_changed => continue,
                update = watch.next() => ownership.saw(update),
                () = shared.until(asked) => return Found::Outdated,
            };
            match found {
                Found::Ours(_) => {}
                Found::Outdated => break,
                taken => return taken,
            }
        }
        shared.change(|status| status.set_gone(RegistrationState::Recovering));
        if ownership.is_gone() {
            // Its lease may be about to end too: when a lease is revoked, the watch reports the deleted key first.
            self.earlier.extend(self.lease.take());
        }
        Found::Outdated
    }

    /// Waits until a paused registration is resumed or ends, or the key must be deleted again. If the lease ends
    /// meanwhile, the next write takes a new one.
    async fn until_resumed(&mut self) -> Found {
        let Self { shared, watch, ownership, tasks, .. } = self;
        let asked = |status: &Status| (status.is_ended || status.is_outdated()).then_some(());
        while !ownership.may_be_there() {
            let update = async {
                match watch {
                    Some(watch) => watch.next().await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                () = tasks.closing() => break,
                () = shared.until(asked) => break,
                // Whoever has registered the id meanwhile keeps it. `write` finds out.
                update = update => drop(ownership.saw(update)),
            }
        }
        Found::Outdated
    }

    /// Another process has the id, with the value `other`: removes whatever we still have in etcd, reports the conflict
    /// and waits for the end.
    async fn give_way(&mut self, other: &[u8]) {
        let is_refused = self.exclusive && !self.ownership.was_stored();
        let kind = if is_refused { ErrorKind::AlreadyExists } else { ErrorKind::Conflict };
        let subject = self.shared.subject;
        let what = subject.choose("another process has registered the same id", "another process has written the key");
        let address = address_in(subject, other);
        let why = address.as_ref().map_or(what.to_owned(), |address| format!("{what}, with the address {address}"));
        let error = Error::new(kind, subject.op()).with_key(&self.shared.key).with_detail(why);
        tracing::warn!(target: LOG, key = self.shared.printable_key(), address, "{what}; this one stops");
        self.watch = None;
        for lease in self.earlier.drain(..).chain(self.lease.take()) {
            self.leases.end_in_background(lease, what);
        }
        self.shared.change(|status| {
            status.fail(u64::MAX, error);
            status.set_gone(RegistrationState::Conflict);
        });
        std::future::pending().await
    }
}

/// The address of an instance that another program has written, for people. The values of other keys may be secret.
fn address_in(subject: Subject, value: &[u8]) -> Option<String> {
    let address = |other: Descriptor| printable(other.address.as_bytes());
    (subject == Subject::Instance)
        .then(|| Descriptor::from_value(value).map_or_else(|_| "(unreadable)".to_owned(), address))
}

impl Drop for Task {
    /// Publishes the end if `run` could not, because the client ran out of time or the runtime has ended. Otherwise
    /// callers would wait forever.
    fn drop(&mut self) {
        if self.shared.status().removed.is_none() {
            self.shared.change(|status| {
                status.set_gone(RegistrationState::Deregistered);
                status.removed = Some(false);
            });
        }
        self.departures.remove(&self.shared);
    }
}
