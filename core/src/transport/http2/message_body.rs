//! The request body and the response body on an HTTP/2 stream.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use h2::{Reason, RecvStream, SendStream};
use http::{HeaderMap, HeaderName};
use http_body::{Body as HttpBody, Frame, SizeHint};
use tokio_util::task::AbortOnDropHandle;
use tonic::Status;
use tonic::body::Body;

use super::failure;
use super::liveness::InFlightRequest;

/// The body of a request.
pub(in crate::transport) enum OutgoingBody {
    /// One encoded message.
    Message(Bytes),
    /// A stream of messages.
    Stream(Body),
}

/// Sends the messages of a stream. Finishes when all are handed to h2 or the stream has ended; fails if a message
/// cannot be produced.
pub(in crate::transport) struct Upload {
    body: Body,
    stream: SendStream<Bytes>,
    /// The message read last. It is kept until the next one is known, so that the last message can carry the
    /// end-of-stream flag. This saves a frame.
    held: Option<Bytes>,
    /// Whether the first message was handed to h2.
    has_started: bool,
}

impl Upload {
    pub(in crate::transport) fn new(body: Body, stream: SendStream<Bytes>) -> Self {
        Self { body, stream, held: None, has_started: false }
    }
}

/// Waits until the server accepts more data on this stream. Err if it never will.
pub(in crate::transport) fn poll_capacity(
    stream: &mut SendStream<Bytes>,
    cx: &mut Context<'_>,
) -> Poll<Result<(), ()>> {
    stream.reserve_capacity(1);
    while stream.capacity() == 0 {
        match ready!(stream.poll_capacity(cx)) {
            Some(Ok(_)) => {}
            Some(Err(_)) | None => return Poll::Ready(Err(())),
        }
    }
    Poll::Ready(Ok(()))
}

impl Future for Upload {
    type Output = Result<(), Status>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Result<(), Status>> {
        let this = &mut *self;
        loop {
            // The first message is sent together with the headers, without waiting for flow-control capacity: one
            // system call, one segment. Of the later messages, at most one is buffered here until the server accepts
            // more.
            if this.held.is_some() && this.has_started && ready!(poll_capacity(&mut this.stream, cx)).is_err() {
                return Poll::Ready(Ok(()));
            }
            let next = Pin::new(&mut this.body).poll_frame(cx);
            let held = this.held.take();
            this.has_started |= held.is_some();
            let is_last = matches!(next, Poll::Ready(None));
            if (held.is_some() || is_last) && this.stream.send_data(held.unwrap_or_default(), is_last).is_err() {
                return Poll::Ready(Ok(()));
            }
            match next {
                Poll::Ready(None) => return Poll::Ready(Ok(())),
                Poll::Ready(Some(Ok(frame))) => this.held = frame.into_data().ok(),
                Poll::Ready(Some(Err(status))) => {
                    this.stream.send_reset(Reason::CANCEL);
                    return Poll::Ready(Err(status));
                }
                // The next message may never come. Meanwhile, wait for the end of the stream; the producer of the
                // messages notices it because this future ends.
                Poll::Pending => return this.stream.poll_reset(cx).map(|_| Ok(())),
            }
        }
    }
}

/// Removes a header that etcd does not send. tonic panics if it cannot decode this header.
pub(in crate::transport) fn remove_status_details(headers: &mut HeaderMap) {
    const DETAILS: HeaderName = HeaderName::from_static("grpc-status-details-bin");
    headers.remove(DETAILS);
}

/// The response body. Dropping it ends the stream.
pub(in crate::transport) struct Incoming {
    stream: RecvStream,
    /// None once the response is complete, even if the body is kept.
    in_flight: Option<InFlightRequest>,
    /// The task that still sends the request.
    _upload: Option<AbortOnDropHandle<()>>,
    data_ended: bool,
}

impl Incoming {
    pub(in crate::transport) fn new(
        stream: RecvStream,
        in_flight: InFlightRequest,
        upload: Option<AbortOnDropHandle<()>>,
    ) -> Self {
        Self { stream, in_flight: Some(in_flight), _upload: upload, data_ended: false }
    }

    fn poll_trailers(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        let trailers = ready!(self.stream.poll_trailers(cx)).transpose();
        Poll::Ready(trailers.map(|trailers| {
            let mut trailers = trailers?;
            remove_status_details(&mut trailers);
            Ok(Frame::trailers(trailers))
        }))
    }

    fn poll_data_or_trailers(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        if !self.data_ended {
            if let Some(data) = ready!(self.stream.poll_data(cx)) {
                let data = data?;
                self.stream.flow_control().release_capacity(data.len())?;
                if let Some(request) = &self.in_flight {
                    request.count_received(data.len());
                }
                return Poll::Ready(Some(Ok(Frame::data(data))));
            }
            self.data_ended = true;
        }
        self.poll_trailers(cx)
    }
}

impl HttpBody for Incoming {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let part = ready!(self.poll_data_or_trailers(cx));
        let Some(in_flight) = &self.in_flight else { return Poll::Ready(None) };
        in_flight.mark_received();
        let part = part.map(|part| part.map_err(|error| failure::unavailable(in_flight.failure_cause(error))));
        if !matches!(&part, Some(Ok(frame)) if frame.is_data()) {
            self.in_flight = None;
        }
        Poll::Ready(part)
    }

    fn is_end_stream(&self) -> bool {
        self.stream.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::default()
    }
}

#[cfg(test)]
mod tests;
