//! A response body fails when its endpoint is abandoned: the client has stopped using it.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use http_body::{Body as HttpBody, Frame};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::body::Body;

use super::GuardedBody;
use crate::transport::endpoints::traffic_class::TrafficClass;
use crate::transport::routing::picker::tests::endpoints;

/// A body with one frame, or one that never produces anything.
struct Message(Option<&'static str>);

impl HttpBody for Message {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut std::task::Context<'_>,
    ) -> std::task::Poll<Option<Result<Frame<Bytes>, Status>>> {
        match self.0.take() {
            Some(text) => std::task::Poll::Ready(Some(Ok(Frame::data(Bytes::from_static(text.as_bytes()))))),
            None => std::task::Poll::Pending,
        }
    }
}

async fn frame(body: &mut (impl HttpBody<Data = Bytes, Error = Status> + Unpin)) -> Option<Result<Bytes, Status>> {
    let frame = poll_fn(|cx| Pin::new(&mut *body).poll_frame(cx)).await?;
    Some(frame.map(|frame| frame.into_data().unwrap_or_default()))
}

#[tokio::test]
async fn a_stream_ends_when_its_endpoint_is_abandoned() {
    let abandoned = CancellationToken::new();
    let endpoint = endpoints(1).remove(0);
    let (message, ended) = (Body::new(Message(Some("event"))), abandoned.clone().cancelled_owned());
    let mut body = GuardedBody::new(message, ended, Arc::clone(&endpoint), TrafficClass::Watch, |_: &_| {});
    assert_eq!(frame(&mut body).await.unwrap().unwrap(), "event");
    abandoned.cancel();
    let status = frame(&mut body).await.unwrap().unwrap_err();
    assert_eq!(status.code(), tonic::Code::Unavailable);
    assert!(status.message().contains("127.0.0.1:10000"));
    assert!(frame(&mut body).await.is_none(), "it ends once");
}
