//! A TLS stream that reports the server's alert as the reason when the server closed the connection.
//!
//! In TLS 1.3 the client finishes the handshake first. A server that refuses the client certificate then sends an alert
//! and closes the connection. So a write may fail with a broken pipe before the alert was read.

use std::io::{self, ErrorKind, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The limit on reads while looking for the alert. Data that the server sent before the alert is discarded, because the
/// connection is lost anyway.
const MAX_READS: usize = 64;

pub(super) struct TlsAlertStream<S>(S);

impl<S: AsyncRead + AsyncWrite + Unpin> TlsAlertStream<S> {
    pub(super) fn new(stream: S) -> Self {
        Self(stream)
    }

    /// Returns `result`, or the alert if `result` says that the connection was closed.
    fn or_alert<T>(&mut self, cx: &mut Context<'_>, result: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        let closed = |error: &io::Error| matches!(error.kind(), ErrorKind::BrokenPipe | ErrorKind::ConnectionReset);
        match result {
            Poll::Ready(Err(error)) if closed(&error) => Poll::Ready(Err(self.alert(cx).unwrap_or(error))),
            result => result,
        }
    }

    /// Reads the data that has already arrived, and returns the server's TLS alert if there is one.
    fn alert(&mut self, cx: &mut Context<'_>) -> Option<io::Error> {
        for _ in 0..MAX_READS {
            let mut bytes = [0; 1024];
            let mut buf = ReadBuf::new(&mut bytes);
            match Pin::new(&mut self.0).poll_read(cx, &mut buf) {
                Poll::Ready(Ok(())) if !buf.filled().is_empty() => {}
                // rustls reports an alert as `InvalidData`.
                Poll::Ready(Err(error)) => return (error.kind() == ErrorKind::InvalidData).then_some(error),
                _ => return None,
            }
        }
        None
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for TlsAlertStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.0).poll_write(cx, bytes);
        self.or_alert(cx, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.0).poll_write_vectored(cx, slices);
        self.or_alert(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.0.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.0).poll_flush(cx);
        self.or_alert(cx, flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for TlsAlertStream<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buf)
    }
}

#[cfg(test)]
mod tests;
