use std::sync::atomic::{AtomicUsize, Ordering};

use super::writer::RETRY_DELAY;
use super::*;
use crate::protocol::kv_client::{KeyValue, Snapshot};

fn config(directory: &std::path::Path) -> ClientConfig {
    ClientConfig::new(["127.0.0.1:1"]).lazy(true).cache_dir(directory)
}

fn range(config: &ClientConfig, tasks: &Tasks) -> CachedRange {
    Cache::new(config, &config.resolve().unwrap().addresses, tasks).range("/a/")
}

fn snapshot(revision: i64) -> Snapshot {
    let (key, value) = (b"/a/b".to_vec(), revision.to_string().into_bytes());
    let kv = KeyValue { key, value, create_revision: revision, mod_revision: revision, version: 1, lease: 0 };
    Snapshot { revision, kvs: vec![kv] }
}

fn stamp(revision: i64) -> ResponseStamp {
    ResponseStamp::new(revision, SuspendAwareInstant::ZERO)
}

fn lazy_snapshot(revision: i64) -> LazySnapshot {
    LazySnapshot::new(false, move || snapshot(revision))
}

/// The revision that a new client would start from while etcd is unavailable.
async fn revision_on_disk(config: &ClientConfig) -> Option<i64> {
    fallback_revision(&range(config, &Tasks::new())).await
}

async fn fallback_revision(range: &CachedRange) -> Option<i64> {
    let unavailable = async { Err::<(), _>(Error::new(ErrorKind::Unavailable, "test").with_retryable(true)) };
    match range.fallback().or_cached(unavailable, std::future::pending()).await {
        Ok(ResponseOrCached::Cached(cached)) => Some(cached.snapshot.revision),
        _ => None,
    }
}

async fn close(tasks: &Tasks) {
    tasks.shut_down(Duration::from_secs(60));
    tasks.ended().await;
}

#[tokio::test]
async fn many_changes_are_one_write_and_closing_does_not_lose_the_last() {
    let directory = tempfile::tempdir().unwrap();
    let (config, tasks, written) = (config(directory.path()), Tasks::new(), Arc::new(Mutex::new(Vec::new())));
    let cached = range(&config, &tasks);
    for revision in 1..=1000 {
        let written = Arc::clone(&written);
        let state = LazySnapshot::new(false, move || {
            locked(&written).push(revision);
            snapshot(revision)
        });
        cached.persist(stamp(revision), state);
    }
    close(&tasks).await;
    assert_eq!(*locked(&written), [1000]);
    assert_eq!(revision_on_disk(&config).await, Some(1000));
    assert_eq!(revision_on_disk(&config.clone().lazy(false)).await, None);
    assert_eq!(revision_on_disk(&config.clone().user("other", "")).await, None);
}

#[tokio::test]
async fn a_client_that_has_had_a_response_never_gets_an_older_state() {
    let directory = tempfile::tempdir().unwrap();
    let (config, tasks) = (config(directory.path()), Tasks::new());
    // `managed` selects the cache file that a configuration manager uses.
    range(&config, &tasks).managed("app").persist(stamp(1), lazy_snapshot(1));
    close(&tasks).await;
    let cache = Cache::new(&config, &config.resolve().unwrap().addresses, &Tasks::new());
    assert_eq!(fallback_revision(&cache.range("/a/").managed("app")).await, Some(1));
    cache.range("/a/").record_response(stamp(3), &lazy_snapshot(3));
    cache.range("/a/").record_response(stamp(2), &lazy_snapshot(2));
    assert_eq!(fallback_revision(&cache.range("/a/").managed("app")).await, Some(3));

    (0..MAX_RANGES).for_each(|number| drop(cache.range(&format!("/b/{number}/"))));
    assert!(locked(&cache.0.as_ref().unwrap().ranges).by_prefix.len() < MAX_RANGES);
    assert_eq!(
        fallback_revision(&cache.range("/a/").managed("app")).await,
        None,
        "the response is forgotten, but not that there was one"
    );
}

