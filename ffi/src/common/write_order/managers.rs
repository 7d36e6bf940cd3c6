//! Makes closing a client wait for the `_async` writes of its managers, and counts those that it does not store.
//!
//! A manager keeps an order of its own. In that of its client, queued writes would have other timeouts.

use gocore_etcd_core::Error;
use gocore_etcd_core::bridge::{is_closing, queue_write};

use super::{Work, WriteOrder};

impl WriteOrder {
    /// Makes closing this client wait for the write of a manager. Closing fails if the write outlasts that wait, or if
    /// it ends with an error for which `fails_close` is true.
    pub(crate) fn await_at_close(
        &self,
        write: Work<()>,
        fails_close: impl FnOnce(&Error) -> bool + Send + 'static,
    ) -> Work<()> {
        let Some(client) = self.client.as_ref().filter(|client| !is_closing(client)) else { return write };
        self.lock().unstored_of_managers += 1;
        let counted = Counted(Some(self.clone()));
        Box::pin(queue_write(client, async move {
            let result = write.await;
            counted.end(result.as_ref().is_err_and(fails_close));
            result
        }))
    }

    /// The part of the error of `close` about these writes. Each is reported once.
    pub(super) fn take_unstored_of_managers(&self) -> Option<String> {
        let why = "failed, or still waited for etcd, a validator or the function of an update";
        match std::mem::take(&mut self.lock().unstored_of_managers) {
            0 => None,
            1 => Some(format!("1 write of settings may not be stored: it {why}")),
            count => Some(format!("{count} writes of settings may not be stored: they {why}")),
        }
    }
}

/// Counts a write until it is dropped. That also happens if its call is refused, and it never starts.
struct Counted(Option<WriteOrder>);

impl Counted {
    fn end(mut self, stays_counted: bool) {
        self.0.take_if(|_| stays_counted);
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        if let Some(order) = &self.0 {
            let mut state = order.lock();
            // Closing may have reported it already.
            state.unstored_of_managers = state.unstored_of_managers.saturating_sub(1);
        }
    }
}
