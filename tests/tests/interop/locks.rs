//! Locks for which programs of this library and of the Go package go-core/etcd contend.
//!
//! An `Agent` is such a program: a child process that takes JSON commands.

use std::time::Duration;

use etcd_client::WatchOptions;
use futures_util::FutureExt;
use gocore_etcd_core::{Client, ClientConfig};
use gocore_etcd_tests::{Agent, Proxy, clock, fixtures, not_checked};
use serde_json::json;
use tokio::time::timeout;

use crate::runner::{self, EXPIRY_TIMEOUT, LONG_TTL, SHORT_TTL, Scenario, Setup, WAIT_TIMEOUT, is_go, request, send};

const SCENARIOS: &[Scenario] = &[
    ("they come in turn", |setup| acquire_in_arrival_order(setup).boxed_local()),
    ("a try disturbs no waiter", |setup| try_lock_while_held(setup).boxed_local()),
    ("a longer name is another lock", |setup| nested_lock_name(setup).boxed_local()),
    ("the holder is killed", |setup| holder_killed(setup).boxed_local()),
    ("the holder is cut off", |setup| holder_cut_off(setup).boxed_local()),
    ("two contenders of one client", |setup| two_contenders_of_one_client(setup).boxed_local()),
];

#[tokio::test]
async fn locks_are_mutually_exclusive_with_go_programs() {
    runner::run(SCENARIOS).await;
}

fn send_lock(agent: &mut Agent, ttl: Duration) {
    send(agent, json!({"do": "lock", "key": "k", "ttl_ms": ttl.as_millis() as u64}));
}

async fn unlock(agent: &mut Agent) {
    request(agent, json!({"do": "unlock"}), "unlocked").await;
}

/// Lets `holder` acquire the lock, and starts a second program that waits for it.
async fn holder_and_waiter(setup: &Setup, holder: &mut Agent, ttl: Duration) -> Agent {
    let mut waiter = setup.start(setup.second).await;
    send_lock(holder, ttl);
    holder.expect("acquired", WAIT_TIMEOUT).await;
    send_lock(&mut waiter, LONG_TTL);
    setup.wait_for_key_count("locks/k", 2).await;
    waiter
}

/// Waits until the program has the lock, which another one released at `released`, and unlocks it. Returns the time
/// just before the unlock.
async fn acquired_and_released(agent: &mut Agent, released: Duration) -> Duration {
    let acquired = fixtures::event_time(&agent.expect("acquired", WAIT_TIMEOUT).await);
    assert!(acquired > released, "acquired before the one before had released it");
    let released = clock::boottime();
    unlock(agent).await;
    released
}

/// Four programs hold the lock one at a time, in order of arrival. Then all of them increment a counter under the lock,
/// and no update is lost.
async fn acquire_in_arrival_order(setup: Setup) {
    let mut agents = Vec::new();
    for program in [setup.first, setup.second, setup.first, setup.second] {
        agents.push(setup.start(program).await);
    }
    for (ahead, agent) in agents.iter_mut().enumerate() {
        send_lock(agent, LONG_TTL);
        setup.wait_for_key_count("locks/k", ahead + 1).await;
    }
    let mut released = Duration::ZERO;
    for agent in &mut agents {
        released = acquired_and_released(agent, released).await;
    }

    let turns = 25;
    let counter = format!("{}/counter", setup.prefix);
    for agent in &mut agents {
        let ttl_ms = LONG_TTL.as_millis() as u64;
        send(agent, json!({"do": "count", "key": "k", "ttl_ms": ttl_ms, "counter": counter, "turns": turns}));
    }
    for agent in &mut agents {
        agent.expect("counted", WAIT_TIMEOUT).await;
    }
    let etcd = setup.server.client().await;
    let sum = etcd.kv_client().get(counter, None).await.expect("a read");
    assert_eq!(sum.kvs()[0].value(), (4 * turns).to_string().as_bytes(), "updates were lost");
}

/// A `try_lock` fails at once, and the waiter is still the next to acquire the lock. Only the Go package go-core/etcd
/// writes a key to the queue for such a try.
async fn try_lock_while_held(setup: Setup) {
    let mut holder = setup.start(setup.first).await;
    let mut waiter = holder_and_waiter(&setup, &mut holder, LONG_TTL).await;
    for program in [setup.first, setup.second] {
        let mut other = setup.start(program).await;
        let try_lock = json!({"do": "try_lock", "key": "k", "ttl_ms": LONG_TTL.as_millis() as u64});
        let before = revision(&setup).await;
        request(&mut other, try_lock, "not_acquired").await;
        let writes = writes_since(&setup, before).await;
        assert!(is_go(program) || writes == 0, "a try wrote into the queue");
    }
    unlock(&mut holder).await;
    waiter.expect("acquired", WAIT_TIMEOUT).await;
}

async fn revision(setup: &Setup) -> i64 {
    let read = setup.server.client().await.kv_client().get("/", None).await.expect("a read");
    read.header().expect("a header").revision()
}

