//! One watch stream, which many watches share: the I/O around the [`Subscription`]s.
//!
//! The task always reads, however slow the consumers are. When the stream ends, all watches resume on a new one from
//! their positions, and no event is lost. So the task also opens a new stream when the auth token has become stale, and
//! when the lease keep-alives have moved to another endpoint.
//!
//! A silent stream gets a liveness check (`heartbeat.rs`). `silence.rs` has what follows if that gets no response.
//!
//! A creation waits for as long as the stream is busy, because its answer queues behind the events. If the stream is
//! silent instead, it is replaced: a load balancer may have passed it to a frozen member. Only etcd's gRPC proxy drops
//! an answer, if etcd refuses the token that the proxy uses. Then the watch is given up and tries again.

use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::mpsc;

use self::heartbeat::{Action, CheckKind, Heartbeat, Server};
use self::requests::{Request, Requests};
use self::restore_check::RestoreCheck;
pub(super) use self::watch_ids::FIRST_ID;
use self::watch_ids::WatchIds;
use super::cursor::Message;
use super::subscription::Subscription;
use crate::error::{Error, ErrorKind, Result};
use crate::tasks::Tasks;
use crate::time::{Deadline, SuspendAwareInstant, jittered, sleep_until};
use crate::transport::timing::{STREAM_TIMEOUT, doubled};
use crate::transport::{StreamPlacement, TokenVersion, Transport, WatchStream};
use crate::wire::{WatchRequest, WatchResponse};

mod heartbeat;
mod requests;
mod restore_check;
mod silence;
mod watch_ids;

const LOG: &str = "gocore_etcd_core::watch::stream";

/// The pause before a new stream. It doubles with each one that ended without a response.
const MIN_PAUSE: Duration = Duration::from_millis(10);
const MAX_PAUSE: Duration = Duration::from_millis(1280);

#[derive(Debug)]
pub(super) enum Command {
    Add(Subscription),
    Cancel(i64),
}

/// The handle of a stream's task.
#[derive(Clone, Debug)]
pub(super) struct Handle {
    commands: mpsc::UnboundedSender<Command>,
    /// The number of watches on the stream, plus the commands that the task has not read yet.
    load: Arc<AtomicUsize>,
}

impl Handle {
    pub(super) fn start(transport: Transport, tasks: &Tasks) -> Self {
        let (sender, commands) = mpsc::unbounded_channel();
        let load = Arc::new(AtomicUsize::new(0));
        let watches = HashMap::new();
        let task = Task {
            transport,
            commands,
            load: load.clone(),
            watches,
            failures: 0,
            is_down: false,
            warned_of_unanswered_creations: false,
            misplaced_streams: 0,
            doubts_member: false,
        };
        tasks.spawn(task.run());
        Self { commands: sender, load }
    }

    /// Whether its task has ended.
    pub(super) fn has_ended(&self) -> bool {
        self.commands.is_closed()
    }

    pub(super) fn watch_count(&self) -> usize {
        self.load.load(Ordering::Relaxed)
    }

    pub(super) fn add(&self, watch: Subscription) {
        self.load.fetch_add(1, Ordering::Relaxed);
        // Fails only after the client was closed. Then this watch has no consumer.
        self.commands.send(Command::Add(watch)).unwrap_or_default();
    }

    pub(super) fn commands(&self) -> mpsc::UnboundedSender<Command> {
        self.commands.clone()
    }
}

struct Task {
    transport: Transport,
    commands: mpsc::UnboundedReceiver<Command>,
    load: Arc<AtomicUsize>,
    watches: HashMap<i64, Subscription>,
    /// The number of streams in a row that ended without a response.
    failures: u32,
    /// Whether the last stream has ended and no response has arrived since.
    is_down: bool,
    /// Whether a warning was logged that etcd does not answer the creation of watches. It is reset when a watch is
    /// created.
    warned_of_unanswered_creations: bool,
    /// The number of streams in a row that did not reach the preferred endpoint, which the lease keep-alives use.
    misplaced_streams: u32,
    /// Whether the last check of a member was not answered. A load balancer may pass the next stream to the same one.
    doubts_member: bool,
}

