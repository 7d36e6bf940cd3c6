//! Several writers change one file.

use std::fs::File;
use std::os::fd::AsRawFd;
use std::time::Duration;

use gocore_etcd_core::config::Manager;
use gocore_etcd_tests::eventually;
use serde_json::json;

use crate::fixtures::{Directory, WAIT_TIMEOUT, manager, settings};

#[tokio::test]
async fn two_managers_that_set_other_values_at_once_lose_none() {
    let directory = Directory::with("a: 0\nb: 0\n");
    for round in 1..200 {
        let [first, second] = [(); 2].map(|()| Manager::new("app", json!({})).path(directory.path()));
        tokio::try_join!(first.set("a", round), second.set("b", round)).expect("set");
        assert_eq!(directory.read(), format!("a: {round}\nb: {round}\n"));
    }
}

#[tokio::test]
async fn a_write_waits_for_the_lock_of_the_directory_and_keeps_the_change_of_its_holder() {
    let directory = Directory::with("host: a\n");
    let locked = File::open(directory.path()).expect("a directory");
    // SAFETY: plain system call on a descriptor that `locked` keeps open.
    assert_eq!(unsafe { libc::flock(locked.as_raw_fd(), libc::LOCK_EX) }, 0);
    let manager = manager(settings("a", 80)).path(directory.path());
    let mut setting = Box::pin(manager.set("host", "b"));
    tokio::time::timeout(Duration::from_secs(1), &mut setting).await.expect_err("it waits");
    directory.write("host: a\nother: 1\n");
    drop(locked);
    setting.await.expect("set");
    assert_eq!(directory.read(), "host: b\nother: 1\n");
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
