//! The desired and the actual state of a published key. No I/O.

use std::convert::Infallible;
use std::fmt;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard};

use tokio::sync::Notify;

use crate::error::{Error, ErrorKind, Result, printable};
use crate::event_stream::EventStream;
use crate::kv_client::KvClient;
use crate::lease_client::{Lease, Ttl};
use crate::monitoring::{Missing, StatusSource};
use crate::sync::locked;

/// The `tracing` target. Users configure their logs by this name.
pub(super) const LOG: &str = "gocore_etcd_core::registry";

/// What to publish, and how.
pub(crate) struct PublishSpec {
    pub(crate) key_kind: KeyKind,
    pub(crate) key: Vec<u8>,
    pub(crate) value: Vec<u8>,
    pub(crate) ttl: Ttl,
    /// Whether to fail instead of replacing an existing key.
    pub(crate) exclusive: bool,
    /// Whether the caller does not wait until the key is written.
    pub(crate) background: bool,
    /// Whether the key is only written after its health check has passed.
    pub(crate) has_health_check: bool,
}

/// Makes the last value of a key from its newest one.
pub(crate) type LastValue = fn(&[u8]) -> Vec<u8>;

/// The kind of a published key. Only errors, the log and the pauses after a denial differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyKind {
    /// An instance of a service.
    Instance,
    /// A key in a user-defined layout.
    Key,
    /// The report of a configuration manager.
    Report,
}

impl KeyKind {
    pub(crate) const fn op(self) -> &'static str {
        match self {
            Self::Instance => "registry.register",
            Self::Key => "kv.publish",
            Self::Report => "config.report",
        }
    }

    pub(super) fn instance_or_key<T>(self, instance: T, key: T) -> T {
        if self == Self::Instance { instance } else { key }
    }
}

/// The state of a registration, or of a [published key](crate::Kv::publish).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i32)]
#[non_exhaustive]
pub enum RegistrationState {
    /// The instance is in etcd, and its lease is renewed.
    Registered = 1,
    /// A renewal is overdue, so etcd may be unavailable. Other clients still see the instance.
    Suspect = 2,
    /// The instance is not in etcd, or may not be. It is registered again as soon as etcd answers.
    Recovering = 3,
    /// Another process has registered the same id later. It owns the id now, and this registration stops trying.
    Conflict = 4,
    /// The instance was deregistered, or its client was closed. No other state follows.
    Deregistered = 5,
    /// The owner has paused the registration, or its health check fails: the instance is not in etcd until that ends.
    Paused = 6,
}

/// The status of a registration, shared by its owner, its background task and the tasks that wait for a change.
///
/// A program may keep many thousand registrations, so this uses a mutex and a `Notify`, which need less memory
/// than a channel.
pub(super) struct PublisherState {
    pub(super) key_kind: KeyKind,
    pub(super) key: Box<[u8]>,
    pub(super) kv_client: KvClient,
    /// Whether a write of the key may have reached a server. Up to date once the registration has ended.
    pub(super) was_sent: AtomicBool,
    status: Mutex<Status>,
    /// Fires after each change of the status.
    changed: Notify,
}

impl StatusSource for PublisherState {
    fn key(&self) -> String {
        String::from_utf8_lossy(&self.key).into_owned()
    }

    fn state(&self) -> &'static str {
        match self.status().state() {
            RegistrationState::Registered => "registered",
            RegistrationState::Suspect => "suspect",
            RegistrationState::Recovering => "recovering",
            RegistrationState::Paused => "paused",
            RegistrationState::Conflict => "conflict",
            RegistrationState::Deregistered => "deregistered",
        }
    }

    fn missing(&self) -> Option<Missing> {
        self.status().is_missing().then(|| self.key_kind.instance_or_key(Missing::Instance, Missing::Key))
    }
}

impl PublisherState {
    pub(super) fn new(spec: &PublishSpec, kv_client: KvClient) -> Self {
        let status = Status {
            value: spec.value.as_slice().into(),
            is_paused: false,
            is_healthy: (!spec.has_health_check).then_some(true),
            generation: 1,
            is_ended_by_owner: false,
            is_replaced_by_owner: false,
            is_left_to_expire: false,
            last_value: None,
            awaited_generation: u64::from(!spec.background),
            lease: None,
            exists: false,
            state: RegistrationState::Recovering,
            stored_generation: 0,
            failure: None,
            removed: None,
        };
        let (key_kind, key, status) = (spec.key_kind, spec.key.as_slice().into(), Mutex::new(status));
        Self { key_kind, key, kv_client, was_sent: AtomicBool::new(false), status, changed: Notify::new() }
    }

    /// The key, for the log.
    pub(super) fn printable_key(&self) -> String {
        printable(&self.key)
    }

