//! When a program starts with the last known state instead of etcd's response.

use std::time::Duration;

use super::{CacheFileWriter, Handle, LatestResponse};
use crate::base::pending_read::PendingRead;
use crate::base::sync::locked;
use crate::base::time::Deadline;
use crate::base::{blocking, error};
use crate::protocol::kv_client::{KvClient, Snapshot};

/// How long a watch or a view waits for etcd, and how long a load waits at least.
const FIRST_WAIT: Duration = Duration::from_millis(500);
/// The wait if another request of this client has already been unanswered for that long. A program that starts several
/// loads or views in sequence must not wait the full time for each.
const LATER_WAIT: Duration = Duration::from_millis(100);
/// The most that a load leaves of its caller's timeout, for reading the file and for validating its content.
const MAX_TIME_TO_FINISH: Duration = Duration::from_millis(500);

/// A last known state.
#[derive(Clone, Debug)]
pub(crate) struct Cached {
    pub(crate) snapshot: Snapshot,
    /// For how long there may have been a newer state.
    pub(crate) age: Duration,
}

/// Either etcd's response or the last known state.
pub(crate) enum ResponseOrCached<T> {
    Current(T),
    Cached(Cached),
}

/// Gives a configuration load or watch, or a service view, the last known state if etcd's first response is late.
#[derive(Debug)]
pub(crate) struct CacheFallback {
    /// None if there is no cache, and after a response.
    handle: Option<Handle>,
    was_read: bool,
    /// The cache is used once both deadlines have passed: that of `FIRST_WAIT` and that of `LATER_WAIT`.
    due: [Deadline; 2],
    reading: PendingRead<Result<Result<Option<Cached>, String>, blocking::Failure>>,
}

impl CacheFallback {
    /// Only a lazy client, which connects in the background, starts while etcd is unavailable.
    pub(super) fn new(handle: Option<Handle>) -> Self {
        let handle = handle.filter(|handle| handle.directory.is_lazy);
        let due = handle.as_ref().map_or(Deadline::NEVER, |handle| {
            *locked(&handle.directory.first_wait_deadline).get_or_insert_with(|| Deadline::after(FIRST_WAIT))
        });
        Self { handle, due: [due, Deadline::after(LATER_WAIT)], reading: PendingRead::none(), was_read: false }
    }

    /// etcd has responded, possibly with an error. So the cache is not used.
    pub(crate) fn cancel(&mut self) {
        if let Some(handle) = self.handle.take() {
            *locked(&handle.directory.first_wait_deadline) = None;
        }
    }

    /// Waits until etcd's response is overdue, and returns the last known state. Never returns if there is none, or if
    /// it was already returned.
    ///
    /// # Cancel safety
    /// Safe.
    pub(crate) async fn cached_when_overdue(&mut self) -> Cached {
        self.cached_after(self.overdue()).await
    }

    /// Waits until etcd's response is late. That is enough for a caller whose watch will catch up.
    fn overdue(&self) -> impl Future<Output = ()> + Send + use<> {
        let deadlines = self.due;
        async move {
            for due in deadlines {
                due.wait_until_passed().await;
            }
        }
    }

    /// Waits until etcd has failed, or the caller's timeout is about to end. A caller that reads only once must wait
    /// that long: it would never see a change of an etcd that is merely distant.
    pub(crate) fn failed(&self, kv: &KvClient) -> impl Future<Output = ()> + Send + use<> {
        let (overdue, transport, timeout) = (self.overdue(), kv.transport().clone(), kv.request_timeout());
        let callers_timeout = Deadline::from_task_scope().remaining().unwrap_or(Duration::MAX);
        let limit = Deadline::after(timeout.min(callers_timeout - MAX_TIME_TO_FINISH.min(callers_timeout / 4)));
        async move {
            // An endpoint that is down may be back already. The request finds that out meanwhile.
            let unreachable = async {
                overdue.await;
                transport.all_endpoints_failed(timeout).await;
            };
            // Both ends mean the same.
            let _ = limit.run_within(unreachable).await;
        }
    }

    async fn cached_after(&mut self, due: impl Future<Output = ()>) -> Cached {
        if self.handle.is_some() {
            due.await;
        }
        while self.handle.is_some() && !self.was_read {
            if let Some(cached) = self.read().await {
                return cached;
            }
        }
        std::future::pending().await
    }

