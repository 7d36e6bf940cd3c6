//! Watches, observers and other sources of changes as a [`Stream`].

use std::fmt;
use std::pin::Pin;
use std::sync::{Mutex, PoisonError};
use std::task::{Context, Poll};

use futures_core::{FusedStream, Stream};
use futures_util::stream::{BoxStream, Fuse, StreamExt, unfold};

use crate::error::{ErrorKind, Result};
use crate::sync::locked;

/// What `into_stream` returns: the results of a watch's `next`, as a [`Stream`] that is `Send` and `Unpin`.
///
/// It ends when the client is closed, without the error Closed, and after the error Compacted of a lossless watch.
/// After any other error it continues. No item is lost if the future that waits for it is dropped.
///
/// The stream of `ManagerChanges` ends only when the manager is dropped or reset,
/// because its sources need not have a client.
///
/// # Examples
#[cfg_attr(not(doctest), doc = include_str!("examples/event_stream.md"))]
#[must_use = "the watch ends when its stream is dropped"]
pub struct EventStream<T>(
    /// The mutex only makes the stream `Sync`. Polling does not lock it.
    Mutex<Fuse<BoxStream<'static, T>>>,
);

/// The results of `next` until the first None. `next` also gives `source` back.
pub fn new<T, S, F>(source: S, next: fn(S) -> F) -> EventStream<T>
where
    T: 'static,
    S: Send + 'static,
    F: Future<Output = Option<(T, S)>> + Send + 'static,
{
    EventStream(Mutex::new(unfold(source, next).boxed().fuse()))
}

/// The results of `next` until an error says that no other follows. `next` also gives `source` back.
pub fn of_results<T, S, F>(source: S, next: fn(S) -> F) -> EventStream<Result<T>>
where
    T: 'static,
    S: Send + 'static,
    F: Future<Output = (Result<T>, S)> + Send + 'static,
{
    new(Some((source, next)), |state| async move {
        let (source, next) = state?;
        match next(source).await {
            (Err(error), _) if error.kind() == ErrorKind::Closed => None,
            (Err(error), _) if error.kind() == ErrorKind::Compacted => Some((Err(error), None)),
            (result, source) => Some((result, Some((source, next)))),
        }
    })
}

impl<T> Stream for EventStream<T> {
    type Item = T;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<T>> {
        self.get_mut().0.get_mut().unwrap_or_else(PoisonError::into_inner).poll_next_unpin(context)
    }
}

impl<T> FusedStream for EventStream<T> {
    fn is_terminated(&self) -> bool {
        locked(&self.0).is_terminated()
    }
}

impl<T> fmt::Debug for EventStream<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EventStream").finish_non_exhaustive()
    }
}
