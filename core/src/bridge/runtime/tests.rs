//! Results must not depend on which thread runs the runtime. Each test has its own runtime, so that no other test waits
//! on it. The driver thread is the library's own thread, which runs the runtime when no application thread does.

use std::process::Command;
use std::sync::mpsc::{Receiver, channel};
use std::thread::{self, ThreadId};
use std::{env, io};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Builder;
use tokio::sync::oneshot;

use super::super::signal_mask::block_signals;
use super::super::{CancelToken, Operation, Timeout};
use super::*;
use crate::transport::http2::socket::Socket;

const LONG: Duration = Duration::from_secs(10);

fn new_runtime() -> Runtime {
    Runtime::keeping(Running::start("test", Kind::WithIo).expect("a thread"))
}

fn run<T: Send + 'static>(runtime: &Runtime, work: impl Future<Output = T> + Send + 'static) -> T {
    let work = async { Ok(work.await) };
    Operation::run(runtime, "test", Timeout::After(LONG), CancelToken::new(), work).expect("runs")
}

/// Starts work in the background and returns its result through a channel.
fn start<T: Send + 'static>(runtime: &Runtime, work: impl Future<Output = T> + Send + 'static) -> Receiver<T> {
    let (done, ended) = channel();
    runtime.spawn(async move { drop(done.send(work.await)) });
    ended
}

async fn driving_thread() -> ThreadId {
    // In a separate task, like connections and sessions.
    tokio::spawn(async { thread::current().id() }).await.expect("no panic")
}

/// After this, the calling thread runs the runtime whenever it is the only one waiting.
fn become_driver(runtime: &Runtime) {
    let this_thread = thread::current().id();
    assert!((0..10_000).any(|_| run(runtime, driving_thread()) == this_thread), "it never runs the runtime");
}

#[test]
fn the_only_waiting_thread_runs_the_runtime_and_the_driver_thread_takes_over_afterwards() {
    let runtime = new_runtime();
    become_driver(&runtime);
    let this_thread = thread::current().id();
    // This work starts while this thread runs the runtime, and finishes after the thread has stopped: immediately
    // after, and after the driver thread has taken the runtime from it.
    for millis in [0, 30] {
        let (done, ended) = channel();
        let (stop, stopped) = oneshot::channel::<()>();
        run(&runtime, async move {
            tokio::time::sleep(Duration::from_millis(millis)).await;
            tokio::spawn(async move {
                drop(stopped.await);
                tokio::time::sleep(Duration::from_millis(20)).await;
                let _ = done.send(thread::current().id());
            });
        });
        drop(stop);
        assert_ne!(ended.recv_timeout(LONG).expect("the work completes"), this_thread);
        become_driver(&runtime);
    }
    // The driver thread takes over again, and work that starts before that is done too.
    for _ in 0..100 {
        become_driver(&runtime);
        assert_ne!(start(&runtime, driving_thread()).recv_timeout(LONG).expect("the work completes"), this_thread);
    }
}

#[test]
fn other_waiting_threads_continue_when_the_one_that_ran_the_runtime_has_finished() {
    let runtime = new_runtime();
    for pause in [0, 1, 5, 20] {
        become_driver(&runtime);
        thread::scope(|scope| {
            let (release, released) = oneshot::channel::<()>();
            let (report_start, started) = channel();
            let first = scope.spawn(|| {
                become_driver(&runtime);
                run(&runtime, async move {
                    let _ = report_start.send(());
                    drop(released.await);
                });
            });
            started.recv_timeout(LONG).expect("it runs the runtime");
            let second = scope.spawn(|| {
                run(&runtime, async move {
                    drop(release);
                    // Longer than the first thread waits.
                    tokio::time::sleep(Duration::from_millis(pause)).await;
                });
            });
            first.join().expect("no panic");
            second.join().expect("no panic");
        });
    }
}

