//! A watch stream: many watches, each of which gets the changes of its range from its revision on.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::time::Duration;

use etcd_client::proto::{PbEvent, PbWatchRequest, PbWatchRequestUnion, PbWatchResponse};
use tokio::time::{Instant, sleep_until};

use super::Member;
use crate::grpc::{Disconnected, Requests, Responses};
use crate::random;
use crate::rpc_error::{self, RpcError};
use crate::store::{Store, contains};
use crate::users::KeyRange;

struct Watch {
    key: Vec<u8>,
    end: Vec<u8>,
    prev_kv: bool,
    notifies_progress: bool,
    start_revision: i64,
    /// The revision of the last change that was sent or skipped.
    seen: i64,
    quiet_since: Instant,
    /// When to send the `created` response. None after it has been sent.
    send_created_at: Option<Instant>,
}

pub(super) async fn serve(
    member: Member,
    mut requests: Requests,
    mut responses: Responses,
) -> Result<(), Disconnected> {
    if member.cluster.has_lost_leader(member.index) {
        return responses.finish(Err(rpc_error::NO_LEADER));
    }
    let mut without_leader = pin!(member.cluster.wait_until_leaderless_timeout(member.index));
    let mut applied = member.cluster.subscribe_applied_revision(member.index);
    let mut watches: BTreeMap<i64, Watch> = BTreeMap::new();
    // etcd keeps a compacted watch until the client cancels it.
    let mut compacted = BTreeSet::new();
    let ended = loop {
        let revision = *applied.borrow_and_update();
        let now = Instant::now();
        let mut wake_at = now + Duration::from_secs(3600);
        let mut cancelled = Vec::new();
        for (id, watch) in &mut watches {
            if let Some(due) = watch.send_created_at {
                if due > now {
                    wake_at = wake_at.min(due);
                    continue;
                }
                watch.send_created_at = None;
                let created = PbWatchResponse { created: true, ..member.response(*id, revision) };
                responses.send(&created)?;
            }
            if watch.seen + 1 < member.cluster.read_store(Store::compact_revision) {
                cancelled.push(*id);
                continue;
            }
            watch.send_changes(*id, &member, revision, &mut responses)?;
            if watch.notifies_progress {
                let due = watch.quiet_since + member.cluster.progress_interval();
                if due <= now {
                    responses.send(&member.response(*id, revision))?;
                    watch.quiet_since = now;
                }
                wake_at = wake_at.min(watch.quiet_since + member.cluster.progress_interval());
            }
        }
        for id in cancelled {
            watches.remove(&id);
            compacted.insert(id);
            let compact_revision = member.cluster.read_store(Store::compact_revision);
            let reason = rpc_error::COMPACTED.message.to_owned();
            let mut end = PbWatchResponse { canceled: true, compact_revision, ..member.response(id, 0) };
            end.cancel_reason = reason;
            responses.send(&end)?;
        }
        let request = tokio::select! {
            biased;
            () = &mut without_leader => break Err(rpc_error::NO_LEADER),
            request = requests.next::<PbWatchRequest>() => request,
            _ = applied.changed() => continue,
            () = sleep_until(wake_at) => continue,
        };
        match request {
            None => break Ok(()),
            Some(Err(rpc_error)) => break Err(rpc_error),
            Some(Ok(PbWatchRequest { request_union: Some(request) })) => match request {
                PbWatchRequestUnion::CreateRequest(create) => {
                    let range = KeyRange(create.key.clone(), create.range_end.clone());
                    let permitted = match create.start_revision {
                        // etcd refuses this before it looks at the token.
                        ..0 => Ok(()),
                        _ => member.caller().await.and_then(|caller| member.cluster.check_permission(caller, &[range])),
                    };
                    let is_empty = !matches!(create.range_end[..], [] | [0]) && create.key >= create.range_end;
                    if permitted.is_err() || is_empty {
                        let mut refused =
                            PbWatchResponse { created: true, canceled: true, ..member.response(-1, revision) };
                        refused.cancel_reason = permitted
                            .map_or_else(RpcError::cancel_reason, |_| "mvcc: watcher range is empty".to_owned());
                        responses.send(&refused)?;
                        continue;
                    }
                    let id = match create.watch_id {
                        0 => (0..).find(|id| !watches.contains_key(id)).unwrap_or(0),
                        id => id,
                    };
                    let seen = if create.start_revision > 0 { create.start_revision - 1 } else { revision };
                    // A proxy may answer creations out of order.
                    let delay = if random::happens(0.2) { random::millis(1..100) } else { Duration::ZERO };
                    let watch = Watch {
                        key: create.key,
                        end: create.range_end,
                        prev_kv: create.prev_kv,
                        notifies_progress: create.progress_notify,
                        start_revision: create.start_revision,
                        seen,
                        quiet_since: now,
                        send_created_at: Some(member.cluster.next_watch_creation(member.index) + delay),
                    };
                    watches.insert(id, watch);
                }
                PbWatchRequestUnion::CancelRequest(cancel) => {
                    if watches.remove(&cancel.watch_id).is_some() || compacted.remove(&cancel.watch_id) {
                        responses
                            .send(&PbWatchResponse { canceled: true, ..member.response(cancel.watch_id, revision) })?;
                    }
                }
                PbWatchRequestUnion::ProgressRequest(_) => {
                    // etcd does not answer if there is no watch, if one is compacted, or if one starts after the
                    // revision of the store.
                    let are_in_sync = watches.values().all(|watch| watch.start_revision <= revision);
                    if !watches.is_empty() && compacted.is_empty() && are_in_sync {
                        responses.send(&member.response(-1, revision))?;
                    }
                }
            },
            Some(Ok(_)) => {}
        }
    };
    responses.finish(ended)
}

impl Watch {
    /// Sends the changes up to `revision`, those of one revision in one message.
    fn send_changes(
        &mut self,
        id: i64,
        member: &Member,
        revision: i64,
        responses: &mut Responses,
    ) -> Result<(), Disconnected> {
        if self.seen >= revision {
            return Ok(());
        }
        let is_watched = |event: &&PbEvent| event.kv.as_ref().is_some_and(|kv| contains(&self.key, &self.end, &kv.key));
        let changes = |store: &Store| store.changes(self.seen, revision).filter(is_watched).cloned().collect();
        let mut events: Vec<PbEvent> = member.cluster.read_store(changes);
        self.seen = revision;
        if events.is_empty() {
            return Ok(());
        }
        if !self.prev_kv {
            events.iter_mut().for_each(|event| event.prev_kv = None);
        }
        self.quiet_since = Instant::now();
        responses.send(&PbWatchResponse { events, ..member.response(id, revision) })
    }
}

impl Member {
    fn response(&self, watch_id: i64, revision: i64) -> PbWatchResponse {
        PbWatchResponse { header: Some(self.cluster.header(self.index, revision)), watch_id, ..Default::default() }
    }
}
