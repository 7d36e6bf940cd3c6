//! The harness's own runtime. Proxies continue to run on it if a test blocks its own runtime or pauses its clock.

use std::sync::LazyLock;

use tokio::runtime::{Builder, Runtime};

static HARNESS: LazyLock<Runtime> = LazyLock::new(|| {
    Builder::new_multi_thread()
        .worker_threads(1)
        .thread_name("harness")
        .enable_all()
        .build()
        .expect("a runtime for the harness")
});

/// The runtime on which proxies run.
pub(crate) fn harness_runtime() -> &'static Runtime {
    &HARNESS
}
