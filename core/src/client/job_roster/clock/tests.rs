use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;

use tokio::task::{LocalSet, spawn_local};

use super::*;

const HOUR_MS: u64 = 3_600_000;

/// How often a job that is due in an hour is polled in a minute. `event` happens when it has begun to sleep.
async fn polls_in_a_minute(event: impl FnOnce(&ClockWatch)) -> u32 {
    let clock = Arc::new(ClockWatch::default());
    let checking = Arc::clone(&clock);
    tokio::spawn(async move { checking.run().await });
    let polls = Rc::new(Cell::new(0));
    let (counted, sleeping) = (Rc::clone(&polls), Arc::clone(&clock));
    let job = async move {
        let mut sleep = pin!(sleeping.sleep_between(0, now() + HOUR_MS));
        poll_fn(|cx| {
            counted.set(counted.get() + 1);
            sleep.as_mut().poll(cx)
        })
        .await;
    };
    LocalSet::new()
        .run_until(async {
            spawn_local(job);
            sleep(Duration::from_millis(1)).await;
            event(&clock);
            sleep(Duration::from_secs(60)).await;
        })
        .await;
    polls.get()
}

#[tokio::test(start_paused = true)]
async fn a_waiting_job_is_not_woken() {
    assert_eq!(polls_in_a_minute(|_| {}).await, 1);
}

#[tokio::test(start_paused = true)]
async fn jobs_are_woken_once_if_the_clock_has_left_the_times_of_any() {
    assert_eq!(polls_in_a_minute(|clock| clock.narrow(0..now() - HOUR_MS)).await, 2);
    assert_eq!(polls_in_a_minute(|clock| clock.narrow(now() + HOUR_MS..u64::MAX)).await, 2);
}