    /// The current status. Do not wait while holding it.
    pub(super) fn status(&self) -> MutexGuard<'_, Status> {
        locked(&self.status)
    }

    /// Changes the status and wakes the waiters.
    pub(super) fn change<T>(&self, change: impl FnOnce(&mut Status) -> T) -> T {
        let changed = change(&mut self.status());
        self.changed.notify_waiters();
        changed
    }

    /// Checks the lease against the clock, and reports the state to the waiters if it has changed.
    pub(super) fn refresh_state(&self) {
        let (reported, state) = {
            let status = self.status();
            (status.state, status.state())
        };
        if state == reported {
            return;
        }
        self.change(|status| status.state = state);
        match (reported, state) {
            (_, RegistrationState::Recovering) => {
                let (key, what) =
                    (self.printable_key(), self.key_kind.instance_or_key("an instance", "a published key"));
                tracing::warn!(target: LOG, key, "{what} may be gone: its lease was not renewed in time");
            }
            (RegistrationState::Recovering, _) => self.log_restored(),
            _ => {}
        }
    }

    /// Logs that other clients see the instance again.
    pub(super) fn log_restored(&self) {
        self.kv_client.transport().monitor().metrics().record_reregistration();
        let what = self.key_kind.instance_or_key("an instance is registered", "a key is published");
        tracing::info!(target: LOG, key = self.printable_key(), "{what} again");
    }

    /// Calls [`PublisherState::refresh_state`] after each change of the current lease.
    pub(super) async fn refresh_state_on_lease_changes(&self) -> Infallible {
        loop {
            let changed = self.changed.notified();
            let lease = self.status().lease.clone();
            match &lease {
                Some(lease) => {
                    let lease_changed = lease.changed();
                    self.refresh_state();
                    tokio::select! {
                        () = changed => {}
                        () = lease_changed => {}
                    }
                }
                None => changed.await,
            }
        }
    }

    /// Waits until `find` returns something.
    ///
    /// # Cancel safety
    /// Safe.
    pub(super) async fn until<T>(&self, find: impl Fn(&Status) -> Option<T>) -> T {
        loop {
            // From here on, no change is missed.
            let changed = self.changed.notified();
            if let Some(found) = find(&self.status()) {
                return found;
            }
            changed.await;
        }
    }
}

/// The desired state, which the owner sets, and the actual state, which the background task sets.
pub(super) struct Status {
    /// The newest value.
    value: Arc<[u8]>,
    /// Whether the owner wants the key to be absent.
    is_paused: bool,
    /// The result of the health check; true without one. None while the task waits for the first.
    is_healthy: Option<bool>,
    /// Counts the changes of the desired state, from 1.
    generation: u64,
    /// The newest generation for which a caller waits and which was not tried yet. 0 if there is none.
    awaited_generation: u64,
    /// Whether the owner has ended the registration.
    pub(super) is_ended_by_owner: bool,
    /// Whether a later publisher of the same client has taken the key.
    pub(super) is_replaced_by_owner: bool,
    /// Whether the key stays after the end, until its lease expires.
    pub(super) is_left_to_expire: bool,
    /// Makes the value that is written just before the key is removed.
    pub(super) last_value: Option<LastValue>,

    /// The current lease, or the last one.
    pub(super) lease: Option<Lease>,
    /// Whether the key was written under this lease and has not been deleted since, as far as is known.
    exists: bool,
    /// The state that was last reported to the waiters.
    state: RegistrationState,
    /// The newest generation that was stored.
    stored_generation: u64,
    /// The last failure, with the generation that it concerns.
    failure: Option<(u64, Error)>,
    /// Whether the removal from etcd was confirmed; None before the end.
    pub(super) removed: Option<bool>,
}

impl Status {
    /// The value that the key must have, or None if it must be absent; and the number of this generation.
    pub(super) fn desired(&self) -> (Option<Arc<[u8]>>, u64) {
        (self.is_wanted().then(|| self.value.clone()), self.generation)
    }

    fn is_wanted(&self) -> bool {
        !self.is_paused && self.is_healthy == Some(true)
    }

    /// Whether the owner wants the key in etcd, and it is not there or not ours.
    fn is_missing(&self) -> bool {
        use RegistrationState::{Conflict, Paused, Recovering};
        let is_given_up = self.is_ended_by_owner || self.is_replaced_by_owner;
        // The state stays `Paused` while etcd refuses to resume.
        self.is_wanted() && !is_given_up && matches!(self.state(), Recovering | Conflict | Paused)
    }

    pub(super) fn value(&self) -> &Arc<[u8]> {
        &self.value
    }

    /// Sets the newest value and returns the number of its generation.
    pub(super) fn replace(&mut self, value: Vec<u8>) -> u64 {
        if *value != *self.value {
            self.value = value.into();
            self.begin_generation();
        }
        self.stop_awaiting_health_check();
        self.generation
    }

    /// Pauses or resumes the registration, and returns the number of that generation.
    pub(super) fn pause(&mut self, is_paused: bool) -> u64 {
        let was_wanted = self.is_wanted();
        self.is_paused = is_paused;
        if self.is_wanted() != was_wanted {
            self.begin_generation();
        }
        self.stop_awaiting_health_check();
        self.generation
    }

    /// Sets the result of the health check. The first result does not start a new generation.
    pub(super) fn set_healthy(&mut self, is_healthy: bool) {
        let was_wanted = self.is_wanted();
        if self.is_healthy.replace(is_healthy).is_some() && self.is_wanted() != was_wanted {
            self.generation += 1;
        }
    }

