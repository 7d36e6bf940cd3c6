//! How etcd's gRPC proxy answers renewals, and the request by which a client recognizes it.

use std::collections::BTreeMap;
use std::time::Duration;

use etcd_client::proto::{PbLeaseKeepAliveRequest, PbLeaseKeepAliveResponse, PbMemberListResponse};
use tokio::time::{Instant, interval_at};

use super::Member;
use crate::grpc::{Disconnected, Requests, Responses};
use crate::{machine, random};

/// How often the proxy sends the renewals that are due.
const INTERVAL: Duration = Duration::from_millis(500);

/// The proxy names no cluster.
pub(super) fn list_members(mut responses: Responses) -> Result<(), Disconnected> {
    responses.send(&PbMemberListResponse::default())?;
    responses.finish(Ok(()))
}

/// The proxy renews a lease with its next batch, and then every third of the TTL. A request waits for the next of these
/// renewals. The answers of a batch come in any order.
pub(super) async fn keep_alive(
    member: Member,
    mut requests: Requests,
    mut responses: Responses,
) -> Result<(), Disconnected> {
    let since_last_batch = Duration::from_nanos(machine::elapsed_nanos() % INTERVAL.as_nanos() as u64);
    let mut batches = interval_at(Instant::now() + INTERVAL - since_last_batch, INTERVAL);
    let mut waiting = Vec::new();
    let mut next_renewals = BTreeMap::new();
    loop {
        tokio::select! {
            biased;
            request = requests.next::<PbLeaseKeepAliveRequest>() => match request {
                Some(Ok(request)) => waiting.insert(random::number(0..waiting.len() + 1), request.id),
                Some(Err(rpc_error)) => return responses.finish(Err(rpc_error)),
                None => return responses.finish(Ok(())),
            },
            now = batches.tick() => {
                let is_due = |id: &mut i64| next_renewals.get(id).is_none_or(|at| *at <= now);
                for id in Vec::from_iter(waiting.extract_if(.., is_due)) {
                    let Ok((revision, ttl)) = member.cluster.renew(member.index, id).await else { continue };
                    next_renewals.insert(id, now + Duration::from_secs(ttl.unsigned_abs()) / 3);
                    let header = Some(member.cluster.header(member.index, revision));
                    responses.send(&PbLeaseKeepAliveResponse { header, id, ttl })?;
                }
            }
        }
    }
}