#[test]
fn work_of_other_threads_is_done_during_a_long_wait_and_after_it() {
    let runtime = new_runtime();
    become_driver(&runtime);
    let (release, released) = oneshot::channel::<()>();
    let other_runtime = runtime.clone();
    let other = thread::spawn(move || {
        let served = (0..20).all(|_| {
            let pause = async { tokio::time::sleep(Duration::from_millis(5)).await };
            start(&other_runtime, pause).recv_timeout(LONG).is_ok()
        });
        drop(release);
        served
    });
    run(&runtime, async move { drop(released.await) });
    assert!(other.join().expect("no panic"));
    assert_ne!(
        start(&runtime, driving_thread()).recv_timeout(LONG).expect("the driver thread does it"),
        thread::current().id()
    );
}

#[test]
fn work_continues_in_the_background_after_the_timeout() {
    let runtime = new_runtime();
    for is_driver in [false, true] {
        if is_driver {
            become_driver(&runtime);
        }
        let (release, released) = oneshot::channel::<()>();
        let (done, ended) = channel();
        let work = Box::pin(async move {
            drop(released.await);
            let _ = done.send(());
        });
        let timeout = Duration::from_millis(5);
        let is_done = runtime.wait_for(work, timeout, |left| ended.recv_timeout(left).is_ok());
        assert!(!is_done);
        drop(release);
        ended.recv_timeout(LONG).expect("it continues");
    }
}

#[test]
fn a_thread_with_a_small_stack_never_runs_the_runtime() {
    let runtime = new_runtime();
    become_driver(&runtime);
    let small = thread::Builder::new().stack_size(256 * 1024);
    let never_runs_it = move || (0..50).all(|_| run(&runtime, driving_thread()) != thread::current().id());
    assert!(small.spawn(never_runs_it).expect("a thread").join().expect("no panic"));
}

