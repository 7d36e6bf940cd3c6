//! Combines gets that are started at the same time into one request, because another request costs etcd and the client
//! much more than another key.
//!
//! A single get is sent at once. If other gets are in flight, it yields to the scheduler once. Then all waiting gets
//! are sent as one read-only transaction. The result is as fresh as that of a separate get, because the transaction is
//! sent after each of its gets was started.
//!
//! Tasks start their gets together, but threads start them one by one. So while many gets and several requests are in
//! flight, a get also waits for one of these requests to end, for about a millisecond at most.
//!
//! The server may refuse such a transaction because of a single key, for example one that the user may not read. Then
//! each get is sent separately, and the next transactions combine fewer gets.
//!
//! Early releases of etcd 3.5 panic when such a transaction is cancelled. So no gets are combined for them, nor before
//! the server has named its version.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::mem;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::Poll;
use std::time::Duration;

use tokio::sync::{Notify, oneshot};

use super::{KeyValue, KvClient, Op, OpResult, Txn, TxnResult, check_key};
use crate::base::error::outage::{PendingRequests, note_outcome};
use crate::base::error::{Error, ErrorExt, ErrorKind, Result};
use crate::base::sync::locked;
use crate::base::tasks::Tasks;
use crate::base::time::Deadline;
use crate::transport::CallKind;

/// The maximum number of gets in one request. All of them wait for the largest value, and etcd accepts 128 operations
/// by default.
const MAX_GETS: usize = 32;
/// A get waits for others only if more gets than this are in flight. With fewer, there is too little to combine.
const MAX_GETS_WITHOUT_WAITING: usize = 4;
/// It waits while this many requests are in flight. With two, etcd works on one while we handle the other's response.
const MAX_REQUESTS: usize = 2;
/// Limits that wait, so that a distant etcd or a frozen member does not make gets queue. Tokio rounds it up to its next
/// millisecond; a timer of one millisecond would take up to two.
const MAX_WAIT: Duration = Duration::from_micros(1);
/// If the values of one response are larger than this in total, the next requests combine fewer gets.
const LARGE_RESPONSE_BYTES: usize = 1 << 20;
/// After this many gets, the batch size is reset to its maximum.
const GETS_UNTIL_RESET: usize = 1000;
/// A get with less time left than this is not sent again after its combined request has timed out.
const MIN_RETRY_TIME: Duration = Duration::from_millis(10);

/// The gets of one client. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct GetBatcher(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<State>,
    /// Wakes the gets that wait when another request may be sent.
    may_send: Notify,
}

#[derive(Debug)]
struct State {
    /// The number of gets in flight, and of their requests.
    in_flight: usize,
    requests: usize,
    /// The gets that have yielded, ordered by number.
    waiting: VecDeque<Get>,
    last_number: u64,
    /// The current maximum number of gets in one request. It is reduced when the server refuses a request.
    max_gets: usize,
    /// How many gets may still begin before the maximum is [`MAX_GETS`] again.
    gets_until_reset: usize,
}

impl Default for State {
    fn default() -> Self {
        let waiting = VecDeque::new();
        Self { in_flight: 0, requests: 0, waiting, last_number: 0, max_gets: MAX_GETS, gets_until_reset: 0 }
    }
}

impl State {
    /// Whether the gets that have yielded should wait for more.
    fn should_wait(&self) -> bool {
        let has_room = (1..self.max_gets).contains(&self.waiting.len());
        has_room && self.requests >= MAX_REQUESTS && self.in_flight > MAX_GETS_WITHOUT_WAITING
    }
}

#[derive(Debug)]
struct Get {
    number: u64,
    key: Vec<u8>,
    deadline: Deadline,
    response: oneshot::Sender<GetOutcome>,
}

#[derive(Debug)]
enum GetOutcome {
    Result(Result<Option<KeyValue>>),
    /// This key must be read with a request of its own.
    SendSeparately(Vec<u8>),
}

