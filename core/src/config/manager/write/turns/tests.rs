use futures_util::FutureExt;
use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use super::*;

#[tokio::test(start_paused = true)]
async fn a_write_that_is_not_polled_holds_up_no_other_for_ever() {
    let turns = Turns::default();
    let first = turns.take().await;
    let mut paused = pin!(turns.take());
    assert!(paused.as_mut().now_or_never().is_none());
    drop(first);
    assert!(timeout(TURN_TIMEOUT * 3, turns.take()).await.is_ok());
}

/// When each of ten writes that are called at once begins, if each lasts for `duration`.
async fn beginnings(duration: Duration) -> Vec<Duration> {
    let turns = Turns::default();
    let called = Instant::now();
    let write = async |_| {
        let _turn = turns.take().await;
        let began = called.elapsed();
        sleep(duration).await;
        began
    };
    join_all((0..10).map(write)).await
}

#[tokio::test(start_paused = true)]
async fn quick_writes_take_turns_however_long_the_queue_is() {
    let duration = TURN_TIMEOUT / 2;
    assert_eq!(beginnings(duration).await, (0..10).map(|ahead| duration * ahead).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn in_an_outage_the_waits_do_not_add_up() {
    assert_eq!(beginnings(Duration::from_secs(8)).await[1..], [TURN_TIMEOUT; 9]);
}
