use std::ptr;
use std::sync::mpsc::{RecvTimeoutError, TryRecvError};
use std::sync::{OnceLock, mpsc};
use std::time::Duration;

use futures_util::stream;
use gocore_etcd_core::bridge::Runtime;

use super::*;
use crate::common::executor::CallbackExecutor;
use crate::common::executor::dispatch::Queue;

/// The subscription is cancelled after the dispatching thread has begun to take the second event.
#[test]
fn no_callback_begins_after_cancelling_has_returned() {
    let queue = Arc::new(Queue::new("test").expect("a file descriptor"));
    let executor = CallbackExecutor::Dispatch(queue.clone());
    let background = Background::new(Runtime::shared("test").expect("a runtime"), executor);
    let subscription = Arc::new(OnceLock::<Arc<Subscriber>>::new());
    let cancelling = subscription.clone();
    let source = stream::iter(1..).map(move |event| {
        if event == 2 {
            cancelling.get().expect("set before the first callback").cancel();
        }
        Ok(event)
    });
    let (sender, events) = mpsc::channel();
    let call = move |_: &UserData, event| sender.send(event).expect("the receiver exists");
    let on_subscribed = |subscriber| assert!(subscription.set(subscriber).is_ok());
    subscribe("test", &background, source, UserData::new(ptr::null_mut(), None), call, on_subscribed)
        .expect("a thread");
    let mut received = Vec::new();
    loop {
        match events.try_recv() {
            Ok(event) => received.push(event),
            Err(TryRecvError::Empty) => assert_eq!(queue.dispatch(1, Timeout::After(Duration::from_secs(60))), 1),
            // The subscription has ended and dropped its callback.
            Err(TryRecvError::Disconnected) => break,
        }
    }
    assert!(matches!(received[..], [Ok(1)]), "{received:?}");
}

/// The source always has another event, like a source that has buffered many.
#[test]
fn no_callback_begins_once_closing_has_started() {
    let queue = Arc::new(Queue::new("test").expect("a file descriptor"));
    let executor = CallbackExecutor::Dispatch(queue.clone());
    let background = Background::new(Runtime::shared("test").expect("a runtime"), executor);
    let (closing, (sender, events)) = (background.closing.clone(), mpsc::channel());
    let call = move |_: &UserData, event: Result<i32>| {
        closing.cancel();
        sender.send(event.ok()).expect("the receiver exists");
    };
    let (source, user_data) = (stream::iter(1..=3).map(Ok), UserData::new(ptr::null_mut(), None));
    subscribe("test", &background, source, user_data, call, drop).expect("a thread");
    for _ in 0..2 {
        assert_eq!(queue.dispatch(1, Timeout::After(Duration::from_secs(60))), 1);
    }
    assert_eq!([events.try_recv(), events.try_recv()], [Ok(Some(1)), Err(TryRecvError::Disconnected)]);
}

/// The handler is not dropped until the application dispatches, but the source is.
#[test]
fn cancelling_ends_the_source_at_once_also_while_nobody_dispatches() {
    let queue = Arc::new(Queue::new("test").expect("a file descriptor"));
    let background = Background::new(Runtime::shared("test").expect("a runtime"), CallbackExecutor::Dispatch(queue));
    let (drop_guard, ended) = mpsc::channel::<()>();
    let source = stream::iter(1..).map(move |event| {
        let _drop_guard = &drop_guard;
        Ok(event)
    });
    let subscription = OnceLock::<Arc<Subscriber>>::new();
    let on_subscribed = |subscriber| assert!(subscription.set(subscriber).is_ok());
    let user_data = UserData::new(ptr::null_mut(), None);
    subscribe("test", &background, source, user_data, |_, _| unreachable!("nobody dispatches"), on_subscribed)
        .expect("a thread");
    assert_eq!(ended.try_recv(), Err(TryRecvError::Empty));
    subscription.get().expect("set by on_subscribed").cancel();
    assert_eq!(ended.recv_timeout(Duration::from_secs(60)), Err(RecvTimeoutError::Disconnected));
}
