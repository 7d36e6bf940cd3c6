//! The runtime in which a client spawns its tasks.
//!
//! Tokio keeps the file descriptors of a runtime that has ended until its last handle is dropped. A closed client in C
//! or Python must have none, so all clients of a runtime share one handle, which is replaced at its end.

use std::sync::Arc;

use arc_swap::ArcSwap;
use tokio::runtime;
use tokio::task::JoinHandle;

tokio::task_local! {
    static SHARED: Handle;
}

#[derive(Clone, Debug)]
pub(crate) struct Handle(Arc<ArcSwap<runtime::Handle>>);

impl Handle {
    pub(crate) fn new(handle: runtime::Handle) -> Self {
        Self(Arc::new(ArcSwap::from_pointee(handle)))
    }

    pub(crate) fn current() -> Self {
        SHARED.try_with(Self::clone).unwrap_or_else(|_| Self::new(runtime::Handle::current()))
    }

    pub(crate) fn spawn<T: Send + 'static>(&self, task: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
        self.0.load().spawn(task)
    }

    /// Makes this the [`current`](Self::current) handle of `work`.
    #[cfg(feature = "bridge")]
    pub(crate) fn scope<F: Future>(&self, work: F) -> impl Future<Output = F::Output> + use<F> {
        SHARED.scope(self.clone(), work)
    }

    /// For a runtime that has ended: replaces it in all clones with one that has ended too, and never had descriptors.
    #[cfg(feature = "bridge")]
    pub(crate) fn release(&self) {
        // Never fails: without I/O, it needs nothing from the system.
        if let Ok(empty) = runtime::Builder::new_current_thread().build() {
            let handle = empty.handle().clone();
            empty.shutdown_background();
            self.0.store(Arc::new(handle));
        }
    }
}
