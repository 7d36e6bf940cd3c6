//! One watch stream, which many watches share: the I/O around the [`Subscription`]s.
//!
//! The task always reads, however slow the consumers are. When the stream ends, all watches resume on a new one from
//! their positions, and no event is lost. So the task also opens a new stream when the auth token has become stale, and
//! when the lease keep-alives have moved to another endpoint.
//!
//! A silent stream gets a liveness check, and is replaced if the check gets no response (`heartbeat.rs`).
//!
//! Each creation has a timeout. If etcd answers other requests, but not the creation of a watch, the watch reads a
//! snapshot and tries again, so that it still reports changes, late. etcd's gRPC proxy drops the response if etcd
//! refuses a watch, for example because the token that the proxy uses has expired. Without that proxy, a stream that
//! has had no response in that time is replaced instead, because a load balancer may have passed it to a frozen member.

use std::collections::{HashMap, VecDeque};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::mpsc;

use self::heartbeat::{Action, CheckKind, Heartbeat, PROBE_TIMEOUT};
use self::requests::{Request, Requests};
pub(super) use self::watch_ids::FIRST_ID;
use self::watch_ids::WatchIds;
use super::ResyncCause;
use super::subscription::{Progress, Subscription};
use crate::error::{Error, ErrorKind, Result};
use crate::tasks::Tasks;
use crate::time::{Deadline, SuspendAwareInstant, jittered, sleep_until};
use crate::transport::{TokenVersion, Transport, WatchStream};
use crate::wire::{WatchRequest, WatchResponse};

mod heartbeat;
mod requests;
mod watch_ids;

/// How long the creation of a watch, or a new token, may take before the next attempt.
const OPEN_TIMEOUT: Duration = Duration::from_secs(5);

