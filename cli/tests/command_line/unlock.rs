//! `gocore-etcd locks NAME`, `unlock` and `depose`: an operator finds a stuck lock or leader, and removes it.

use std::time::Duration;

use gocore_etcd_core::{LockOptions, LossReason, Op, Txn};
use gocore_etcd_tests::eventually;
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use serde_json::json;
use tokio::time::timeout;

use crate::shell::{CommandOutput, Shell};

const TTL: Duration = Duration::from_secs(600);

async fn unlock(shell: &Shell, name: &str, token: i64) -> CommandOutput {
    shell.run(&["unlock", name, "--token", &token.to_string(), "--json"]).await
}

#[tokio::test]
async fn locks_with_a_name_shows_only_that_lock() {
    let shell = Shell::open().await;
    let mut held = Vec::new();
    for name in ["a", "a/b", "ab"] {
        held.push(shell.client.lock(name, TTL).await.unwrap());
    }
    let locks = shell.run(&["locks", "a", "--json"]).await.json();
    assert_eq!(json!([locks[0]["token"], locks[1]]), json!([held[0].token(), null]));
    let free = shell.run(&["locks", "b"]).await;
    assert!(free.code == 0 && free.err.contains("nobody holds the lock b below /"), "{free:?}");
}

#[tokio::test]
async fn the_waiter_takes_over_and_the_holder_keeps_its_other_lock() {
    let shell = Shell::open().await;
    let stuck = shell.client.lock("jobs/a", TTL).await.unwrap();
    let other = shell.client.lock("jobs/a/b", TTL).await.unwrap();
    let mut waiter = shell.start(&["lock", "jobs/a", "--", "sh", "-c", "echo started; exec sleep 1000"]);
    let queued = async || shell.client.contenders("jobs/a").await.unwrap().get(1).map(|waiter| waiter.token);
    let next_token = eventually(WAIT_TIMEOUT, "the waiter", queued).await;
    let holder = format!("(process {} on ", std::process::id());
    for token in [next_token, other.token(), 0] {
        let refused = unlock(&shell, "jobs/a", token).await;
        assert!(refused.code == 66 && refused.err.contains(&holder), "{refused:?}");
    }

    let freed = unlock(&shell, "/jobs/a/", stuck.token()).await;
    assert!(freed.code == 0 && freed.err.contains(&holder) && freed.err.contains("may still run"), "{freed:?}");
    assert_eq!(freed.json()[0]["token"], stuck.token());
    timeout(WAIT_TIMEOUT, stuck.lost()).await.unwrap();
    assert_eq!(stuck.loss_reason(), Some(LossReason::Deleted));
    assert_eq!(waiter.line().await, "started");
    other.unlock().await.unwrap();

    let repeated = unlock(&shell, "jobs/a", stuck.token()).await;
    assert!(repeated.code == 66 && repeated.err.contains(&format!("token {next_token})")), "{repeated:?}");
    assert_eq!(unlock(&shell, "jobs/a", next_token).await.code, 0);
    assert_eq!(waiter.exited().await.code(), Some(76));
    assert!(unlock(&shell, "jobs/a", next_token).await.err.contains("nobody holds it"));
}

#[tokio::test]
async fn only_one_holder_of_a_shared_lock_loses_it() {
    let shell = Shell::open().await;
    let share = async || shell.client.lock_with("a", TTL, LockOptions::new().shared(true)).await.unwrap();
    let (first, second) = (share().await, share().await);
    assert_eq!(unlock(&shell, "a", second.token()).await.code, 0);
    let tokens: Vec<_> = shell.client.contenders("a").await.unwrap().iter().map(|holder| holder.token).collect();
    assert_eq!(tokens, [first.token()]);
}

#[tokio::test]
async fn a_key_without_a_lease_is_freed_with_a_stronger_caution() {
    let shell = Shell::open().await;
    let [key, of_longer_name] = ["2", "1/1"].map(|last| shell.client.key(["locks", "a", last]));
    let both = Txn::new().then(Op::put(&*key, "")).then(Op::put(&*of_longer_name, ""));
    let token = shell.client.kv().commit(both).await.unwrap().revision;
    let freed = unlock(&shell, "a", token).await;
    assert!(freed.code == 0 && freed.err.contains("may never learn of that"), "{freed:?}");
    let left = shell.client.kv().list(shell.client.below(["locks"])).await.unwrap().kvs;
    assert_eq!(Vec::from_iter(left.into_iter().map(|kv| kv.key)), [of_longer_name.into_bytes()]);
}

#[tokio::test]
async fn a_supervised_command_is_listed_by_its_file_name_without_its_arguments() {
    let shell = Shell::open().await;
    for arguments in [&["lock", "a"][..], &["once", "b", "--due", "60"], &["lead", "c", "--id", "me"]] {
        let mut job = shell.start(&[arguments, &["--", "/bin/sh", "-c", "echo started; exec sleep 1000"]].concat());
        assert_eq!(job.line().await, "started");
        let holder = shell.client.contenders(arguments[1]).await.unwrap().remove(0);
        assert_eq!((holder.program.as_str(), holder.pid as i32), ("sh", job.pid()));
    }
}

#[tokio::test]
async fn a_leader_is_deposed_by_its_token_and_a_later_one_stays() {
    let shell = Shell::open().await;
    let depose = async |token: i64| shell.run(&["depose", "a", "--token", &token.to_string(), "--json"]).await;
    let hung = shell.client.campaign("a", "hung", TTL).await.unwrap();
    let lock = shell.client.lock("a", TTL).await.unwrap();
    let mut next = shell.start(&["lead", "a", "--id", "next", "--", "sh", "-c", "echo started; exec sleep 1000"]);
    let queued = async || shell.client.contenders("a").await.unwrap().get(2).map(|candidate| candidate.token);
    let next_token = eventually(WAIT_TIMEOUT, "the candidate", queued).await;
    for token in [next_token, lock.token()] {
        assert_eq!(depose(token).await.code, 66);
    }

    let deposed = depose(hung.token()).await;
    assert!(deposed.code == 0 && deposed.err.contains("the leadership of a was taken"), "{deposed:?}");
    assert_eq!(deposed.json()[0]["identity"], "hung");
    timeout(WAIT_TIMEOUT, hung.lost()).await.unwrap();
    assert_eq!(next.line().await, "started");

    let repeated = depose(hung.token()).await;
    assert!(repeated.code == 66 && repeated.err.contains(&format!("token {next_token})")), "{repeated:?}");
    assert_eq!(shell.client.leader("a").await.unwrap().unwrap().identity, "next");
    lock.unlock().await.unwrap();
}
