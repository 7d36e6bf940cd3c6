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

#[tokio::test(start_paused = true)]
async fn a_write_with_a_short_timeout_waits_for_a_third_of_it_for_each_turn() {
    let (turns, limit) = (Turns::default(), Duration::from_millis(300));
    let (slow, called) = (turns.take().await, Instant::now());
    Deadline::after(limit).scope(turns.take()).await;
    assert!((limit / 4..=limit / 3).contains(&called.elapsed()), "{:?}", called.elapsed());
    drop(slow);

    // Quick turns do not add up to that limit.
    let write = async |_| {
        let turn = Deadline::after(limit).scope(turns.take()).await;
        sleep(limit / 10).await;
        turn.head_of_queue.is_some()
    };
    assert_eq!(join_all((0..8).map(write)).await, [true; 8]);
}

#[tokio::test(start_paused = true)]
async fn writes_that_an_overdue_turn_has_released_take_turns_again_after_a_conflict() {
    let (turns, called) = (Turns::default(), Instant::now());
    let (pause, duration) = (TURN_TIMEOUT * 2, TURN_TIMEOUT / 10);
    let _never_ends = turns.take().await;
    let write = async |at: u32| {
        let turn = turns.take().await;
        tokio::time::sleep_until(called + pause + Duration::from_millis(at.into())).await;
        let _turn = turns.after_conflict(turn).await;
        let began = called.elapsed();
        sleep(duration).await;
        began
    };
    assert_eq!(join_all((0..10).map(write)).await, (0..10).map(|ahead| pause + duration * ahead).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn a_conflict_does_not_cost_a_write_its_turn() {
    let turns = Turns::default();
    let first = turns.take().await;
    let mut second = pin!(turns.take());
    assert!(second.as_mut().now_or_never().is_none());
    assert!(turns.after_conflict(first).now_or_never().is_some_and(|turn| turn.head_of_queue.is_some()));
}
