//! A real shortage of threads affects the whole process, so the tests of C and Python cause it.

use std::cell::Cell;
use std::sync::mpsc;

use super::*;

thread_local! {
    static HOLDS_PAUSED_CLOCK: Cell<bool> = const { Cell::new(true) };
}

/// For unit tests with a paused clock. tokio advances it whenever all tasks wait, except during `spawn_blocking`.
pub(super) fn holding_paused_clock(job: impl FnOnce() + Send) -> impl FnOnce() + Send {
    let (running, ended) = mpsc::channel::<()>();
    if HOLDS_PAUSED_CLOCK.get() {
        tokio::task::spawn_blocking(move || ended.recv());
    }
    move || {
        job();
        drop(running);
    }
}

#[tokio::test]
async fn a_panic_of_the_work_is_an_error() {
    assert!(matches!(run(|| panic!("on purpose")).await, Err::<(), _>(Failure::Panicked)));
    assert_eq!(run(|| 7).await.unwrap(), 7);
}

#[test]
fn a_runtime_shuts_down_while_work_hangs() {
    HOLDS_PAUSED_CLOCK.set(false);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let ((begin, begun), (release, released)) = (oneshot::channel(), mpsc::channel());
    runtime.spawn(run(move || {
        begin.send(()).unwrap();
        released.recv_timeout(Duration::from_secs(60))
    }));
    runtime.block_on(begun).unwrap();
    drop(runtime);
    release.send(()).expect("the work still waits");
}
