//! What the simulation in `tests/simulation` replaces. Compiled only with `--cfg simulation`.
//!
//! Everything here belongs to one thread, because each simulated world (clients, network and etcd) runs on one.

use std::cell::RefCell;
use std::fmt;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::base::sync::locked;

/// The stream of a simulated connection.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// The connection that is being established.
pub type DialFuture = Pin<Box<dyn Future<Output = io::Result<Box<dyn Stream>>> + Send>>;

/// Connects to an address, `host:port`.
pub type Dial = Arc<dyn Fn(&str) -> DialFuture>;

thread_local! {
    static DIAL: RefCell<Option<Dial>> = const { RefCell::new(None) };
    /// The process whose code runs at this moment.
    static PROCESS: RefCell<Option<Process>> = const { RefCell::new(None) };
}

/// A simulated process, which can be frozen alone. Clones are the same one.
#[derive(Clone, Default)]
pub struct Process(Arc<Mutex<FreezeState>>);

#[derive(Default)]
struct FreezeState {
    is_frozen: bool,
    /// When the process was thawed last.
    thawed: Option<Instant>,
    /// The tasks that were woken while the process was frozen.
    woken: Vec<Waker>,
}

impl Process {
    /// The process that runs at this moment.
    fn current() -> Option<Self> {
        PROCESS.with_borrow(Clone::clone)
    }

    /// Runs `task` in this process. The tasks of clients that it creates run there too.
    pub async fn run<T>(self, task: impl Future<Output = T>) -> T {
        InProcess { process: Some(self), task: Box::pin(task) }.await
    }

    /// Freezes the process for a while. Time advances, and the network buffers incoming data.
    pub async fn freeze(self, duration: Duration) {
        locked(&self.0).is_frozen = true;
        tokio::time::sleep(duration).await;
        let woken = {
            let mut state = locked(&self.0);
            (state.is_frozen, state.thawed) = (false, Some(Instant::now()));
            std::mem::take(&mut state.woken)
        };
        woken.into_iter().for_each(Waker::wake);
    }
}

/// Whether the current process was frozen after `time`.
pub fn was_frozen(time: Instant) -> bool {
    Process::current().is_some_and(|process| locked(&process.0).thawed.is_some_and(|thawed| thawed > time))
}

/// A task that runs only while its process does.
struct InProcess<F> {
    process: Option<Process>,
    task: Pin<Box<F>>,
}

impl<F: Future> Future for InProcess<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        if let Some(process) = &self.process {
            let mut state = locked(&process.0);
            if state.is_frozen {
                state.woken.push(cx.waker().clone());
                return Poll::Pending;
            }
        }
        let previous_process = PROCESS.replace(self.process.clone());
        let result = self.task.as_mut().poll(cx);
        PROCESS.set(previous_process);
        result
    }
}

/// The runtime, as seen by one process.
#[derive(Clone)]
pub(crate) struct Handle {
    runtime: tokio::runtime::Handle,
    process: Option<Process>,
}

impl Handle {
    pub(crate) fn current() -> Self {
        Self { runtime: tokio::runtime::Handle::current(), process: Process::current() }
    }

    pub(crate) fn spawn<T: Send + 'static>(&self, task: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
        self.runtime.spawn(InProcess { process: self.process.clone(), task: Box::pin(task) })
    }
}

impl fmt::Debug for Handle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.runtime.fmt(f)
    }
}

/// Sets how clients on this thread connect.
pub fn set_dial(dial: Option<Dial>) {
    DIAL.set(dial);
}

/// Connects as [`set_dial`] says.
pub(crate) fn dial(address: &str) -> DialFuture {
    let dial = DIAL.with_borrow(Clone::clone).expect("a client in the simulation runs in a simulated world");
    dial(address)
}
