//! Helpers that many tests share: clients of this library, checks with a plain client (etcd-client), and futures that
//! are dropped early.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use etcd_client::{EventType, GetOptions, WatchOptions};
use gocore_etcd_core::{Client, ClientConfig};
pub use gocore_etcd_test_support::WAIT_TIMEOUT;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::clock::boottime;
use crate::process::Event;
use crate::{Auth, Server};

/// The time after which a future that cannot complete is dropped.
pub const SHORT_WAIT: Duration = Duration::from_millis(150);
/// The maximum number of polls of an attempt in [`dropped_at_every_await`].
pub const MAX_POLLS: u32 = 40;

/// Connects a client of this library.
///
/// # Panics
/// If it cannot connect.
pub async fn client(endpoints: impl IntoIterator<Item = impl Into<String>>) -> Client {
    Client::connect(ClientConfig::new(endpoints)).await.expect("connect")
}

/// Connects a client of this library directly to a server.
///
/// # Panics
/// If it cannot connect.
pub async fn client_of(server: &Server) -> Client {
    client([server.endpoint()]).await
}

/// Connects a client of this library directly to a server with authentication, as its user.
///
/// # Panics
/// If it cannot connect, or if authentication is off.
pub async fn client_of_user(server: &Server) -> Client {
    let config = as_user([server.endpoint()], server.auth().expect("authentication is on"));
    Client::connect(config).await.expect("connect")
}

/// A configuration with the user of `auth`, which has permissions only below its prefix.
pub fn as_user(endpoints: impl IntoIterator<Item = impl Into<String>>, auth: &Auth) -> ClientConfig {
    ClientConfig::new(endpoints).user(&auth.user, &auth.password)
}

/// The keys below `prefix` in the order of their creation, read by a plain client.
///
/// # Panics
/// If they cannot be read.
pub async fn keys(etcd: &etcd_client::Client, prefix: &str) -> Vec<String> {
    let options = GetOptions::new().with_prefix().with_keys_only();
    let found = loop {
        match etcd.kv_client().get(prefix, Some(options.clone())).await {
            // On a busy machine, a cluster may elect another leader at any time.
            Err(error) if error.to_string().contains("leader changed") => {}
            found => break found.expect("a read by the plain client"),
        }
    };
    let mut kvs: Vec<_> = found.kvs().iter().map(|kv| (kv.create_revision(), kv.key().escape_ascii())).collect();
    kvs.sort_by_key(|(created, _)| *created);
    kvs.into_iter().map(|(_, key)| key.to_string()).collect()
}

/// The granted TTL of the lease of the first key below `prefix`, read by a plain client.
///
/// # Panics
/// If there is no such key or lease.
pub async fn granted_ttl(etcd: &etcd_client::Client, prefix: &str) -> Duration {
    let found = etcd.kv_client().get(prefix, Some(GetOptions::new().with_prefix())).await.expect("a read");
    let lease = found.kvs().first().expect("a key").lease();
    let lease = etcd.lease_client().time_to_live(lease, None).await.expect("a lease");
    Duration::from_secs(lease.granted_ttl().try_into().expect("not negative"))
}

/// The time (by `boottime`) of the first deletion below `prefix`, as a plain client with a direct connection sees it.
///
/// # Panics
/// If the prefix cannot be watched.
pub async fn watch_deletion(etcd: &etcd_client::Client, prefix: &str) -> JoinHandle<Duration> {
    let options = WatchOptions::new().with_prefix();
    let mut stream = etcd.watch_client().watch(prefix, Some(options)).await.expect("a plain watch");
    tokio::spawn(async move {
        loop {
            let message = stream.message().await.expect("the direct connection stays open").expect("the watch goes on");
            if message.events().iter().any(|event| event.event_type() == EventType::Delete) {
                return boottime();
            }
        }
    })
}

/// The time that an agent (a test program in another process) has reported for an event.
///
/// # Panics
/// If the event has no time.
pub fn event_time(event: &Event) -> Duration {
    Duration::from_nanos(event.body["at_ns"].as_u64().expect("at_ns"))
}

/// Runs `future` while the clock of the test's runtime stands still. No timer of a client fires meanwhile, so it cannot
/// take a busy machine for a silent member. `future` must wait for events only.
///
/// # Panics
/// If `future` has not completed after some minutes of real time, or if the runtime has several threads.
pub async fn without_timers<T>(future: impl Future<Output = T>) -> T {
    let (_running, ended) = std::sync::mpsc::channel::<()>();
    // tokio does not advance a paused clock while a blocking task runs.
    let watchdog = tokio::task::spawn_blocking(move || ended.recv_timeout(8 * WAIT_TIMEOUT));
    tokio::time::pause();
    let output = tokio::select! {
        output = future => output,
        _ = watchdog => panic!("it has not completed; does it wait for a timer?"),
    };
    tokio::time::resume();
    output
}

/// Whether `future` has not completed after [`SHORT_WAIT`] of real time. For use within [`without_timers`].
pub async fn is_pending_for_a_while(future: impl Future) -> bool {
    tokio::select! {
        biased;
        _ = future => false,
        _ = tokio::task::spawn_blocking(|| std::thread::sleep(SHORT_WAIT)) => true,
    }
}

/// Polls `future` at most `polls` times and for at most `within`. Returns None if it was dropped before it completed.
pub async fn poll_at_most<F: Future>(future: F, polls: u32, within: Duration) -> Option<F::Output> {
    let mut future = pin!(future);
    let mut left = polls;
    let counted = poll_fn(|cx| {
        if left == 0 {
            return Poll::Ready(None);
        }
        left -= 1;
        match future.as_mut().poll(cx) {
            Poll::Ready(output) => Poll::Ready(Some(output)),
            Poll::Pending if left == 0 => Poll::Ready(None),
            Poll::Pending => Poll::Pending,
        }
    });
    timeout(within, counted).await.ok().flatten()
}

/// Waits like a program that polls between other work: polls the future of `next` once, drops it, and repeats that
/// until there is a result.
///
/// # Panics
/// If there is no result soon.
pub async fn poll_repeatedly<T>(mut next: impl AsyncFnMut() -> T) -> T {
    let polling = async {
        loop {
            match poll_at_most(next(), 1, SHORT_WAIT).await {
                Some(result) => return result,
                None => sleep(Duration::from_millis(2)).await,
            }
        }
    };
    timeout(WAIT_TIMEOUT, polling).await.expect("a result, although no wait is long")
}

/// Drops an attempt after 0, 1, 2… polls, and checks each time that it has left nothing behind, such as a key in etcd.
/// Ends when an attempt completes.
///
/// # Panics
/// If no attempt completes.
pub async fn dropped_at_every_await<T>(
    what: &str,
    client: impl AsyncFn() -> Client,
    attempt: impl AsyncFn(Client) -> T,
    nothing_is_left: impl AsyncFn(),
) -> T {
    for polls in 0..MAX_POLLS {
        if let Some(ended) = poll_at_most(attempt(client().await), polls, WAIT_TIMEOUT).await {
            println!("{what}: ended with {polls} polls");
            return ended;
        }
        nothing_is_left().await;
    }
    panic!("{what}: not ended with {MAX_POLLS} polls");
}