#[tokio::test]
async fn a_deleted_file_that_the_client_has_only_read_is_written_again_unless_access_was_denied() {
    let directory = tempfile::tempdir().unwrap();
    let (config, tasks) = (config(&directory.path().join("cache")), Tasks::new());
    range(&config, &tasks).persist(stamp(1), lazy_snapshot(1));
    close(&tasks).await;
    for is_denied in [false, true] {
        let tasks = Tasks::new();
        let cached = range(&config, &tasks);
        if is_denied {
            cached.clear_if_denied(&Error::new(ErrorKind::PermissionDenied, "test"));
        }
        assert_eq!(fallback_revision(&cached).await.is_none(), is_denied);
        std::fs::remove_dir_all(directory.path().join("cache")).unwrap();
        close(&tasks).await;
        assert_eq!(revision_on_disk(&config).await.is_none(), is_denied);
    }
}

#[tokio::test(start_paused = true)]
async fn a_deleted_file_is_written_again_while_the_client_runs_and_when_it_closes() {
    gocore_etcd_test_support::clock::hold_during_blocking_work();
    let directory = tempfile::tempdir().unwrap();
    let (config, tasks) = (config(&directory.path().join("cache")), Tasks::new());
    range(&config, &tasks).persist(stamp(1), lazy_snapshot(1));
    for _ in 0..2 {
        tokio::time::sleep(5 * CHECK_INTERVAL).await;
        assert_eq!(revision_on_disk(&config).await, Some(1));
        std::fs::remove_dir_all(directory.path().join("cache")).unwrap();
    }
    close(&tasks).await;
    assert_eq!(revision_on_disk(&config).await, Some(1));
}

#[tokio::test(start_paused = true)]
async fn a_failed_write_is_retried() {
    gocore_etcd_test_support::clock::hold_during_blocking_work();
    let directory = tempfile::tempdir().unwrap();
    let (obstacle, tasks) = (directory.path().join("file"), Tasks::new());
    std::fs::write(&obstacle, "").unwrap();
    let config = config(&obstacle.join("cache"));
    range(&config, &tasks).persist(stamp(1), lazy_snapshot(1));
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert_eq!(revision_on_disk(&config).await, None);
    std::fs::remove_file(&obstacle).unwrap();
    tokio::time::sleep(2 * RETRY_DELAY).await;
    assert_eq!(revision_on_disk(&config).await, Some(1));
    close(&tasks).await;
}

#[tokio::test(start_paused = true)]
async fn a_state_that_is_too_large_is_encoded_once() {
    gocore_etcd_test_support::clock::hold_during_blocking_work();
    let directory = tempfile::tempdir().unwrap();
    let (tasks, encoded) = (Tasks::new(), Arc::new(AtomicUsize::new(0)));
    let count = Arc::clone(&encoded);
    range(&config(directory.path()), &tasks).persist(
        stamp(1),
        LazySnapshot::new(false, move || {
            count.fetch_add(1, Ordering::Relaxed);
            let mut snapshot = snapshot(1);
            snapshot.kvs[0].value = vec![0; 32 << 20];
            snapshot
        }),
    );
    tokio::time::sleep(5 * RETRY_DELAY).await;
    close(&tasks).await;
    assert_eq!(encoded.load(Ordering::Relaxed), 1);
}

#[tokio::test(start_paused = true)]
async fn a_program_that_starts_several_things_waits_for_etcd_once() {
    gocore_etcd_test_support::clock::hold_during_blocking_work();
    let directory = tempfile::tempdir().unwrap();
    let (config, tasks) = (config(directory.path()), Tasks::new());
    range(&config, &tasks).persist(stamp(1), lazy_snapshot(1));
    close(&tasks).await;
    let cached = range(&config, &Tasks::new());
    let time_to_start = async || {
        let started = tokio::time::Instant::now();
        cached.fallback().cached_when_overdue().await;
        started.elapsed()
    };
    assert!(time_to_start().await >= Duration::from_millis(500));
    assert!(time_to_start().await < Duration::from_millis(300));
    let mut fallback = cached.fallback();
    fallback.cached_when_overdue().await;
    fallback.cancel();
    assert!(time_to_start().await >= Duration::from_millis(500), "etcd has answered");
}

#[tokio::test]
async fn a_client_without_permission_never_starts_from_the_cache() {
    let directory = tempfile::tempdir().unwrap();
    let (config, tasks) = (config(directory.path()), Tasks::new());
    let cached = range(&config, &tasks);
    cached.persist(stamp(1), lazy_snapshot(1));
    close(&tasks).await;
    let refused = || Error::new(ErrorKind::PermissionDenied, "test");
    let response = cached.fallback().or_cached(async { Err::<(), _>(refused()) }, std::future::pending()).await;
    assert_eq!(response.err().map(|error| error.kind()), Some(ErrorKind::PermissionDenied));
    let tasks = Tasks::new();
    range(&config, &tasks).clear_if_denied(&refused());
    close(&tasks).await;
    assert_eq!(revision_on_disk(&config).await, None);
}