impl Task {
    /// Runs until all handles are dropped, or until the client closes and stops its tasks.
    async fn run(mut self) {
        loop {
            while self.watches.is_empty() {
                match self.commands.recv().await {
                    Some(command) => drop(self.apply(command)),
                    None => return,
                }
            }
            let token = self.transport.token_version();
            let mut heartbeat = Heartbeat::new(SuspendAwareInstant::now());
            let placement = self.transport.new_placement();
            let error = match self.serve(&mut heartbeat, &placement).await {
                Ok(()) => return,
                Err(error) => error,
            };
            tracing::debug!(target: LOG, %error, watches = self.watches.len(), "watch stream ended");
            self.is_down = true;
            // A health probe of the endpoint may end a silent stream before the stream's heartbeat does.
            if let Some(since) = heartbeat.silent_since(SuspendAwareInstant::now()) {
                self.watches.values().for_each(|watch| watch.mark_unresponsive(since));
            }
            // Watches that were added while the stream was being opened are disconnected too.
            while let Ok(command) = self.commands.try_recv() {
                self.apply(command);
            }
            for watch in self.watches.values_mut() {
                watch.set_connected(false);
            }
            if error.kind() == ErrorKind::Unauthenticated
                && !placement.may_try_token_elsewhere()
                && let Err(error) = self.transport.refresh_token(token, Deadline::NEVER).await
            {
                match error.kind() {
                    ErrorKind::Unauthenticated => self.end_all_watches(&error),
                    _ => tracing::debug!(target: LOG, %error, "token refresh for watches failed"),
                }
            }
            let pause = doubled(MIN_PAUSE, self.failures, MAX_PAUSE);
            self.failures = self.failures.saturating_add(1);
            tokio::time::sleep(jittered(pause)).await;
        }
    }