    /// Waits for a response of etcd. If `due` ends first, or etcd cannot be reached, returns the last known state, if
    /// there is one.
    ///
    /// # Errors
    /// Those of `response`.
    pub(crate) async fn or_cached<T>(
        &mut self,
        response: impl Future<Output = error::Result<T>>,
        due: impl Future<Output = ()>,
    ) -> error::Result<ResponseOrCached<T>> {
        let response = tokio::select! {
            biased;
            response = response => response,
            cached = self.cached_after(due) => return Ok(ResponseOrCached::Cached(cached)),
        };
        match response {
            Err(error) if error.is_retryable() => self.read().await.map(ResponseOrCached::Cached).ok_or(error),
            response => {
                self.cancel();
                response.map(ResponseOrCached::Current)
            }
        }
    }

    /// Reads the last known state. Ignores a file that cannot be used, with a warning.
    async fn read(&mut self) -> Option<Cached> {
        let handle = self.handle.clone().filter(|_| !self.was_read)?;
        let file = handle.writer().file.path();
        let read = self.reading.result(|| tokio::spawn(blocking::run(move || last_known(&handle)))).await;
        let read = match read {
            Ok(Ok(read)) => read,
            Ok(Err(failure @ blocking::Failure::NoThread(_))) => {
                tracing::debug!(%failure, "the last known state cannot be read yet");
                return None;
            }
            Ok(Err(failure)) => Err(failure.to_string()),
            Err(error) => Err(error.to_string()),
        };
        self.was_read = true;
        let file = file.display();
        match read {
            Ok(None) => None,
            Ok(Some(cached)) => {
                let age = cached.age;
                tracing::warn!(
                    %file, ?age,
                    "etcd does not answer: starting with the last known state, which may be old"
                );
                Some(cached)
            }
            Err(why) => {
                tracing::warn!(
                    %file, why, "etcd does not answer, and the last known state cannot be used"
                );
                None
            }
        }
    }
}

/// The newest response that this client has had, or else the content of the file. Blocks on disk I/O.
fn last_known(handle: &Handle) -> Result<Option<Cached>, String> {
    // The file is read first, because a response may arrive meanwhile.
    let in_file = newest_file(handle);
    let newest = locked(&handle.range.newest).clone();
    match newest {
        LatestResponse::Nothing => in_file,
        LatestResponse::Received { state, current_at, .. } => {
            Ok(Some(Cached { snapshot: state.snapshot(), age: current_at.elapsed() }))
        }
        LatestResponse::Withheld => Ok(None),
    }
}

/// Reads the handle's file. For a configuration manager, returns etcd's last response instead if that is newer than
/// what the manager has accepted. A manager that refuses this response falls back to [`last_accepted`].
fn newest_file(handle: &Handle) -> Result<Option<Cached>, String> {
    let Some(accepted_file) = &handle.accepted_file else { return read(&handle.range.response_file) };
    let in_handle_file = read_accepted(handle, accepted_file);
    let from_etcd = read(&handle.range.response_file).unwrap_or_default();
    match (in_handle_file, from_etcd) {
        (Ok(Some(accepted)), Some(from_etcd)) if accepted.age <= from_etcd.age => Ok(Some(accepted)),
        (_, Some(from_etcd)) => Ok(Some(from_etcd)),
        (in_handle_file, None) => in_handle_file,
    }
}

/// What a configuration manager has accepted last. None once etcd has answered, unless `after_a_response` allows it.
/// Blocks on disk I/O.
pub(super) fn last_accepted(handle: &Handle, after_a_response: bool) -> Result<Option<Cached>, String> {
    let is_allowed = match *locked(&handle.range.newest) {
        LatestResponse::Nothing => handle.directory.is_lazy,
        LatestResponse::Received { .. } => after_a_response,
        LatestResponse::Withheld => false,
    };
    let Some(writer) = handle.accepted_file.as_ref().filter(|_| is_allowed) else { return Ok(None) };
    match writer.content() {
        Some((snapshot, age)) => Ok(Some(Cached { snapshot, age })),
        None => read_accepted(handle, writer),
    }
}

fn read_accepted(handle: &Handle, own_file: &CacheFileWriter) -> Result<Option<Cached>, String> {
    match read(own_file)? {
        None => read(&handle.range.shared_accepted_file),
        own => Ok(own),
    }
}

fn read(writer: &CacheFileWriter) -> Result<Option<Cached>, String> {
    Ok(writer.read()?.map(|(snapshot, age)| Cached { snapshot, age }))
}
