//! `gocore-etcd register` after another program has taken over its id.

use std::time::Duration;

use gocore_etcd_core::{Descriptor, Registration, RegistrationState};

use crate::register::until_registered;
use crate::shell::{Job, Shell};

/// How long a test looks for a registration that must not come.
const QUIET_TIME: Duration = Duration::from_secs(1);

async fn start_registered(shell: &Shell, flags: &[&str]) -> Job {
    let command = ["--", "sh", "-c", "echo started; exec sleep 1000"];
    let mut job = shell.start(&[&["register", "api", "one", "10.0.0.1:80"], flags, &command].concat());
    assert_eq!(job.line().await, "started");
    until_registered(shell, 1).await;
    job
}

async fn take_over(shell: &Shell, job: &mut Job) -> Registration {
    let other = shell.client.register(Descriptor::new("api", "one", "10.0.0.2:80"), Duration::from_secs(60));
    let other = other.await.unwrap();
    job.stderr_line_with("waiting until it is free").await;
    other
}

async fn addresses(shell: &Shell) -> Vec<String> {
    shell.client.discover("api").await.unwrap().instances.into_iter().map(|instance| instance.address).collect()
}

#[tokio::test]
async fn the_instance_is_listed_again_each_time_its_id_is_free_and_not_before() {
    async fn scenario(flags: &[&str]) {
        let shell = Shell::open().await;
        let mut job = start_registered(&shell, flags).await;
        for _ in 0..2 {
            let other = take_over(&shell, &mut job).await;
            tokio::time::sleep(QUIET_TIME).await;
            assert_eq!(other.state(), RegistrationState::Registered, "{flags:?}");
            other.deregister().await.unwrap();
            job.stderr_line_with("one is listed now").await;
            assert_eq!(addresses(&shell).await, ["10.0.0.1:80"], "{flags:?}");
        }
        Job::signal(job.pid(), libc::SIGTERM);
        job.exited().await;
        assert_eq!(addresses(&shell).await, [""; 0], "{flags:?}");
    }
    tokio::join!(scenario(&[]), scenario(&["--lazy"]), scenario(&["--check-command", "true", "--check-timeout", "1m"]));
}

#[tokio::test]
async fn an_instance_that_fails_its_check_is_not_listed_and_leaves_the_id_to_whoever_takes_it_meanwhile() {
    let (shell, folder) = (Shell::open().await, tempfile::tempdir().unwrap());
    let down = folder.path().join("down");
    let check = format!("! test -e {}", down.display());
    let flags = ["--check-command", &check, "--check-interval", "50ms", "--check-timeout", "1m"];
    let mut job = start_registered(&shell, &flags).await;
    let other = take_over(&shell, &mut job).await;
    std::fs::write(&down, "").unwrap();
    job.stderr_line_with("the health check of an instance fails").await;
    other.deregister().await.unwrap();
    tokio::time::sleep(QUIET_TIME).await;
    assert_eq!(addresses(&shell).await, [""; 0]);

    let third = shell.client.register(Descriptor::new("api", "one", "10.0.0.3:80"), Duration::from_secs(60));
    let _third = third.await.unwrap();
    std::fs::remove_file(&down).unwrap();
    job.stderr_line_with("waiting until it is free").await;
    assert_eq!(addresses(&shell).await, ["10.0.0.3:80"]);
}

#[tokio::test]
async fn an_instance_that_drains_is_not_listed_again() {
    let shell = Shell::open().await;
    let mut job = start_registered(&shell, &["--drain", "1h"]).await;
    let other = take_over(&shell, &mut job).await;
    Job::signal(job.pid(), libc::SIGTERM);
    other.deregister().await.unwrap();
    tokio::time::sleep(QUIET_TIME).await;
    until_registered(&shell, 0).await;
    assert!(job.child.try_wait().unwrap().is_none(), "it still drains");
}
