//! The flow-control window of a connection's streams: how much unread data one may have before the server waits.
//!
//! It is small until the socket is busy and no renewals share it. So little can queue before the answer to a renewal,
//! even if no other connection can be opened. It never shrinks, so renewals do not return to a socket that was busy.

use std::future::poll_fn;
use std::pin::Pin;

use bytes::Bytes;
use h2::client::Connection;
use tokio::io::{AsyncRead, AsyncWrite};

use super::liveness::Liveness;

pub(super) const SMALL_WINDOW: u32 = 64 << 10;
/// A watch that catches up receives megabytes at once.
const LARGE_WINDOW: u32 = 4 << 20;

/// Runs `connection`, which began with the small window, until it ends.
pub(super) async fn run_with_growing_window<T: AsyncRead + AsyncWrite + Unpin>(
    mut connection: Connection<T, Bytes>,
    liveness: &Liveness,
) -> Result<(), h2::Error> {
    let may_grow = async {
        liveness.load.wait_until_busy().await;
        liveness.renewals.wait_until_none().await;
    };
    tokio::select! {
        biased;
        ended = &mut connection => return ended,
        () = may_grow => {}
    }
    let mut has_grown = false;
    poll_fn(|cx| {
        let ended = Pin::new(&mut connection).poll(cx);
        // This fails until the server has acknowledged the first settings.
        if !has_grown && ended.is_pending() && connection.set_initial_window_size(LARGE_WINDOW).is_ok() {
            has_grown = true;
            // The next poll sends the new settings.
            cx.waker().wake_by_ref();
        }
        ended
    })
    .await
}