#[test]
fn many_concurrent_threads_all_get_their_results() {
    let runtime = new_runtime();
    thread::scope(|scope| {
        for thread in 0..6_u64 {
            let runtime = &runtime;
            scope.spawn(move || {
                for turn in 0..300 {
                    let micros = (thread * 7919 + turn * 104_729) % 1500;
                    let response = run(runtime, async move {
                        if micros > 300 {
                            tokio::time::sleep(Duration::from_micros(micros)).await;
                        }
                        turn
                    });
                    assert_eq!(response, turn);
                    if micros % 5 == 0 {
                        // Lets other threads be the only one waiting.
                        thread::sleep(Duration::from_micros(4 * micros));
                    }
                }
            });
        }
    });
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn all_library_threads_block_the_signals_of_the_application() {
    let runtime = new_runtime();
    become_driver(&runtime);
    // The blocking pool's threads, for name lookups for example, are started by the thread that runs the runtime.
    let blocking = run(&runtime, async { tokio::task::spawn_blocking(blocked_signals).await.expect("no panic") });
    let driver_thread =
        start(&runtime, async { blocked_signals() }).recv_timeout(LONG).expect("the driver thread does it");
    for blocked in [blocking, driver_thread] {
        let is_blocked = |signal: libc::c_int| blocked & (1 << (signal - 1)) != 0;
        assert_eq!(
            [libc::SIGINT, libc::SIGPIPE, libc::SIGTERM, libc::SIGPROF, libc::SIGABRT, libc::SIGSEGV].map(is_blocked),
            [true, true, true, true, true, false]
        );
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_waiting_thread_runs_the_runtime_only_briefly_and_with_its_signals_blocked() {
    let runtime = new_runtime();
    let (this_thread, before) = (thread::current().id(), blocked_signals());
    become_driver(&runtime);
    let blocks_sigterm = run(&runtime, async move {
        let mut blocks_sigterm = true;
        loop {
            blocks_sigterm &= blocked_signals() & (1 << (libc::SIGTERM - 1)) != 0;
            if thread::current().id() != this_thread {
                return blocks_sigterm;
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    });
    assert!(blocks_sigterm);
    assert_eq!(blocked_signals(), before);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_write_to_a_reset_connection_raises_no_sigpipe() {
    let with_socket = thread::spawn(|| raises_sigpipe(Socket::new)).join().expect("no panic");
    let with_tcp_stream = thread::spawn(|| raises_sigpipe(|stream| stream)).join().expect("no panic");
    assert_eq!((with_socket, with_tcp_stream), (false, true), "such a write raises it, unless it is asked not to");
}

/// Whether a write to a reset connection raises SIGPIPE. Leaves the signal blocked and pending in this thread.
fn raises_sigpipe<S: AsyncRead + AsyncWrite + Unpin>(make: impl FnOnce(TcpStream) -> S) -> bool {
    block_signals();
    let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("bind");
        let mut stream = make(TcpStream::connect(listener.local_addr().expect("its own")).await.expect("connect"));
        // Closing a connection with unread data resets it.
        stream.write_all(b"unread").await.expect("write");
        let (peer, _) = listener.accept().await.expect("accept");
        peer.readable().await.expect("readable");
        drop(peer);
        stream.read(&mut [0]).await.expect_err("reset");
        let slices = [io::IoSlice::new(b"too"), io::IoSlice::new(b"late")];
        stream.write_vectored(&slices).await.expect_err("reset");
    });
    signal_set("SigPnd:") & (1 << (libc::SIGPIPE - 1)) != 0
}

#[test]
fn calls_that_complete_at_once_do_not_starve_other_tasks() {
    let runtime = new_runtime();
    become_driver(&runtime);
    let other = start(&runtime, async { tokio::time::sleep(Duration::from_millis(20)).await });
    let until = std::time::Instant::now() + LONG;
    while other.try_recv().is_err() {
        assert!(std::time::Instant::now() < until, "other tasks are starved");
        run(&runtime, async {});
    }
}

#[test]
fn work_has_started_when_start_inline_returns_and_continues_in_the_runtime() {
    let runtime = new_runtime();
    let (began, has_begun) = channel();
    let (resume, resumed) = oneshot::channel();
    let rest = runtime.start_inline(async move {
        began.send(()).expect("waited for");
        resumed.await
    });
    assert_eq!(has_begun.try_recv(), Ok(()));
    resume.send(7).expect("waited for");
    assert_eq!(run(&runtime, rest), Ok(7));
}

#[test]
fn a_destructor_at_the_end_of_a_thread_may_still_call() {
    // If any test has paused tokio's clock, such a destructor can no longer read it. So this runs in a process of its
    // own.
    const ALONE: &str = "GOCORE_ETCD_ALONE";
    if env::var_os(ALONE).is_none() {
        let mut alone = Command::new(env::current_exe().expect("this program"));
        alone.args(["a_destructor_at_the_end_of_a_thread_may_still_call", "--nocapture"]).env(ALONE, "1");
        let output = alone.output().expect("it runs");
        assert!(output.status.success(), "{output:?}");
        return;
    }
    struct CallOnDrop(Option<Runtime>);
    impl Drop for CallOnDrop {
        fn drop(&mut self) {
            // This thread-local is older than tokio's, so tokio's is already destroyed.
            assert!(Handle::try_current().is_err_and(|error| error.is_thread_local_destroyed()));
            assert_eq!(self.0.take().map(|runtime| run(&runtime, runtime.start_inline(async { 7 }))), Some(7));
        }
    }
    thread_local! {
        static CALL_ON_DROP: std::cell::RefCell<CallOnDrop> = const { std::cell::RefCell::new(CallOnDrop(None)) };
    }
    let runtime = new_runtime();
    let ends = thread::spawn(move || {
        CALL_ON_DROP.with_borrow_mut(|guard| guard.0 = Some(runtime.clone()));
        become_driver(&runtime);
    });
    ends.join().expect("no panic");
}

/// The signals that this thread blocks.
fn blocked_signals() -> u64 {
    signal_set("SigBlk:")
}

/// A signal set of this thread from /proc.
fn signal_set(name: &str) -> u64 {
    let status = std::fs::read_to_string("/proc/thread-self/status").expect("linux");
    let set = status.lines().find_map(|line| line.strip_prefix(name)).expect("there").trim();
    u64::from_str_radix(set, 16).expect("hex")
}
