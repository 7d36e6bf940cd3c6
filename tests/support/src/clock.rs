//! tokio's paused clock.

/// Keeps tokio's paused clock from advancing while the library reads or writes a file for this thread. tokio advances
/// it whenever all tasks wait, except during `spawn_blocking`.
pub fn hold_during_blocking_work() {
    common::blocking::WRAP_JOB.set(Some(|job| {
        let (running, ended) = std::sync::mpsc::channel::<()>();
        tokio::task::spawn_blocking(move || ended.recv());
        Box::new(move || {
            job();
            drop(running);
        })
    }));
}
