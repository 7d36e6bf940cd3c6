use std::pin::pin;

use futures_util::FutureExt;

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