    pub(super) fn awaits_health_check(&self) -> bool {
        self.is_healthy.is_none()
    }

    /// Called when a caller waits for the task. If the first health check has not ended, it counts as failed until it
    /// passes.
    pub(super) fn stop_awaiting_health_check(&mut self) {
        self.is_healthy.get_or_insert(false);
    }

    fn begin_generation(&mut self) {
        self.generation += 1;
        self.awaited_generation = self.generation;
    }

    /// The state. It compares clocks itself, so it is correct even if the background task had no time to run.
    pub(super) fn state(&self) -> RegistrationState {
        match &self.lease {
            Some(lease) if self.exists => match lease.is_held() {
                true if lease.is_renewed_on_time() => RegistrationState::Registered,
                true => RegistrationState::Suspect,
                false => RegistrationState::Recovering,
            },
            _ => self.state,
        }
    }

    /// The instance is not in etcd, or no longer ours, for the reason that `state` says.
    pub(super) fn set_not_registered(&mut self, state: RegistrationState) {
        (self.exists, self.state) = (false, state);
    }

    /// Whether a caller waits for the next attempt, because it is the first one for the newest generation.
    pub(super) fn take_caller_waits(&mut self) -> bool {
        std::mem::take(&mut self.awaited_generation) == self.generation
    }

    /// Whether the background task has stopped writing the key.
    pub(super) fn has_task_stopped(&self) -> bool {
        self.state == RegistrationState::Deregistered
    }

    /// Whether the key will never be written again.
    pub(super) fn is_final(&self) -> bool {
        self.is_ended_by_owner || self.has_task_stopped() || self.state == RegistrationState::Conflict
    }

    /// Whether etcd does not have the newest generation yet.
    pub(super) fn is_outdated(&self) -> bool {
        self.generation > self.stored_generation
    }

    /// Records that this generation is in etcd. Returns whether the instance was missing although it had been
    /// registered before.
    pub(super) fn set_stored(&mut self, generation: u64) -> bool {
        let is_back = self.stored_generation > 0 && self.state == RegistrationState::Recovering;
        self.stored_generation = self.stored_generation.max(generation);
        self.failure = None;
        (self.exists, self.state) = (true, RegistrationState::Registered);
        is_back
    }

    /// Records that the key is absent, as this generation desires: it is paused, or its health check fails.
    pub(super) fn set_withdrawn(&mut self, generation: u64) {
        self.stored_generation = self.stored_generation.max(generation);
        self.failure = None;
        self.set_not_registered(RegistrationState::Paused);
    }

    pub(super) fn fail(&mut self, generation: u64, error: Error) {
        self.failure = Some((generation, error));
    }

    pub(super) fn last_error(&self) -> Option<&Error> {
        self.failure.as_ref().map(|(_, error)| error)
    }

    /// The result of storing this generation; None while it is pending.
    pub(super) fn outcome(&self, key_kind: KeyKind, generation: u64) -> Option<Result<()>> {
        match (self.state, &self.failure) {
            (RegistrationState::Conflict, Some((_, error))) => Some(Err(error.clone())),
            (RegistrationState::Deregistered, _) => {
                let why = key_kind.instance_or_key("it was deregistered", "it was unpublished");
                Some(Err(Error::new(ErrorKind::Closed, key_kind.op()).with_detail(why)))
            }
            _ if self.stored_generation >= generation => Some(Ok(())),
            // It is still tried again, but only the owner can fix the cause.
            (_, Some((failed, error))) if *failed >= generation && !error.is_retryable() => Some(Err(error.clone())),
            _ => None,
        }
    }
}

/// The changes of a registration's state. It does not keep the registration alive.
#[must_use = "the subscription ends when this is dropped"]
pub struct RegistrationChanges {
    shared: Arc<PublisherState>,
    last: Option<RegistrationState>,
}

// Released API, which the fields do not imply. This type only reads the shared state.
impl std::panic::UnwindSafe for RegistrationChanges {}
impl std::panic::RefUnwindSafe for RegistrationChanges {}

impl RegistrationChanges {
    pub(super) fn new(shared: Arc<PublisherState>) -> Self {
        Self { shared, last: None }
    }

    /// The first call returns the current state, each further call waits for a change. A slow caller may miss states,
    /// but never the newest. Returns None after `Deregistered`.
    ///
    /// # Cancel safety
    /// Safe: no change is lost.
    pub async fn next(&mut self) -> Option<RegistrationState> {
        let last = self.last;
        if last == Some(RegistrationState::Deregistered) {
            return None;
        }
        self.last = Some(self.shared.until(|status| Some(status.state).filter(|state| Some(*state) != last)).await);
        self.last
    }

    /// The results of [`next`](Self::next) as a stream.
    pub fn into_stream(self) -> EventStream<RegistrationState> {
        EventStream::new(self, |mut changes| async { Some((changes.next().await?, changes)) })
    }
}

impl fmt::Debug for RegistrationChanges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RegistrationChanges")
            .field("key", &self.shared.printable_key())
            .field("last", &self.last)
            .finish()
    }
}