/// How long etcd may take for the read that shows whether it answers at all.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// The pause before a watch starts again after the server ended it, or refused it for lack of permission.
const RESTART_PAUSE: Duration = Duration::from_secs(1);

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
            let error = match self.serve(&mut heartbeat).await {
                Ok(()) => return,
                Err(error) => error,
            };
            tracing::debug!(%error, watches = self.watches.len(), "watch stream ended");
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
                && let Err(error) = self.transport.refresh_token(token, Deadline::after(OPEN_TIMEOUT)).await
            {
                match error.kind() {
                    ErrorKind::Unauthenticated => self.end_all_watches(&error),
                    _ => tracing::debug!(%error, "token refresh for watches failed"),
                }
            }
            let pause = Duration::from_millis(10) * 2u32.pow(self.failures.min(7));
            self.failures = self.failures.saturating_add(1);
            tokio::time::sleep(jittered(pause)).await;
        }
    }

    /// Serves one stream. Returns Ok only when all handles were dropped.
    async fn serve(&mut self, heartbeat: &mut Heartbeat) -> Result<()> {
        let failed = |why| Error::new(ErrorKind::Unavailable, "watch").with_detail(why);
        let deadline = Deadline::after(OPEN_TIMEOUT);
        let creations: VecDeque<i64> = self.watches.keys().copied().collect();
        let unanswered = creations.iter().map(|id| (deadline, *id)).collect();
        let mut requests = Requests { creations, unanswered, ..Requests::default() };
        self.watches.values_mut().for_each(Subscription::reset_for_new_stream);
        let Some(first) = requests.creations.pop_front().and_then(|id| self.watches.get(&id)) else { return Ok(()) };
        let mut ids = WatchIds::default();
        ids.sent(first.id());
        let (first_start_revision, first) = (first.start_revision(), first.request());
        let Ok(opened) = deadline.run_within(self.transport.watch(first)).await else {
            self.check_unanswered(&mut requests, &mut ids, false).await?;
            return Err(failed("no answer to a new watch stream"));
        };
        let WatchStream { requests: sender, mut responses, placement } = opened?;
        self.misplaced_streams =
            if placement.is_at_preferred_endpoint() { 0 } else { self.misplaced_streams.saturating_add(1) };
        let mut should_move = pin!(placement.wait_until_should_move(self.misplaced_streams));
        *heartbeat = Heartbeat::new(SuspendAwareInstant::now());
        heartbeat.creation_sent(first_start_revision);
        let mut tick = pin!(sleep_until(heartbeat.due()));
        // Ordered by time, because all pauses have the same length.
        let mut delayed_restarts: VecDeque<(SuspendAwareInstant, i64)> = VecDeque::new();
        let mut responded_at: Option<SuspendAwareInstant> = None;

        loop {
            let overdue = requests.next_creation_deadline(&self.watches);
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
                        Some(watch) => sender.send(watch.request()).await,
                        None => Ok(()),
                    },
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                response = responses.message() => {
                    let response = response?.ok_or_else(|| failed("the server ended the stream"))?;
                    let (now, revision) = (SuspendAwareInstant::now(), response.header.as_ref().map_or(0, |header| header.revision));
                    self.transport.monitor().last_answer_times().stream_answered(now);
                    responded_at = Some(now);
                    if heartbeat.record_response(revision, response.created && response.canceled, now) {
                        continue;
                    }
                    match self.handle_response(response, &mut ids, placement.token())? {
                        FollowUp::Nothing => {}
                        FollowUp::Cancel(id) => requests.push(Request::Cancel(id)),
                        FollowUp::RestartLater(id) => {
                            delayed_restarts.push_back((SuspendAwareInstant::now().plus(RESTART_PAUSE), id));
                        }
                    }
                    if ids.server_assigns_ids() {
                        placement.mark_grpc_proxy_detected();
                    }
                    while let Some((id, reason)) = ids.next_refusal() {
                        if let Some(watch) = self.watches.get_mut(&id) {
                            watch.refused(&reason);
                            delayed_restarts.push_back((SuspendAwareInstant::now().plus(RESTART_PAUSE), id));
                        }
                    }
                }
                command = self.commands.recv() => match command {
                    Some(command) => self.apply(command).into_iter().for_each(|request| requests.push(request)),
                    None => return Ok(()),
                },
                () = &mut should_move => {
                    return Err(failed("the lease renewals have moved to another member; the watches follow"));
                }
                () = sleep_until_restart(delayed_restarts.front()) => {
                    let refused = delayed_restarts.pop_front().and_then(|(_, id)| self.watches.remove(&id));
                    refused.iter().for_each(|watch| watch.invalidate(ResyncCause::Refused));
                }
                () = overdue.wait_until_passed() => {
                    let has_responded = responded_at.is_some_and(|at| at.elapsed() < OPEN_TIMEOUT);
                    let checked = self.check_unanswered(&mut requests, &mut ids, has_responded).await;
                    checked.inspect_err(|_| if !has_responded { placement.report_no_response() })?;
                }
                () = &mut tick => {
                    let now = SuspendAwareInstant::now();
                    if self.watches.is_empty() || responses.is_receiving() {
                        heartbeat.record_activity(now);
                    }
                    match heartbeat.tick(ids.server_state(), now) {
                        Action::Wait | Action::Check(CheckKind::PendingCreation) => {}
                        // If the queue is full, the connection takes nothing, and no response will come.
                        Action::Check(CheckKind::Progress) => sender.try_send(WatchRequest::progress()).unwrap_or_default(),
                        Action::Check(CheckKind::EmptyWatch) => sender.try_send(WatchRequest::empty_watch()).unwrap_or_default(),
                        Action::Check(CheckKind::Probe) => placement.request_probe(),
                        // A probe that was running already counts as this stream's liveness check.
                        Action::Unanswered(CheckKind::Probe, at) if placement.was_alive_after(at.minus(PROBE_TIMEOUT)) => {
                            heartbeat.record_activity(at);
                        }
                        Action::Unanswered(..) => {
                            self.watches.values().for_each(|watch| watch.mark_unresponsive(heartbeat.last_activity()));
                            placement.report_no_response();
                            tracing::warn!(watches = self.watches.len(), "a watch stream is silent; a new one replaces it");
                            return Err(failed("no response to a liveness check"));
                        }
                    }
                    tick.set(sleep_until(heartbeat.due()));
                }
                // If another branch finishes first, nothing was sent: tokio's `send` is cancel safe.
                sent = sending => {
                    sent.map_err(|_| failed("the stream has ended"))?;
                    if requests.cancellations.pop_front().is_none()
                        && let Some(id) = requests.creations.pop_front()
                        && let Some(watch) = self.watches.get(&id)
                    {
                        heartbeat.creation_sent(watch.start_revision());
                        ids.sent(id);
                    }
                }
            }
        }
    }

    /// Called when a creation is overdue. If etcd answers a read, abandons the watches whose creation is overdue.
    ///
    /// # Errors
    /// `Unavailable` if etcd does not answer the read either, or if the stream has had no response meanwhile and
    /// does not reach the gRPC proxy. The watches then resume on another stream.
    async fn check_unanswered(
        &mut self,
        requests: &mut Requests,
        ids: &mut WatchIds,
        has_responded: bool,
    ) -> Result<()> {
        // If etcd is unavailable, it may recover during the read. A snapshot for each watch would only add to its load
        // then.
        let (transport, deadline) = (&self.transport, Deadline::after(CHECK_TIMEOUT));
        let is_response_dropped = !transport.is_unreachable()
            && transport.is_answering(deadline).await
            // A load balancer may have passed a silent stream to a frozen member, and the read to another.
            && (has_responded || transport.is_grpc_proxy(deadline).await);
        if !is_response_dropped {
            return Err(Error::new(ErrorKind::Unavailable, "watch").with_detail("no answer to the creation of a watch"));
        }
        let mut count = 0;
        while requests.next_creation_deadline(&self.watches).has_passed()
            && let Some((_, id)) = requests.unanswered.pop_front()
        {
            ids.give_up(id);
            self.watches.remove(&id).into_iter().for_each(Subscription::give_up);
            count += 1;
        }
        if !std::mem::replace(&mut self.warned_of_unanswered_creations, true) {
            tracing::warn!(
                watches = count,
                "etcd answers requests, but not the creation of watches, which now read a snapshot every few seconds; \
                 behind etcd's gRPC proxy, the usual cause is that a user's token has expired"
            );
        }
        Ok(())
    }

    /// Ends all watches, because the server refuses the user and another stream would not help. Each consumer then
    /// reads a snapshot and gets the error from that request.
    fn end_all_watches(&mut self, why: &Error) {
        tracing::warn!(error = %why, watches = self.watches.len(), "the server refuses the user of these watches");
        for (_, watch) in self.watches.drain() {
            watch.invalidate(ResyncCause::Refused);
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

    /// Passes a response to its watch.
    ///
    /// # Errors
    /// `Unauthenticated` if the stream's `token` is stale. `Unavailable` if a stale token may be the reason why a watch
    /// was refused.
    fn handle_response(
        &mut self,
        response: WatchResponse,
        ids: &mut WatchIds,
        token: Option<TokenVersion>,
    ) -> Result<FollowUp> {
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
            tracing::info!(watches = self.watches.len(), "watches resumed");
        }
        let is_removed = watch_ids::is_removed(&response);
        let Some(id) = id else { return Ok(FollowUp::Nothing) };
        self.warned_of_unanswered_creations &= !response.created;
        let Some(watch) = self.watches.get_mut(&id) else {
            // Cancelled, or abandoned, before it was created.
            return Ok(if response.created && !is_removed { FollowUp::Cancel(id) } else { FollowUp::Nothing });
        };
        Ok(match watch.handle_response(response) {
            Progress::Continues => FollowUp::Nothing,
            Progress::Refused => FollowUp::RestartLater(id),
            Progress::Ended => {
                self.watches.remove(&id);
                // The consumer starts a new watch, so the server must end this one.
                if is_removed { FollowUp::Nothing } else { FollowUp::Cancel(id) }
            }
        })
    }
}

/// What to do after a response.
enum FollowUp {
    Nothing,
    Cancel(i64),
    /// Let the consumer start again with a snapshot, after a pause, because the server would refuse the watch again at
    /// once. A user who may not watch the range may not read it either, and gets the error from the snapshot. A user
    /// who may read it gets each change after at most this pause.
    RestartLater(i64),
}

impl Drop for Task {
    fn drop(&mut self) {
        // When the client closes, this has no effect. After a panic, the consumers start again on another stream.
        for watch in self.watches.values() {
            watch.invalidate(ResyncCause::StreamGone);
        }
    }
}

async fn sleep_until_restart(next: Option<&(SuspendAwareInstant, i64)>) {
    match next {
        Some((at, _)) => sleep_until(*at).await,
        None => std::future::pending().await,
    }
}
