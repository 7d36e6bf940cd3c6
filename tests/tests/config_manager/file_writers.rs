//! Several writers change one file.

use std::fs::File;
use std::os::fd::AsRawFd;
use std::time::{Duration, Instant};

use gocore_etcd_core::config::Manager;
use gocore_etcd_tests::eventually;
use serde_json::json;

use crate::fixtures::{Directory, WAIT_TIMEOUT, manager, settings};

/// How long a writer waits for the lock of the directory, as `FileSource` says.
const MAX_LOCK_WAIT: Duration = Duration::from_millis(250);

#[tokio::test]
async fn two_managers_that_set_other_values_at_once_lose_none() {
    let directory = Directory::with("a: 0\nb: 0\n");
    let mut rounds_within_the_wait = 0;
    for round in 1..200 {
        let [first, second] = [(); 2].map(|()| Manager::new("app", json!({})).path(directory.path()));
        let started = Instant::now();
        tokio::try_join!(first.set("a", round), second.set("b", round)).expect("set");
        if started.elapsed() < MAX_LOCK_WAIT {
            assert_eq!(directory.read(), format!("a: {round}\nb: {round}\n"));
            rounds_within_the_wait += 1;
        }
    }
    assert!(rounds_within_the_wait >= 20, "only {rounds_within_the_wait} rounds were quick enough to be checked");
}

#[tokio::test]
async fn a_write_waits_for_the_lock_of_the_directory_and_then_goes_on_without_it() {
    let directory = Directory::with("host: a\n");
    let locked = File::open(directory.path()).expect("a directory");
    // SAFETY: plain system call on a descriptor that `locked` keeps open.
    assert_eq!(unsafe { libc::flock(locked.as_raw_fd(), libc::LOCK_EX) }, 0);
    let started = Instant::now();
    manager(settings("a", 80)).path(directory.path()).set("host", "b").await.expect("set");
    assert!(started.elapsed() >= MAX_LOCK_WAIT);
    assert_eq!(directory.read(), "host: b\n");
}

#[tokio::test]
async fn a_watching_manager_follows_a_file_that_is_put_back_right_after_its_set() {
    let directory = Directory::with("host: a");
    let manager = manager(settings("a", 80)).path(directory.path());
    manager.start_watch().await.expect("watch");
    for _ in 0..3 {
        manager.set("host", "b").await.expect("set");
        directory.write("host: a");
        eventually(WAIT_TIMEOUT, "it has the file's host", async || (manager.get().host == "a").then_some(())).await;
    }
}