impl GetBatcher {
    /// Reads one key, together with others that are requested at the same time.
    pub(crate) async fn get(&self, kv_client: KvClient, tasks: &Tasks, key: Vec<u8>) -> Result<Option<KeyValue>> {
        check_key(kv_client.op(), &key)?;
        let in_flight = InFlight::begin(self);
        // The deadline counts from here, whether or not the get is combined with others.
        let deadline = kv_client.deadline();
        let kv_client = kv_client.with_deadline(deadline);
        let response = match in_flight.is_alone || !kv_client.transport().server_features().survives_cancelled_read_txn
        {
            true => GetOutcome::SendSeparately(key),
            false => self.get_with_others(&kv_client, tasks, key).await,
        };
        match response {
            GetOutcome::Result(result) => {
                // Another task has sent the request.
                note_outcome(result.as_ref().err());
                result
            }
            GetOutcome::SendSeparately(key) => {
                let _request = Request::begin(self);
                // Boxed, or each combined get would allocate and copy the large future of a request too.
                Box::pin(kv_client.get(key)).await
            }
        }
    }

    async fn get_with_others(&self, kv_client: &KvClient, tasks: &Tasks, key: Vec<u8>) -> GetOutcome {
        let _pending = PendingRequests::add_one();
        let (waiting_get, response) = self.enqueue(key, kv_client.deadline());
        yield_once().await;
        // Created before the check, so that a request that ends in between is noticed.
        let may_send = self.0.may_send.notified();
        if waiting_get.should_wait() {
            // After the timeout, the get is sent all the same.
            let _ = tokio::time::timeout(MAX_WAIT, may_send).await;
        }
        // The first get that continues takes all waiting gets.
        let mut batch = waiting_get.take();
        if batch.len() == 1
            && let Some(get) = batch.pop()
        {
            return GetOutcome::SendSeparately(get.key);
        }
        if !batch.is_empty() {
            tasks.spawn(self.clone().send_batch(Request::begin(self), kv_client.clone(), batch));
        }
        // The channel fails only if the task that sent the request was stopped because the client closed.
        response.await.unwrap_or_else(|_| GetOutcome::Result(Err(Error::closed(kv_client.op()))))
    }

    fn enqueue(&self, key: Vec<u8>, deadline: Deadline) -> (WaitingGet<'_>, oneshot::Receiver<GetOutcome>) {
        let (response, receiver) = oneshot::channel();
        let mut state = self.state();
        state.last_number += 1;
        let number = state.last_number;
        state.waiting.push_back(Get { number, key, deadline, response });
        (WaitingGet { get_batcher: self, number }, receiver)
    }

    /// Sends all gets in one request, with the earliest of their deadlines.
    async fn send_batch(self, _request: Request, kv_client: KvClient, batch: Vec<Get>) {
        let deadline = batch.iter().fold(Deadline::NEVER, |earliest, get| earliest.min(get.deadline));
        let keys = batch.iter().map(|get| get.key.clone());
        let txn = keys.fold(Txn::new(), |txn, key| txn.then(Op::get(key)));
        let error = match kv_client.with_deadline(deadline).commit(txn, CallKind::Read).await {
            Ok(TxnResult { results, .. }) => {
                self.shrink_if_large(&results);
                batch.into_iter().zip(results).for_each(|(get, result)| get.complete(result));
                return;
            }
            Err(error) => error,
        };
        if !concerns_all_gets(&error) {
            tracing::debug!(%error, "a request with several gets was refused, each is sent separately");
            self.shrink(error.kind(), batch.len());
        }
        // In an outage, the error at the deadline is that of the last attempt.
        let has_timed_out = deadline.has_passed() || error.kind() == ErrorKind::DeadlineExceeded;
        batch.into_iter().for_each(|get| get.fail(&error, has_timed_out));
    }

    fn shrink_if_large(&self, results: &[OpResult]) {
        let values = results.iter().flat_map(|result| match result {
            OpResult::Get(kvs) => kvs.as_slice(),
            _ => &[],
        });
        if values.map(|kv| kv.value.len()).sum::<usize>() > LARGE_RESPONSE_BYTES {
            self.shrink(ErrorKind::ResourceExhausted, results.len());
        }
    }

