//! Checks that the member behind a watch stream still gets changes.
//!
//! A follower that hears its leader but applies nothing answers a stream's heartbeats. It does not answer a linearizable
//! read. That is sent on the stream's own connection, because a load balancer may pass others to other members.
//!
//! etcd's gRPC proxy passes reads to any member, and all watches to one. It confirms a watch of a new range only when
//! that member has, so there the check is such a watch. With passwords, it may never confirm one although the older
//! watches work, so a read must do.

use std::convert::Infallible;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use http_body::{Body, Frame};

use crate::base::time::Backoff;
use crate::transport::endpoints::probe;
use crate::transport::endpoints::traffic_class::WATCH;
use crate::transport::handle::Transport;
use crate::transport::http2::grpc;
use crate::transport::http2::message_body::OutgoingBody;
use crate::transport::http2::unsent_message::UnsentMessage;
use crate::transport::routing::attempt::AttemptTarget;
use crate::transport::timing::{MEMBER_CHECK_INTERVAL, SILENCE_TIMEOUT};
use crate::transport::wire::WatchRequest;

/// The limit on the unanswered requests of one check.
const MAX_IN_FLIGHT: usize = 4;

/// Returns when the member of the stream at `target` has answered. Asks again after growing pauses, because an election
/// fails a read, and a proxy may pass one to another member that is frozen.
pub(in crate::transport) async fn wait_until_answered(transport: &Transport, target: &AttemptTarget) {
    let key = &transport.0.router.shared.probe_key;
    let ask = async |is_first| match target.endpoint.grpc_proxy().is_detected() && !transport.needs_token() {
        true => is_watch_confirmed(target, key).await,
        false if is_first => target.endpoint.is_read_answered(&target.connection).await,
        // After a restore, etcd never answers an old token.
        false => probe::is_read_answered(&target.connection, key).await,
    };
    let mut backoff = Backoff::new(SILENCE_TIMEOUT / 2, MEMBER_CHECK_INTERVAL);
    let mut requests = FuturesUnordered::new();
    loop {
        if requests.len() < MAX_IN_FLIGHT {
            requests.push(ask(requests.is_empty()));
        }
        tokio::select! {
            true = (&mut requests).any(std::future::ready) => return,
            () = tokio::time::sleep(backoff.next_pause() + transport.slowness()) => {}
        }
    }
}

/// Watches a key that nobody else does, until the first response.
async fn is_watch_confirmed(target: &AttemptTarget, prefix: &[u8]) -> bool {
    let key = [prefix, &fastrand::u64(..).to_be_bytes()].concat();
    let request = grpc::encode_frame(&WatchRequest::create(0, &key, &[], 0, false, false));
    let message = UnsentMessage::new(OutgoingBody::Stream(tonic::body::Body::new(OpenEnded(request))));
    let mut head = grpc::head(WATCH);
    grpc::require_leader(head.headers_mut());
    let Ok(mut response) = target.connection.send(head, &message).await else { return false };
    let frame = poll_fn(|cx| Pin::new(response.body_mut()).poll_frame(cx)).await;
    response.status().is_success() && frame.is_some_and(|frame| frame.is_ok_and(|frame| frame.is_data()))
}

/// A request body with one message and no end. At its end, the proxy would drop the watch without an answer.
struct OpenEnded(Option<Bytes>);

impl Body for OpenEnded {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        self.0.take().map_or(Poll::Pending, |message| Poll::Ready(Some(Ok(Frame::data(message)))))
    }
}
