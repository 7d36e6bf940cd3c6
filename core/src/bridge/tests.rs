use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::*;
use crate::base::client_config::ClientConfig;
use crate::base::error::{Error, ErrorKind};
use crate::client::Client;

fn runtime() -> Runtime {
    Runtime::with_io("test").expect("a thread")
}

#[test]
fn the_process_shares_one_runtime_and_starts_another_after_its_shutdown() {
    let first = runtime();
    let value = Operation::run(&first, "test", Timeout::Default, CancelToken::new(), async { Ok(7) });
    assert_eq!(value.expect("runs"), 7);
    drop(first);
    let value = Operation::run(&runtime(), "test", Timeout::Default, CancelToken::new(), async { Ok(8) });
    assert_eq!(value.expect("runs again"), 8);
}

#[test]
fn an_operation_completes_exactly_once_however_it_ends() {
    let runtime = runtime();
    let completions = Arc::new(AtomicUsize::new(0));
    let (done, ended) = std::sync::mpsc::channel();
    let start = |timeout: Timeout, panics: bool, cancels: bool| {
        let (completions, done) = (completions.clone(), done.clone());
        let token = CancelToken::new();
        let work = async move {
            assert!(!panics, "boom");
            std::future::pending::<()>().await;
            Ok(())
        };
        let operation = Operation::start(&runtime, "test", timeout, token, work, move |result| {
            completions.fetch_add(1, Ordering::SeqCst);
            done.send(result.expect_err("never succeeds").kind()).expect("waited for");
        });
        if cancels {
            operation.cancel();
            operation.cancel();
        }
        ended.recv_timeout(Duration::from_secs(10)).expect("completes")
    };
    assert_eq!(start(Timeout::Never, false, true), ErrorKind::Cancelled);
    assert_eq!(start(Timeout::After(Duration::from_millis(10)), false, false), ErrorKind::DeadlineExceeded);
    assert_eq!(start(Timeout::Never, true, false), ErrorKind::Internal);
    assert_eq!(completions.load(Ordering::SeqCst), 3);
}

#[test]
fn a_campaign_that_times_out_reports_that_etcd_is_unreachable() {
    let runtime = runtime();
    let (port, _reserved) = gocore_etcd_tests::free_port();
    let endpoint = format!("127.0.0.1:{port}");
    let config = ClientConfig::new([&endpoint]).lazy(true);
    let run = |timeout, work: Pin<Box<dyn Future<Output = Result<(), Error>> + Send>>| {
        Operation::run(&runtime, "test", timeout, CancelToken::new(), work)
    };
    let (connected, client) = std::sync::mpsc::channel();
    let connect = async move {
        connected.send(Client::connect(config).await?).expect("waited for");
        Ok(())
    };
    run(Timeout::Never, Box::pin(connect)).expect("lazy");
    let client = client.recv().expect("connected");
    let campaign = async move { client.campaign("e", "a", Duration::from_secs(9)).await.map(drop) };
    let error = run(Timeout::After(Duration::from_secs(2)), Box::pin(campaign)).expect_err("there is no server");
    assert_eq!(error.kind(), ErrorKind::DeadlineExceeded);
    assert!(error.to_string().contains("cannot be reached") && error.to_string().contains(&endpoint), "{error}");
}

#[test]
fn a_completion_that_panics_affects_no_other_operation() {
    let runtime = runtime();
    let log = Log::new(LogLevel::Error);
    log.listen(|| {});
    let panicking_completion = |_: Result<(), Error>| panic!("in a completion");
    Operation::start(&runtime, "test", Timeout::Never, CancelToken::new(), async { Ok(()) }, panicking_completion);
    let next = Operation::run(&runtime, "test", Timeout::Never, CancelToken::new(), async { Ok(7) });
    assert_eq!(next.expect("runs"), 7);
    // `Operation::run` ran the second operation on this thread, possibly before the first one has completed.
    let end = Instant::now() + Duration::from_secs(10);
    while !log.take(usize::MAX).0.iter().any(|record| record.text.contains("in a completion")) {
        assert!(Instant::now() < end, "it is not logged");
        std::thread::yield_now();
    }
}

#[test]
fn a_panic_becomes_an_error_with_its_message() {
    let error = catch_panic::<()>("test", || panic!("the reason")).expect_err("caught");
    assert_eq!(error.kind(), ErrorKind::Internal);
    assert!(error.to_string().contains("the reason"), "{error}");
}

#[test]
fn at_most_one_wakeup_is_pending_and_dropped_events_are_counted() {
    let buffer = RingBuffer::new(3);
    assert!(buffer.push(1), "the first wakes");
    assert!(!buffer.push(2) && !buffer.push(3) && !buffer.push(4));
    assert_eq!(buffer.take(2), (vec![2, 3], 1));
    assert!(!buffer.push(5), "the consumer continues without a wakeup");
    assert_eq!(buffer.take(10), (vec![4, 5], 0));
    assert!(buffer.push(6), "and is woken again after it saw the end");
}

#[test]
fn completions_come_in_batches_until_the_queue_is_closed() {
    let queue = CompletionQueue::default();
    assert_eq!(queue.take(Duration::from_millis(1)), Some(vec![]));
    queue.push(1).expect("open");
    queue.push(2).expect("open");
    assert_eq!(queue.take(Duration::MAX), Some(vec![1, 2]));
    queue.push(3).expect("open");
    queue.close();
    assert_eq!(queue.push(4), Err(4));
    assert_eq!(queue.take(Duration::MAX), Some(vec![3]));
    assert_eq!(queue.take(Duration::MAX), None);
}

/// The child reports failed checks as bits of its exit status, because the test harness cannot continue after a fork.
#[test]
fn a_forked_child_cannot_use_old_handles_but_can_create_new_ones() {
    let runtime = runtime();
    let guarded = ForkGuarded::new(Arc::new(()));
    let shared = Arc::clone(guarded.get_ignoring_fork());
    // SAFETY: the child touches nothing but what is under test, and leaves by `_exit`.
    let pid = unsafe { libc::fork() };
    if pid == 0 {
        let refused = guarded.get("test").is_err_and(|error: Error| error.kind() == ErrorKind::WrongContext);
        drop(guarded);
        let leaked = Arc::strong_count(&shared) == 2;
        let new = Runtime::shared("test");
        let works = new.is_ok_and(|new| {
            Operation::run(&new, "test", Timeout::After(Duration::from_secs(5)), CancelToken::new(), async { Ok(()) })
                .is_ok()
        });
        let code = i32::from(!refused) + 2 * i32::from(!leaked) + 4 * i32::from(!works);
        // SAFETY: ends the child without running anything of the parent's.
        unsafe { libc::_exit(code) };
    }
    let mut status = 0;
    // SAFETY: `status` is a local variable, and the child process was forked by this test.
    unsafe { libc::waitpid(pid, &mut status, 0) };
    assert_eq!(status, 0, "the child's exit status");
    assert!(guarded.get("test").is_ok());
    drop(runtime);
}