/// The number of changes in the queue after `revision`. A marker key outside the queue shows where to stop reading.
async fn writes_since(setup: &Setup, revision: i64) -> usize {
    let etcd = setup.server.client().await;
    let marker = format!("{}/marker", setup.prefix);
    etcd.kv_client().put(marker.clone(), "", None).await.expect("a write");
    let options = WatchOptions::new().with_prefix().with_start_revision(revision + 1);
    let mut watch = etcd.watch_client().watch(format!("{}/", setup.prefix), Some(options)).await.expect("a watch");
    let queue = format!("{}/locks/", setup.prefix);
    let mut writes = 0;
    loop {
        let message = timeout(WAIT_TIMEOUT, watch.message())
            .await
            .expect("soon")
            .expect("the watch continues")
            .expect("a message");
        for key in message.events().iter().filter_map(|event| event.kv()).map(|kv| kv.key()) {
            if key == marker.as_bytes() {
                return writes;
            }
            writes += usize::from(key.starts_with(queue.as_bytes()));
        }
    }
}

/// The Go package mistakes the holder of the lock `k/inner` for a contender for `k`.
async fn nested_lock_name(setup: Setup) {
    let (mut first, mut second) = (setup.start(setup.first).await, setup.start(setup.second).await);
    let ttl_ms = LONG_TTL.as_millis() as u64;
    request(&mut first, json!({"do": "lock", "key": "k/inner", "ttl_ms": ttl_ms}), "acquired").await;
    let expected = if is_go(setup.second) { "not_acquired" } else { "acquired" };
    request(&mut second, json!({"do": "try_lock", "key": "k", "ttl_ms": ttl_ms}), expected).await;
}

/// The waiter acquires the lock once the lease has expired.
async fn holder_killed(setup: Setup) {
    let mut holder = setup.start(setup.first).await;
    let mut waiter = holder_and_waiter(&setup, &mut holder, SHORT_TTL).await;
    let killed = clock::boottime();
    holder.kill();
    let acquired = fixtures::event_time(&waiter.expect("acquired", EXPIRY_TIMEOUT).await);
    assert!(acquired > killed);
}

/// The waiter acquires the lock, and the holder knows by then that it is lost. With the Go package, it may learn it
/// later.
async fn holder_cut_off(setup: Setup) {
    let proxy = Proxy::start(setup.server.address());
    let mut holder = setup.start_at(setup.first, proxy.endpoint()).await;
    let mut waiter = holder_and_waiter(&setup, &mut holder, SHORT_TTL).await;
    let cut_off = clock::boottime();
    proxy.black_hole();
    let acquired = fixtures::event_time(&waiter.expect("acquired", EXPIRY_TIMEOUT).await);
    assert!(acquired > cut_off, "acquired while the holder was healthy");
    let lost = fixtures::event_time(&holder.expect("lost", EXPIRY_TIMEOUT).await);
    // The lease fixes are bug fixes in etcd 3.4.38, 3.5.23 and 3.6.5, without which any lock can fail.
    if lost > acquired && !setup.server.etcd().has_lease_fixes() {
        return not_checked("a holder that is cut off", setup.server.etcd());
    }
    assert!(lost <= acquired || is_go(setup.first), "lost {:?} after another program had acquired it", lost - acquired);
}

/// The keys of both contenders have the same lease, which never happens in the Go package.
async fn two_contenders_of_one_client(setup: Setup) {
    let config = ClientConfig::new([setup.server.endpoint()]).prefix(&setup.prefix);
    let client = Client::connect(config).await.expect("connect");
    let go = if is_go(setup.first) { setup.first } else { setup.second };
    let mut go = [setup.start(go).await, setup.start(go).await];
    // The order in the queue is Go, ours, Go, ours if Go is the first program, else ours, Go, ours, Go.
    let (mut ours, mut queued) = (Vec::new(), 0);
    for agent in &mut go {
        for go_now in if is_go(setup.first) { [true, false] } else { [false, true] } {
            if go_now {
                send_lock(agent, LONG_TTL);
            } else {
                let client = client.clone();
                ours.push(tokio::spawn(async move {
                    let lock = client.lock("k", LONG_TTL).await.expect("lock");
                    (lock, clock::boottime())
                }));
            }
            queued += 1;
            setup.wait_for_key_count("locks/k", queued).await;
        }
    }
    let (mut token, mut released) = (0, Duration::ZERO);
    for (agent, ours) in go.iter_mut().zip(ours) {
        if is_go(setup.first) {
            released = acquired_and_released(agent, released).await;
        }
        let (lock, acquired) = timeout(WAIT_TIMEOUT, ours).await.expect("its turn comes").expect("no panic");
        assert!(acquired > released && lock.is_held() && lock.token() > token);
        (token, released) = (lock.token(), clock::boottime());
        lock.unlock().await.expect("unlock");
        if !is_go(setup.first) {
            released = acquired_and_released(agent, released).await;
        }
    }
    client.close().await.expect("close");
}
