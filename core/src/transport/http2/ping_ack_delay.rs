//! A stream that delays the acknowledgement of a ping by one tick of tokio's scheduler.
//!
//! Go's gRPC server sends a ping whenever it receives a message, to measure the bandwidth. For a get, that ping arrives
//! with the response. Acknowledging it at once costs a system call, and work for the server, before the caller gets its
//! response. After one tick, the acknowledgement is usually sent with the next request.

use std::future::Future;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The frame header of a ping acknowledgement: length 8, type PING, flag ACK, stream 0.
const ACK: [u8; 9] = [0, 0, 8, 6, 1, 0, 0, 0, 0];

pub(in crate::transport) struct DelayedPingAck<S> {
    inner: S,
    has_waited: bool,
}

impl<S> DelayedPingAck<S> {
    pub(in crate::transport) fn new(inner: S) -> Self {
        Self { inner, has_waited: false }
    }

    /// Returns Pending for one tick if `bytes` holds nothing but an acknowledgement. h2 keeps the bytes and appends
    /// whatever else it has to send by then.
    fn poll_delay(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<()> {
        let waits = bytes.len() == ACK.len() + 8 && bytes.starts_with(&ACK) && !self.has_waited;
        self.has_waited = waits;
        // Polled once, `yield_now` wakes this task after all others that are ready and after a check for new input.
        if waits { pin!(tokio::task::yield_now()).poll(cx) } else { Poll::Ready(()) }
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for DelayedPingAck<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        ready!(self.poll_delay(cx, bytes));
        Pin::new(&mut self.inner).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if let [bytes] = slices {
            ready!(self.poll_delay(cx, bytes));
        }
        Pin::new(&mut self.inner).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for DelayedPingAck<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_read(cx, buf)
    }
}