    /// Reduces the number of gets in one request for a while. A larger request may be refused again, so it is tried
    /// only rarely.
    fn shrink(&self, refused: ErrorKind, gets: usize) {
        let mut state = self.state();
        let fewer = match refused {
            // The request had too many gets.
            ErrorKind::InvalidArgument
            | ErrorKind::ResourceExhausted
            | ErrorKind::Unsupported
            | ErrorKind::Malformed => state.max_gets.min(gets / 2),
            // The error does not depend on the number of gets.
            _ => state.max_gets / 2,
        };
        state.max_gets = fewer.max(1);
        state.gets_until_reset = GETS_UNTIL_RESET;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        locked(&self.0.state)
    }
}

impl Get {
    fn complete(self, result: OpResult) {
        let response = match result {
            OpResult::Get(mut kvs) => GetOutcome::Result(Ok(kvs.pop())),
            // The server returned the result of a different operation.
            _ => GetOutcome::SendSeparately(self.key),
        };
        // The caller may have dropped its future.
        drop(self.response.send(response));
    }

    /// `has_timed_out` is about the request, whose deadline may be that of another get.
    fn fail(self, error: &Error, has_timed_out: bool) {
        let has_time = self.deadline.remaining().is_none_or(|left| left > MIN_RETRY_TIME);
        let response = match concerns_all_gets(error) && !(has_timed_out && has_time) {
            true => GetOutcome::Result(Err(error.clone().with_key(&self.key))),
            false => GetOutcome::SendSeparately(self.key),
        };
        drop(self.response.send(response));
    }
}

/// Whether the error is independent of the key, so that sending each get separately would fail in the same way.
fn concerns_all_gets(error: &Error) -> bool {
    error.is_retryable() || matches!(error.kind(), ErrorKind::Closed | ErrorKind::Unauthenticated)
}

/// Lets the tasks run that are ready now.
async fn yield_once() {
    let mut has_yielded = false;
    poll_fn(|cx| {
        if mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// Counts a get as in flight until it is dropped.
struct InFlight<'a> {
    get_batcher: &'a GetBatcher,
    is_alone: bool,
}

impl<'a> InFlight<'a> {
    fn begin(get_batcher: &'a GetBatcher) -> Self {
        let mut state = get_batcher.state();
        state.in_flight += 1;
        state.gets_until_reset = state.gets_until_reset.saturating_sub(1);
        if state.gets_until_reset == 0 {
            state.max_gets = MAX_GETS;
        }
        Self { get_batcher, is_alone: state.in_flight == 1 }
    }
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        self.get_batcher.state().in_flight -= 1;
    }
}

/// Counts a request as in flight until it is dropped.
struct Request(GetBatcher);

impl Request {
    fn begin(get_batcher: &GetBatcher) -> Self {
        get_batcher.state().requests += 1;
        Self(get_batcher.clone())
    }
}

impl Drop for Request {
    fn drop(&mut self) {
        let mut state = self.0.state();
        state.requests -= 1;
        let may_send = !state.waiting.is_empty() && !state.should_wait();
        drop(state);
        if may_send {
            self.0.0.may_send.notify_waiters();
        }
    }
}

/// The position of a get in the queue of waiting gets. Dropping it removes the get.
struct WaitingGet<'a> {
    get_batcher: &'a GetBatcher,
    number: u64,
}

impl WaitingGet<'_> {
    fn should_wait(&self) -> bool {
        let state = self.get_batcher.state();
        state.should_wait() && self.position(&state).is_some()
    }

    /// Removes and returns this get and its neighbours, the oldest first. Empty if another get has taken this one.
    fn take(self) -> Vec<Get> {
        let mut state = self.get_batcher.state();
        let Some(at) = self.position(&state) else { return Vec::new() };
        let start = (at + 1).saturating_sub(state.max_gets);
        let end = state.waiting.len().min(start + state.max_gets);
        state.waiting.drain(start..end).collect()
    }

    fn position(&self, state: &State) -> Option<usize> {
        state.waiting.binary_search_by_key(&self.number, |get| get.number).ok()
    }
}

impl Drop for WaitingGet<'_> {
    fn drop(&mut self) {
        let mut state = self.get_batcher.state();
        if let Some(at) = self.position(&state) {
            state.waiting.remove(at);
        }
    }
}
