//! Lets the close of the last client wait until the runtime has ended, and its file descriptors are closed.
//!
//! Operations keep a runtime running for a moment, such as the calls that the close has just ended. The close waits for
//! those. It does not wait if something may need the runtime for long: a keeper, or a stream that can go on.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, Weak};
use std::{fmt, mem};

use crate::base::sync::locked;

/// A stream of events. It keeps its runtime running until its source has ended.
pub(in crate::bridge) trait Finish: Send + Sync {
    /// Takes the last events from a source whose client has ended. Returns whether the source has ended.
    fn finish(&self) -> bool;
}

pub(super) type Waiter = Box<dyn FnOnce() + Send>;

/// What needs one runtime for long, and who waits for its end.
#[derive(Default)]
pub(in crate::bridge) struct Ending {
    keepers: AtomicUsize,
    streams: Mutex<Vec<Weak<dyn Finish>>>,
    has_begun: AtomicBool,
    waiters: Mutex<Vec<Waiter>>,
}

impl Ending {
    pub(super) fn add_keeper(&self) {
        self.keepers.fetch_add(1, Ordering::SeqCst);
    }

    pub(super) fn remove_keeper(&self) {
        self.keepers.fetch_sub(1, Ordering::SeqCst);
    }

    pub(in crate::bridge) fn add_stream(&self, stream: Weak<dyn Finish>) {
        let mut streams = locked(&self.streams);
        if streams.len() == streams.capacity() {
            streams.retain(|stream| stream.strong_count() > 0);
            // So the next search comes after as many additions as it has entries.
            let alive = streams.len();
            streams.reserve(alive);
        }
        streams.push(stream);
    }

    /// Whether new work must go to another runtime.
    pub(super) fn has_begun(&self) -> bool {
        self.has_begun.load(Ordering::SeqCst)
    }

    /// Begins the end, unless something may need the runtime for long. Returns whether it has begun.
    pub(super) fn try_begin(&self) -> bool {
        let is_kept = || self.keepers.load(Ordering::SeqCst) > 0;
        if is_kept() {
            return false;
        }
        let streams = locked(&self.streams).clone();
        let unfinished = streams.iter().filter_map(Weak::upgrade).filter(|stream| !stream.finish()).count();
        if unfinished > 0 {
            return false;
        }
        // In this order, either a new client sees the end and takes another runtime, or this sees the client.
        self.has_begun.store(true, Ordering::SeqCst);
        self.has_begun.store(!is_kept(), Ordering::SeqCst);
        self.has_begun()
    }

    pub(super) fn add_waiter(&self, waiter: Waiter) {
        locked(&self.waiters).push(waiter);
    }

    pub(super) fn notify_waiters(&self) {
        let waiters = mem::take(&mut *locked(&self.waiters));
        waiters.into_iter().for_each(|waiter| waiter());
    }
}

impl fmt::Debug for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ending").finish_non_exhaustive()
    }
}
