//! A failure is excused only by a stall that was measured.

use std::time::Duration;

use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::{SHORT_WAIT, without_timers};
use tokio::time::sleep;

#[tokio::test]
async fn a_frozen_server_is_a_stall() {
    let server = Server::plain().await;
    server.freeze();
    // Several sleeps, so that the measurement gets its turns even if all timers are late.
    let waiting = async {
        for _ in 0..8 {
            sleep(SHORT_WAIT / 2).await;
        }
    };
    assert_eq!(server.measure_stalls(SHORT_WAIT, waiting).await, ((), true));
}

#[tokio::test]
async fn a_server_that_responds_within_the_limit_is_no_stall() {
    let server = Server::plain().await;
    assert_eq!(server.measure_stalls(Duration::from_secs(600), sleep(SHORT_WAIT)).await, ((), false));
}

#[tokio::test]
#[should_panic = "a real fault"]
async fn a_failure_without_a_stall_fails_the_test() {
    let server = Server::plain().await;
    without_timers(server.check_unless_stalled(async || panic!("a real fault"))).await;
}
