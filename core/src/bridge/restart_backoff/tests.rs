use tokio::time::{Instant, advance};

use super::*;

/// Simulates one run of a task that lasts for the given duration, and returns the pause that follows it.
async fn pause_after(backoff: &mut RestartBackoff, run: Duration) -> Duration {
    backoff.begin_run();
    advance(run).await;
    let ended = Instant::now();
    backoff.pause_after_short_run().await;
    ended.elapsed()
}

#[tokio::test(start_paused = true)]
async fn the_backoff_grows_after_short_runs_and_a_long_run_resets_it() {
    let shortest = Duration::from_millis(50);
    let mut backoff = RestartBackoff::new(shortest, Duration::from_secs(2));
    for expected in [shortest, shortest * 2, shortest * 4] {
        let pause = pause_after(&mut backoff, Duration::from_secs(1)).await;
        assert!(pause >= expected.mul_f64(0.89) && pause <= expected.mul_f64(1.12), "{pause:?}");
    }
    assert_eq!(pause_after(&mut backoff, Duration::from_secs(2)).await, Duration::ZERO);
    assert!(pause_after(&mut backoff, Duration::ZERO).await < shortest * 2);
}
