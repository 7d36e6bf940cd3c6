use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::task::Poll;
use std::time::Duration;

use futures_util::stream::{self, StreamExt};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use super::{EventBatch, EventStream};
use crate::base::error::{Error, ErrorKind, Result};
use crate::bridge::{CancelToken, Operation, Runtime, Timeout};

fn runtime() -> Runtime {
    Runtime::shared("test").expect("a thread")
}

/// A stream of the values that are sent.
fn events() -> (UnboundedSender<Result<u32>>, Arc<EventStream<u32>>) {
    let (sender, receiver) = unbounded_channel();
    let source = stream::unfold(receiver, |mut receiver| async move { Some((receiver.recv().await?, receiver)) });
    (sender, Arc::new(EventStream::new(&runtime(), "test", source)))
}

/// Runs `notify_loop` in the background.
fn notify_loop(events: &Arc<EventStream<u32>>) -> (Operation, Receiver<()>) {
    let (notify, notifications) = channel();
    let notified_events = Arc::clone(events);
    let work = async move {
        let on_event = || {
            // Fails only if the test has dropped the receiver.
            let _ = notify.send(());
        };
        notified_events.notify_loop(on_event).await;
        Ok(())
    };
    (Operation::start(&runtime(), "test", Timeout::Never, CancelToken::new(), work, drop), notifications)
}

/// Whether no notification was sent.
fn no_notification(notifications: &Receiver<()>) -> bool {
    // Tasks run in order, so the loop has already sent any notification when this task runs.
    let after = Operation::run(&runtime(), "test", Timeout::Never, CancelToken::new(), async { Ok(()) });
    after.is_ok() && notifications.try_recv().is_err()
}

fn values(taken: EventBatch<u32>) -> (Vec<u32>, bool) {
    (taken.events.into_iter().map(|event| event.expect("a value")).collect(), taken.is_over)
}

const WAIT_TIMEOUT: Duration = Duration::from_secs(10);

#[test]
fn a_consumer_takes_all_events_and_is_notified_of_the_next() {
    let (sender, events) = events();
    let (_notifier, notifications) = notify_loop(&events);
    assert_eq!(values(events.take(10)), (vec![], false));
    assert!(events.request_notification());
    for value in 0..5 {
        sender.send(Ok(value)).expect("open");
    }
    notifications.recv_timeout(WAIT_TIMEOUT).expect("notified");
    assert!(no_notification(&notifications), "one notification for any number of events");
    assert_eq!(values(events.take(3)), (vec![0, 1, 2], false));
    assert!(!events.request_notification(), "there is more already");
    assert_eq!(values(events.take(3)), (vec![3, 4], false));
    assert!(events.request_notification());
    drop(sender);
    notifications.recv_timeout(WAIT_TIMEOUT).expect("notified of the end");
    assert_eq!(values(events.take(3)), (vec![], true));
    assert!(!events.request_notification(), "nothing follows");
}

#[test]
fn a_wait_before_the_notify_loop_starts_is_notified() {
    let (sender, events_that_are_there) = events();
    sender.send(Ok(1)).expect("open");
    assert!(!events_that_are_there.request_notification(), "there is one already");
    for event_comes_first in [false, true] {
        let (sender, events) = events();
        assert!(events.request_notification());
        if event_comes_first {
            sender.send(Ok(1)).expect("open");
        }
        let (_notifier, notifications) = notify_loop(&events);
        if !event_comes_first {
            sender.send(Ok(1)).expect("open");
        }
        notifications.recv_timeout(WAIT_TIMEOUT).expect("notified");
        assert_eq!(values(events.take(10)), (vec![1], false));
    }
}

#[test]
fn without_a_wait_there_is_no_notification() {
    let (sender, events) = events();
    let (_notifier, notifications) = notify_loop(&events);
    sender.send(Ok(1)).expect("open");
    assert!(no_notification(&notifications));
    assert_eq!(values(events.take(10)), (vec![1], false));
    sender.send(Ok(2)).expect("open");
    assert!(no_notification(&notifications));
    assert!(!events.request_notification(), "it is there already");
    assert!(no_notification(&notifications));
    assert_eq!(values(events.take(10)), (vec![2], false));
}

#[test]
fn waiting_consumes_no_event_even_when_the_notify_loop_ends() {
    let (sender, events) = events();
    let (notifier, notifications) = notify_loop(&events);
    assert!(events.request_notification());
    notifier.cancel();
    assert!(notifications.recv_timeout(WAIT_TIMEOUT).is_err(), "it has ended");
    sender.send(Ok(1)).expect("open");
    let (_notifier, notifications) = notify_loop(&events);
    notifications.recv_timeout(WAIT_TIMEOUT).expect("notified");
    assert!(!events.request_notification(), "the event was not taken");
    assert_eq!(values(events.take(10)), (vec![1], false));
}

/// Taking events on the consumer's thread must not leave the source without a task to wake.
#[test]
fn the_notify_loop_is_woken_whichever_thread_polled_last() {
    let (sender, events) = events();
    let (_notifier, notifications) = notify_loop(&events);
    for round in 0..1000 {
        assert!(events.request_notification());
        assert_eq!(values(events.take(10)), (vec![], false));
        sender.send(Ok(round)).expect("open");
        notifications.recv_timeout(WAIT_TIMEOUT).expect("notified");
        assert_eq!(values(events.take(10)), (vec![round], false));
    }
}

