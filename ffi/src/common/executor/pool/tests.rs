use std::sync::mpsc::{Sender, channel};
use std::thread::{self, ThreadId};
use std::time::Duration;

use super::*;

/// A job that sends the id of its thread and is followed by `left` jobs like it.
fn job_chain(left: usize, thread_ids: Sender<ThreadId>) -> Job {
    Box::new(move || {
        thread_ids.send(thread::current().id()).expect("waited for");
        if left > 0 {
            push_as_last_action(job_chain(left - 1, thread_ids));
        }
    })
}

#[test]
fn jobs_that_follow_each_other_need_one_thread() {
    let _reservation = ThreadReservation::new("test").expect("a thread");
    let idle = || {
        let state = POOL.get().lock();
        state.idle == state.threads
    };
    while !idle() {
        thread::yield_now();
    }
    let (thread_ids, threads) = channel();
    push(job_chain(1000, thread_ids));
    let mut threads = std::iter::from_fn(|| threads.recv_timeout(Duration::from_secs(10)).ok());
    let first = threads.next().expect("runs");
    assert_eq!(threads.filter(|thread| *thread == first).count(), 1000);
    assert_eq!(POOL.get().lock().threads, 1);
}
