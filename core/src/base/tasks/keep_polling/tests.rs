//! The work advances without its caller, and ends with it.

use std::time::Duration;

use futures_util::FutureExt;
use tokio::sync::oneshot::{self, error::TryRecvError};
use tokio::task::yield_now;
use tokio::time::timeout;

use super::Tasks;

#[tokio::test(start_paused = true)]
async fn the_work_finishes_while_its_caller_is_not_polled() {
    let (tasks, (finish, finished)) = (Tasks::new(), oneshot::channel());
    let mut call = Box::pin(tasks.keep_polling(yield_now().map(|()| finish.send(())).boxed()));
    assert!(call.as_mut().now_or_never().is_none());
    timeout(Duration::from_secs(1), finished).await.unwrap().unwrap();
    assert_eq!(call.await, Some(Ok(())));
}

#[tokio::test]
async fn the_work_is_dropped_together_with_its_caller() {
    let (tasks, (finish, mut finished)) = (Tasks::new(), oneshot::channel());
    assert!(tasks.keep_polling(yield_now().map(|()| finish.send(())).boxed()).now_or_never().is_none());
    assert_eq!(finished.try_recv(), Err(TryRecvError::Closed));
}

#[tokio::test]
#[should_panic(expected = "in the work")]
async fn a_panic_reaches_the_caller() {
    Tasks::new().keep_polling::<()>(yield_now().map(|()| panic!("in the work")).boxed()).await;
}