    /// Serves one stream. Returns Ok only when all handles were dropped.
    async fn serve(&mut self, heartbeat: &mut Heartbeat, placement: &StreamPlacement) -> Result<()> {
        let mut requests = Requests::default();
        self.watches.keys().for_each(|id| requests.push(Request::Create(*id)));
        self.watches.values_mut().for_each(Subscription::reset_for_new_stream);
        let Some(first) = requests.creations.pop_front().and_then(|id| self.watches.get_mut(&id)) else {
            return Ok(());
        };
        let mut ids = WatchIds::default();
        ids.sent(first.id());
        first.request_sent(false, 0);
        let first = first.request(false);
        let transport = self.transport.clone();
        let WatchStream { requests: sender, mut responses } =
            Box::pin(self.open(first, placement, &mut requests, &mut ids)).await?;
        if self.is_down {
            // The outage also counts for watches that were added since the last attempt failed.
            while let Ok(command) = self.commands.try_recv() {
                self.apply(command).into_iter().for_each(|request| requests.push(request));
            }
            self.watches.values().for_each(Subscription::record_outage);
        }
        let mut member_checked_at = SuspendAwareInstant::now();
        let mut member_check = pin!(silence::check_member(&transport, placement, self.doubts_member));
        let mut stalled = pin!(placement.wait_until_endpoint_stalls());
        self.misplaced_streams =
            if placement.is_at_preferred_endpoint() { 0 } else { self.misplaced_streams.saturating_add(1) };
        let mut should_move = pin!(placement.wait_until_should_move(self.misplaced_streams));
        *heartbeat = Heartbeat::new(SuspendAwareInstant::now());
        let mut tick = pin!(sleep_until(heartbeat.due()));
        let mut progress_answers = 0;
        let restore_check = RestoreCheck::default();
        let mut is_restored =
            pin!(restore_check.is_restored(self.watches.values().next().map(Subscription::first_key)));

        loop {
            if !requests.creations.is_empty() && placement.has_outdated_jwt() {
                return Err(unavailable("a new watch needs a stream with a new token"));
            }
            let (overdue, next_restart) = (self.next_creation_deadline(&mut requests), requests.next_restart());
            let sending = async {
                if let Some(id) = requests.cancellations.front() {
                    return match ids.server_id(*id) {
                        Some(id) => sender.send(WatchRequest::cancel(id)).await,
                        // It is not created yet, and will be cancelled as soon as it is.
                        None => Ok(()),
                    };
                }
                match requests.creations.front().filter(|_| ids.may_create()) {
                    Some(id) => match self.watches.get(id) {
                        Some(watch) => sender.send(watch.request(ids.server_assigns_ids())).await,
                        None => Ok(()),
                    },
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                response = responses.message() => {
                    let response = response?.ok_or_else(|| unavailable("the server ended the stream"))?;
                    let (now, revision) = (SuspendAwareInstant::now(), response.header.as_ref().map_or(0, |header| header.revision));
                    self.transport.monitor().last_answer_times().stream_answered(now);
                    if heartbeat.record_response(revision, response.created && response.canceled, now) {
                        continue;
                    }
                    restore_check.record(&response);
                    if response.is_stream_progress() {
                        progress_answers += 1;
                        self.handle_stream_progress(&response.into(), progress_answers, &mut requests);
                        continue;
                    }
                    self.handle_response(response, &mut requests, &mut ids, placement.token())?;
                    if ids.server_assigns_ids() {
                        placement.mark_grpc_proxy_detected();
                    }
                }
                command = self.commands.recv() => match command {
                    Some(command) => self.apply(command).into_iter().for_each(|request| requests.push(request)),
                    None => return Ok(()),
                },
                () = &mut should_move => {
                    return Err(unavailable("the lease renewals have moved to another member; the watches follow"));
                }
                was_restored = &mut is_restored, if ids.server_assigns_ids() => {
                    if was_restored {
                        return Err(unavailable("the store behind etcd's gRPC proxy was restored"));
                    }
                    let watch = self.watches.values().find(|watch| watch.has_server_watch());
                    is_restored.set(restore_check.is_restored(watch.map(Subscription::first_key)));
                }
                () = next_restart.wait_until_passed() => {
                    requests.take_restart().and_then(|id| self.watches.remove(&id)).iter().for_each(Subscription::fail);
                }
                () = overdue.wait_until_passed() => {
                    if responses.is_receiving() {
                        heartbeat.record_activity(SuspendAwareInstant::now());
                    }
                    let until_silent = (STREAM_TIMEOUT + transport.slowness()).saturating_sub(heartbeat.last_activity().elapsed());
                    let may_be_dropped = ids.server_assigns_ids() && self.transport.needs_token();
                    if until_silent.is_zero() || may_be_dropped {
                        if !Box::pin(self.give_up_dropped_creations(&mut requests, &mut ids)).await {
                            self.wait_for_late_response(&mut responses, heartbeat.last_activity(), placement, &mut requests).await?;
                        }
                    } else {
                        requests.not_before = Some(Deadline::after(until_silent));
                    }
                }
                overdue = &mut member_check, if !self.watches.is_empty() => {
                    if let Some(answered) = overdue {
                        self.wait_for_late_member(answered, member_checked_at, placement, &mut requests).await?;
                    }
                    (member_checked_at, self.doubts_member) = (SuspendAwareInstant::now(), false);
                    if ids.server_assigns_ids() {
                        heartbeat.record_activity(member_checked_at);
                    }
                    member_check.set(silence::check_member(&transport, placement, false));
                }
                () = &mut stalled => {
                    heartbeat.record_stall(SuspendAwareInstant::now());
                    tick.set(sleep_until(heartbeat.due()));
                    stalled.set(placement.wait_until_endpoint_stalls());
                }
                () = &mut tick => {
                    let now = SuspendAwareInstant::now();
                    if self.watches.is_empty() || responses.is_receiving() {
                        heartbeat.record_activity(now);
                    }
                    match heartbeat.tick(self.server_state(&ids), now) {
                        Action::Wait | Action::Check(CheckKind::PendingCreation) => {}
                        // If the queue is full, the connection takes nothing, and no response will come.
                        Action::RequestProgress | Action::Check(CheckKind::Progress) => {
                            sender.try_send(WatchRequest::progress()).unwrap_or_default();
                        }
                        Action::Check(CheckKind::EmptyWatch) => sender.try_send(WatchRequest::empty_watch()).unwrap_or_default(),
                        Action::Unanswered => {
                            let silent_since = heartbeat.last_activity();
                            self.wait_for_late_response(&mut responses, silent_since, placement, &mut requests).await?;
                            heartbeat.record_activity(SuspendAwareInstant::now());
                        }
                    }
                    tick.set(sleep_until(heartbeat.due()));
                }
                // If another branch finishes first, nothing was sent: tokio's `send` is cancel safe.
                sent = sending => {
                    sent.map_err(|_| unavailable("the stream has ended"))?;
                    if requests.cancellations.pop_front().is_none()
                        && let Some(id) = requests.creations.pop_front()
                        && let Some(watch) = self.watches.get_mut(&id)
                    {
                        watch.request_sent(ids.server_assigns_ids(), heartbeat.progress_requests());
                        ids.sent(id);
                    }
                }
            }
        }
    }

    fn next_creation_deadline(&self, requests: &mut Requests) -> Deadline {
        requests.next_creation_deadline(|id| self.watches.get(&id).map(Subscription::is_answered))
    }

    fn server_state(&self, ids: &WatchIds) -> Server {
        let created = self.watches.values().filter(|watch| ids.is_created(watch.id()));
        Server {
            is_known_not_grpc_proxy: ids.server_uses_our_ids(),
            has_reliable_progress: self.transport.server_features().has_reliable_progress,
            highest_start_revision: created.map(Subscription::start_revision).max(),
            is_creating_watch: ids.is_creating(),
            slowness: self.transport.slowness(),
        }
    }

    /// Ends all subscriptions, because the server refuses the user and another stream would not help. Each consumer
    /// gets the error from the read with which it recovers.
    fn end_all_watches(&mut self, why: &Error) {
        tracing::warn!(
            target: LOG, error = %why, watches = self.watches.len(), "the server refuses the user of these watches"
        );
        for (_, watch) in self.watches.drain() {
            watch.fail();
        }
        self.load.store(self.commands.len(), Ordering::Relaxed);
    }

    fn apply(&mut self, command: Command) -> Option<Request> {
        let request = match command {
            Command::Add(watch) => {
                let id = watch.id();
                self.watches.insert(id, watch);
                Some(Request::Create(id))
            }
            Command::Cancel(id) => self.watches.remove(&id).map(|_| Request::Cancel(id)),
        };
        self.load.store(self.watches.len() + self.commands.len(), Ordering::Relaxed);
        request
    }

    /// Handles the stream's `number`th answer to a progress request.
    fn handle_stream_progress(&mut self, message: &Message, number: u64, requests: &mut Requests) {
        if self.transport.server_features().has_reliable_progress {
            self.watches.retain(|id, watch| requests.follow_up(*id, watch.handle_stream_progress(message, number)));
        }
    }

    /// Passes a response to its watch.
    ///
    /// # Errors
    /// `Unauthenticated` if the stream's `token` is stale. `Unavailable` if a stale token may be the reason why a watch
    /// was refused.
    fn handle_response(
        &mut self,
        response: WatchResponse,
        requests: &mut Requests,
        ids: &mut WatchIds,
        token: Option<TokenVersion>,
    ) -> Result<()> {
        let id = ids.id_of_response(&response);
        if response.canceled
            && let Some(error) = self.transport.stale_token_error(&response.cancel_reason)
        {
            return Err(error);
        }
        let refused = response.created && response.canceled && response.compact_revision == 0;
        if refused && token.is_some_and(|token| token != self.transport.token_version()) {
            // Servers before 3.5.6 report a stale token as missing permission (etcd #14547). A new stream with the
            // current token shows whether it was that.
            return Err(Error::new(ErrorKind::Unavailable, "watch").with_detail(response.cancel_reason));
        }
        self.failures = 0;
        if std::mem::take(&mut self.is_down) {
            tracing::info!(target: LOG, watches = self.watches.len(), "watches resumed");
        }
        if let Some(id) = id {
            self.warned_of_unanswered_creations &= !response.created;
            match self.watches.get_mut(&id) {
                Some(watch) => {
                    if response.created && !response.canceled {
                        self.transport.record_readable_key(watch.key());
                    }
                    let progress = watch.handle_response(response, ids.server_assigns_ids());
                    if !requests.follow_up(id, progress) {
                        self.watches.remove(&id);
                    }
                }
                // Cancelled, or abandoned, before it was created.
                None if response.created => requests.push(Request::Cancel(id)),
                None => {}
            }
        }
        while let Some((id, reason)) = ids.next_refusal() {
            if let Some(watch) = self.watches.get_mut(&id) {
                requests.follow_up(id, watch.handle_refusal(&reason));
            }
        }
        Ok(())
    }
}

fn unavailable(why: &'static str) -> Error {
    Error::new(ErrorKind::Unavailable, "watch").with_detail(why)
}

impl Drop for Task {
    fn drop(&mut self) {
        // When the client closes, this has no effect. After a panic, the consumers start again on another stream.
        self.watches.values().for_each(Subscription::fail_without_read);
    }
}