#[tokio::test]
async fn a_denial_also_removes_the_files_of_managers_that_do_not_run() {
    let directory = tempfile::tempdir().unwrap();
    let (config, tasks) = (config(directory.path()), Tasks::new());
    let cache = Cache::new(&config, &config.resolve().unwrap().addresses, &tasks);
    for prefix in ["/a/", "/other/"] {
        cache.range(prefix).managed("web").persist(stamp(1), lazy_snapshot(1));
    }
    close(&tasks).await;
    let tasks = Tasks::new();
    range(&config, &tasks).clear_if_denied(&Error::new(ErrorKind::PermissionDenied, "test"));
    close(&tasks).await;
    let left: Vec<_> = std::fs::read_dir(directory.path()).unwrap().map(|it| it.unwrap().file_name()).collect();
    assert!(left.len() == 1 && left[0].to_string_lossy().starts_with("other-"), "{left:?}");
}

/// What 0.15.0 has written for the endpoint 127.0.0.1:37401: a source's file with `port: 81`, and a manager's with 80.
const FILES_OF_0_15: [(&str, &[u8]); 2] = [
    ("go-core_config_app-48b930dcb99ba4eb.cache", b"gocore_etcd cache 1\x0a\xffB\x8a\x8b{\xe7\xbeR3\x0a\x17@http://127.0.0.1:37401\x12\x14/go-core/config/app/\x18\x06 \x01 \
          \x0a\x18/go-core/config/app/port\x12\x0280\x18\x06"),
    ("go-core_config_app-9b27ad2f67456b40.cache", b"gocore_etcd cache 1\x0a}vpbI\x05\x9cV1\x0a\x17@http://127.0.0.1:37401\x12\x14/go-core/config/app/\x18\x07 \
          \x0a\x18/go-core/config/app/port\x12\x0281\x18\x07"),
];

#[tokio::test]
async fn the_files_of_0_15_are_read_and_then_kept_up_to_date() {
    let directory = tempfile::tempdir().unwrap();
    for (name, content) in FILES_OF_0_15 {
        std::fs::write(directory.path().join(name), content).unwrap();
    }
    let config = ClientConfig::new(["127.0.0.1:37401"]).lazy(true).cache_dir(directory.path());
    let open = |tasks| Cache::new(&config, &config.resolve().unwrap().addresses, tasks).range("/go-core/config/app/");
    let tasks = Tasks::new();
    let cached = open(&tasks);
    assert_eq!(cached.fallback().cached_when_overdue().await.snapshot.kvs[0].value, b"81");
    let mut accepted = cached.managed("web").last_accepted(false).await.unwrap().snapshot;
    assert_eq!((&*accepted.kvs[0].key, &*accepted.kvs[0].value), (&b"/go-core/config/app/port"[..], &b"80"[..]));

    accepted.kvs[0].value = b"82".to_vec();
    cached.managed("web").persist(stamp(9), LazySnapshot::new(false, move || accepted.clone()));
    close(&tasks).await;
    let next_tasks = Tasks::new();
    for name in ["web", "not upgraded yet"] {
        assert_eq!(open(&next_tasks).managed(name).last_accepted(false).await.unwrap().snapshot.kvs[0].value, b"82");
    }
}

#[tokio::test]
async fn only_a_request_that_was_sent_after_a_denial_brings_the_file_back() {
    for is_later in [false, true] {
        let directory = tempfile::tempdir().unwrap();
        let (config, tasks) = (config(directory.path()), Tasks::new());
        let cached = range(&config, &tasks);
        cached.persist(stamp(1), lazy_snapshot(1));
        (0..2).for_each(|_| cached.clear_if_denied(&Error::new(ErrorKind::PermissionDenied, "test")));
        let response = if is_later { ResponseStamp::new(2, SuspendAwareInstant::now()) } else { stamp(2) };
        cached.record_response(response, &lazy_snapshot(2));
        close(&tasks).await;
        assert_eq!(revision_on_disk(&config).await, is_later.then_some(1));
    }
}
