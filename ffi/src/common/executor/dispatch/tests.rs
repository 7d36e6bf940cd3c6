use std::ptr;
use std::sync::{Arc, mpsc};

use futures_util::{StreamExt, stream};
use gocore_etcd_core::bridge::Runtime;

use super::*;
use crate::common::background::Background;
use crate::common::callback::stream::subscribe;
use crate::common::callback::user_data::UserData;
use crate::common::executor::CallbackExecutor;

/// A queue with a subscription for which this many events wait.
fn with_backlog(events: usize, callback: fn(&Queue)) -> (Arc<Queue>, Background) {
    let queue = Arc::new(Queue::new("test").expect("a file descriptor"));
    let executor = CallbackExecutor::Dispatch(queue.clone());
    let background = Background::new(Runtime::shared("test").expect("a runtime"), executor);
    let (source, own) = (stream::iter(0..events).map(Ok).chain(stream::pending()), queue.clone());
    subscribe("test", &background, source, UserData::new(ptr::null_mut(), None), move |_, _| callback(&own), drop)
        .expect("a thread");
    (queue, background)
}

#[test]
fn a_dispatch_without_a_maximum_runs_the_backlog_of_a_subscription() {
    let (queue, _background) = with_backlog(20, |_| {});
    let mut left = 20;
    while left > 0 {
        let began = Instant::now();
        left -= queue.dispatch(0, Timeout::Default);
        assert!(left == 0 || began.elapsed() >= CATCH_UP_TIME, "{left} events were left before the time was up");
    }
}

#[test]
fn a_dispatch_leaves_the_backlog_when_its_time_is_up() {
    let (queue, _background) = with_backlog(3, |_| thread::sleep(CATCH_UP_TIME));
    assert_eq!(queue.dispatch(0, Timeout::Default), 1);
    assert_eq!(queue.dispatch(100, Timeout::Default), 2, "a maximum replaces the time limit");
}

#[test]
fn a_dispatch_keeps_its_maximum_despite_a_backlog() {
    let (queue, _background) = with_backlog(20, |_| {});
    assert_eq!(queue.dispatch(3, Timeout::Default), 3);
}

#[test]
fn without_a_backlog_a_call_that_a_callback_has_started_waits_for_the_next_dispatch() {
    let (queue, _background) = with_backlog(2, |queue| queue.push(Box::new(|| {})));
    assert_eq!(queue.dispatch(2, Timeout::Default), 2, "the first event and its call");
    assert_eq!([0; 3].map(|max| queue.dispatch(max, Timeout::Default)), [1, 1, 0]);
}

#[test]
fn an_urgent_job_runs_before_those_that_are_queued() {
    let (queue, (ran, order)) = (Arc::new(Queue::new("test").expect("a queue")), mpsc::channel());
    let executor = CallbackExecutor::Dispatch(Arc::clone(&queue));
    let job = |name| -> Job {
        let ran = ran.clone();
        Box::new(move || ran.send(name).expect("received"))
    };
    executor.push(job("first"));
    executor.push(job("second"));
    executor.push_urgent(job("loss"));
    assert_eq!(queue.dispatch(0, Timeout::Default), 3);
    assert_eq!(order.try_iter().collect::<Vec<_>>(), ["loss", "first", "second"]);
}
