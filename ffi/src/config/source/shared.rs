//! What the handle of a source shares with its managers, watches and calls, and how the last of them frees it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use gocore_etcd_core::bridge::{Span, Timeout, new_error};
use gocore_etcd_core::{Document, ErrorKind, EtcdSource, FileSource, Result, Source};
use settings::custom::CustomSource;

use crate::common::args::{Handle, optional_handle, parse_timeout};
use crate::common::background::Background;
use crate::common::entry_point::ffi_call_without_status;
use crate::common::executor::subscriber::Subscriber;
use crate::common::out;
use crate::common::write_order::{Write, WriteOrder};

pub(crate) struct SourceShared {
    pub(crate) location: Location,
    pub(crate) background: Arc<Background>,
    /// That of its client, if it is in etcd.
    pub(crate) writes: WriteOrder,
    pub(crate) is_optional: AtomicBool,
}

pub(crate) enum Location {
    Etcd(EtcdSource),
    File(FileSource),
    Custom(CustomSource, CustomCallbacks),
}

/// The subscription that runs the callbacks of a custom source. It ends with the [`SourceShared`], which is shared by
/// all that may use the source: its handle, its managers, its watches and its calls in flight.
pub(crate) struct CustomCallbacks(pub(crate) Arc<Subscriber>);

impl Drop for CustomCallbacks {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

/// Frees a handle, whose content `free_last` gets unless a call still uses it.
/// Then waits for the callbacks of those of its custom sources that nothing else uses.
pub(crate) fn free_and_wait<T: Handle>(
    handle: *mut T,
    sources: impl FnOnce(Arc<T::Shared>) -> Vec<Arc<SourceShared>>,
    free_last: fn(T::Shared),
) {
    let op = "config.free";
    let callbacks_of = |source: Arc<SourceShared>| match &source.location {
        Location::Custom(_, callbacks) => Some(callbacks.0.clone()),
        _ => None,
    };
    let callbacks: Result<Vec<_>> = ffi_call_without_status(op, || {
        let shared = optional_handle(op, handle);
        out::free(handle);
        let Some(shared) = shared? else { return Ok(Vec::new()) };
        let callbacks = sources(shared.clone()).into_iter().filter_map(callbacks_of).collect();
        Arc::into_inner(shared).into_iter().for_each(free_last);
        Ok(callbacks)
    });
    // A forked child has no callbacks, and inside a callback this does not wait.
    for unused in callbacks.iter().flatten().filter(|callbacks| callbacks.cancelled().is_cancelled()) {
        drop(ffi_call_without_status(op, || unused.cancel_wait(op, Timeout::Never)));
    }
}

impl SourceShared {
    /// The `Background` of the source's client. None if the source is not in etcd.
    pub(crate) fn client_background(&self) -> Option<&Arc<Background>> {
        matches!(self.location, Location::Etcd(_)).then_some(&self.background)
    }

    pub(crate) fn in_etcd(&self) -> Option<&EtcdSource> {
        if let Location::Etcd(source) = &self.location { Some(source) } else { None }
    }

    /// What a manager or a watch keeps, so that the callbacks of a custom source continue.
    pub(crate) fn if_custom(self: Arc<Self>) -> Option<Arc<Self>> {
        matches!(self.location, Location::Custom(..)).then_some(self)
    }

    pub(crate) fn source(&self) -> Box<dyn Source> {
        let is_optional = self.is_optional.load(Ordering::Relaxed);
        match &self.location {
            Location::Etcd(source) => Box::new(source.clone().optional(is_optional)),
            Location::File(source) => Box::new(source.clone().optional(is_optional)),
            Location::Custom(source, _) => Box::new(source.clone().optional(is_optional)),
        }
    }

    /// Prepares a write. All writes of a source count as writes of one key. `send` gets what is left of `timeout`.
    pub(crate) fn write<T, F: Future<Output = Result<T>> + Send + 'static>(
        self: &Arc<Self>,
        op: &'static str,
        timeout: Timeout,
        send: impl FnOnce(Arc<Self>, Timeout) -> F + Send + 'static,
    ) -> Write<T> {
        let source = self.clone();
        self.writes.write(op, Span::of_key(self.source().name()), timeout, move |left| send(source, left))
    }

    /// Loads the document, blocking the calling thread.
    pub(super) fn load(&self, op: &'static str, timeout_ms: i64) -> Result<Document> {
        let (source, timeout) = self.with_timeout(parse_timeout(op, timeout_ms)?);
        self.background.wait(op, timeout, async move { source.load().await })
    }

    /// The source in etcd for one call, which enforces the timeout itself.
    pub(crate) fn etcd_source(&self, op: &'static str, timeout: Timeout) -> Result<EtcdSource> {
        match (&self.location, timeout.for_request()) {
            (Location::Etcd(source), Some(timeout)) => Ok(source.clone().with_timeout(timeout)),
            (Location::Etcd(source), None) => Ok(source.clone()),
            (Location::File(_), _) => Err(new_error(ErrorKind::Unsupported, op, "a file has no history")),
            (Location::Custom(..), _) => Err(new_error(ErrorKind::Unsupported, op, "a custom source has no history")),
        }
    }

    /// The source for one call, and the timeout for waiting. A source in etcd enforces the timeout itself, so that its
    /// error can report whether a write may have been applied.
    pub(crate) fn with_timeout(&self, timeout: Timeout) -> (Box<dyn Source>, Timeout) {
        match (&self.location, timeout.for_request()) {
            (Location::Etcd(source), Some(timeout)) => (Box::new(source.clone().with_timeout(timeout)), Timeout::Never),
            (Location::Etcd(_), None) => (self.source(), Timeout::Never),
            (Location::File(_) | Location::Custom(..), _) => (self.source(), timeout),
        }
    }
}
