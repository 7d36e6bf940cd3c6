//! What C and Python need of views: their getters wait for the first read, and convert a key once for each change.

pub use crate::kv::kv_view::SharedKeys;
use crate::{KvView, Result, ServiceView};

/// A view of keys or of a service.
pub trait View: Clone + Send + 'static {
    /// Whether a getter should [wait](Self::wait_for_first_read). Once false, it stays false.
    fn is_loading(&self) -> bool;

    /// Waits until the first read has succeeded or was denied, all endpoints have failed, the client closes, or a
    /// request timeout has passed since the view was created.
    fn wait_for_first_read(self) -> impl Future<Output = ()> + Send + 'static;
}

impl View for KvView {
    fn is_loading(&self) -> bool {
        self.reader().is_loading()
    }

    async fn wait_for_first_read(self) {
        self.reader().wait_for_first_read().await;
    }
}

impl View for ServiceView {
    fn is_loading(&self) -> bool {
        self.reader().is_loading()
    }

    async fn wait_for_first_read(self) {
        self.reader().wait_for_first_read().await;
    }
}

/// As [`KvView::list`], for a caller that has the keys of the `known` version.
///
/// # Errors
/// The same.
pub fn shared_keys(view: &KvView, known: Option<u64>) -> Result<SharedKeys> {
    view.shared_keys(known)
}