/// Each event arrives exactly once, whatever the order in which the threads run. `wait` is called whenever the consumer
/// finds nothing, and returns whether a notification will come.
fn assert_gets_everything(count: u32, wait: impl Fn(&EventStream<u32>) -> bool) {
    let (sender, events) = events();
    let (_notifier, notifications) = notify_loop(&events);
    let writer = std::thread::spawn(move || {
        for value in 0..count {
            sender.send(Ok(value)).expect("open");
            if value % 1000 == 0 {
                std::thread::yield_now();
            }
        }
    });
    let mut seen = 0;
    loop {
        let (taken, is_over) = values(events.take(7));
        for value in taken {
            assert_eq!(value, seen);
            seen += 1;
        }
        if is_over {
            break;
        }
        if wait(&events) {
            notifications.recv_timeout(WAIT_TIMEOUT).expect("notified");
        }
    }
    assert_eq!(seen, count);
    writer.join().expect("has written");
}

#[test]
fn a_consumer_that_waits_whenever_it_finds_nothing_gets_everything() {
    assert_gets_everything(100_000, |events| events.request_notification());
}

#[test]
fn an_error_is_an_event_among_others_and_a_panic_is_the_last() {
    let source = stream::iter([Ok(1), Err(Error::new(ErrorKind::Malformed, "test")), Ok(2)])
        .chain(stream::once(async { panic!("boom") }));
    let events: EventStream<u32> = EventStream::new(&runtime(), "test", source);
    let taken = events.take(10);
    let kinds: Vec<_> = taken.events.into_iter().map(|event| event.map_err(|error| error.kind())).collect();
    assert_eq!(kinds, [Ok(1), Err(ErrorKind::Malformed), Ok(2), Err(ErrorKind::Internal)]);
    assert!(taken.is_over);
}

/// A source may use timers, which need the runtime, even if it is polled on an application thread.
#[test]
fn a_source_with_timers_can_be_polled_on_any_thread() {
    let (proceed, may_proceed) = tokio::sync::oneshot::channel::<()>();
    let source = stream::once(async {
        tokio::time::sleep(Duration::from_millis(20)).await;
        // On a busy machine, the sleep may be over at the first poll.
        drop(may_proceed.await);
        Ok(7)
    });
    let events = Arc::new(EventStream::new(&runtime(), "test", source));
    assert_eq!(values(events.take(1)), (vec![], false), "it has started to sleep on this thread");
    drop(proceed);
    let (_notifier, notifications) = notify_loop(&events);
    if events.request_notification() {
        notifications.recv_timeout(WAIT_TIMEOUT).expect("notified");
    }
    assert_eq!(values(events.take(1)).0, [7]);
}

/// Waits in a task until the stream is ready.
fn spawn_ready_waiter(events: &Arc<EventStream<u32>>) -> std::thread::JoinHandle<Result<()>> {
    let events = events.clone();
    std::thread::spawn(move || {
        let ready = async move {
            events.ready().await;
            Ok(())
        };
        Operation::run(&runtime(), "test", Timeout::After(WAIT_TIMEOUT * 6), CancelToken::new(), ready)
    })
}

#[test]
fn all_tasks_that_wait_are_woken_by_an_event_and_by_the_end() {
    let (sender, events) = events();
    let (_notifier, notifications) = notify_loop(&events);
    let (one, two) = (spawn_ready_waiter(&events), spawn_ready_waiter(&events));
    sender.send(Ok(1)).expect("open");
    one.join().expect("no panic").expect("woken");
    two.join().expect("no panic").expect("the event was not taken");
    spawn_ready_waiter(&events).join().expect("no panic").expect("it is still there");
    assert_eq!(values(events.take(10)), (vec![1], false));
    assert!(no_notification(&notifications), "no notification was requested");
    let last = spawn_ready_waiter(&events);
    drop(sender);
    last.join().expect("no panic").expect("woken");
    assert_eq!(values(events.take(10)), (vec![], true));
}

#[test]
fn ending_drops_the_source_at_once_even_while_a_task_waits() {
    let (sender, events) = events();
    let waiter = spawn_ready_waiter(&events);
    events.end();
    assert!(sender.send(Ok(1)).is_err(), "the receiver was dropped");
    waiter.join().expect("no panic").expect("woken");
    assert_eq!(values(events.take(10)), (vec![], true));
}

#[test]
fn a_thread_that_waits_is_woken_by_an_event_and_by_the_end_and_otherwise_returns_at_the_timeout() {
    let (sender, events) = events();
    assert!(!events.wait_timeout(Duration::from_millis(1)));
    let waiting = || {
        let events = events.clone();
        std::thread::spawn(move || events.wait_timeout(Duration::MAX))
    };
    let (one, two) = (waiting(), waiting());
    sender.send(Ok(1)).expect("open");
    assert!(one.join().expect("no panic") && two.join().expect("no panic"), "the event was not taken");
    assert!(events.wait_timeout(Duration::ZERO), "it is still there");
    assert_eq!(values(events.take(10)), (vec![1], false));
    let last = waiting();
    events.end();
    assert!(last.join().expect("no panic"));
    assert_eq!(values(events.take(10)), (vec![], true));
}

/// Waits for some events on its thread and for others by a notification.
#[test]
fn a_consumer_that_waits_in_two_ways_gets_everything() {
    assert_gets_everything(20_000, |events| {
        !events.wait_timeout(Duration::from_micros(10)) && events.request_notification()
    });
}

#[tokio::test]
async fn other_tasks_run_while_a_source_pauses() {
    let other_task = tokio::spawn(async {});
    let mut polls = 0;
    let source = stream::poll_fn(move |cx| {
        polls += 1;
        if other_task.is_finished() || polls == 1000 {
            return Poll::Ready(Some(Ok(u32::from(other_task.is_finished()))));
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    });
    let events = EventStream::new(&runtime(), "test", source);
    events.ready().await;
    assert_eq!(values(events.take(1)).0, [1]);
}
