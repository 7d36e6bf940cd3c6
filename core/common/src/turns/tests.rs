use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::FutureExt;
use futures_util::future::join_all;

use super::*;

/// Spends the whole budget, and counts that.
async fn large_work(done: Arc<AtomicUsize>) {
    in_turns(async {
        std::thread::sleep(BUDGET);
        done.fetch_add(1, Ordering::Relaxed);
    })
    .await;
}

#[tokio::test]
async fn a_task_that_is_ready_does_not_wait_for_all_large_work() {
    let done = Arc::new(AtomicUsize::new(0));
    let large: Vec<_> = (0..8).map(|_| tokio::spawn(large_work(done.clone()))).collect();
    let seen = done.clone();
    let renewal = tokio::spawn(async move { seen.load(Ordering::Relaxed) });
    // One, unless this thread loses the processor during a pause.
    assert!(renewal.await.unwrap() < large.len());
    join_all(large).await;
    assert_eq!(done.load(Ordering::Relaxed), 8);
}

#[test]
fn a_pause_ends_although_the_future_that_began_it_is_dropped() {
    assert!(large_work(Arc::default()).now_or_never().is_some());
    assert_eq!(in_turns(async { 1 }).now_or_never(), None);
    std::thread::sleep(PAUSE);
    assert_eq!(in_turns(async { 1 }).now_or_never(), Some(1));
}

#[test]
fn a_new_budget_ends_a_pause() {
    assert!(large_work(Arc::default()).now_or_never().is_some());
    renew_budget();
    assert_eq!(in_turns(async { 1 }).now_or_never(), Some(1));
}
