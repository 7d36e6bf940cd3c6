//! The question at the end of `--bake`: is the change still stored, and do enough instances run with it?

use std::fs;
use std::time::Duration;

use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::{Agent, needs, repeat_if_stalled};
use tokio::time::{Instant, sleep, timeout};

use super::instances::instance;
use super::wait::{assert_exit, shell_with_limit_5, start_set};
use crate::shell::{Job, Shell, open_terminal, shown_until};

const GUARDED: [&str; 5] = ["--rollback-if-refused", "--bake", "2s", "--wait-timeout", "5s"];

async fn stored(shell: &Shell) -> String {
    shell.config(&["get", "app"], 0).await.out
}

/// After an outage of etcd, a change is not blamed for missing instances, and stays.
async fn check_without_outage(test: impl AsyncFn()) {
    repeat_if_stalled(async |stalls| {
        // All open shells share this server.
        let shell = Shell::open().await;
        stalls.watch(&shell.server);
        test().await;
    })
    .await;
}

#[tokio::test]
async fn a_change_is_undone_if_enough_instances_ran_before_it_and_too_few_do_now() {
    let scenario = async |min_instances, code, message, expected| {
        let shell = shell_with_limit_5().await;
        let [_staying, ending] =
            [instance(&shell.client, &["app"], 100).await, instance(&shell.client, &["app"], 100).await];
        shell.until_reports("app", 2).await;
        let mut set = start_set(&shell, &[&GUARDED[..], &["--min-instances", min_instances]].concat()).await;
        if min_instances == "3" {
            set.stderr_line_with("warning: only 2 of 3 instances").await;
        }
        drop(ending);
        assert_exit(&mut set, code, message).await;
        assert_eq!(set.line().await, "app: applied by 1 of 2 instances");
        assert_eq!(stored(&shell).await, expected);
    };
    check_without_outage(async || {
        tokio::join!(
            scenario("1", 0, "", "limit: 50\n"),
            scenario("2", 1, "and 1 run with it; it was rolled back", "limit: 5\n"),
            scenario("3", 1, "--min-instances is 3", "limit: 50\n"),
        );
    })
    .await;
}

#[tokio::test]
async fn a_bake_ends_early_only_to_undo_a_change_after_which_no_instance_has_run_for_the_timeout() {
    let scenario = async |flags: &[&str], is_undone| {
        let shell = shell_with_limit_5().await;
        let first = instance(&shell.client, &["app"], 100).await;
        shell.until_reports("app", 1).await;
        let (screen, terminal) = open_terminal();
        let command =
            [&["config", "set", "app", "limit", "50", "--bake", "1h", "--wait-timeout", "8s"], flags].concat();
        let mut set = shell.command(&command).stderr(terminal).kill_on_drop(true).spawn().unwrap();
        shown_until(&screen, "baking in 1").await;
        drop(first);
        shown_until(&screen, "baking in 0").await;
        let replacement = instance(&shell.client, &["app"], 100).await;
        let beyond_timeout = Duration::from_secs(10);
        timeout(beyond_timeout, set.wait()).await.expect_err("the replacement has ended the gap");
        let ended_at = Instant::now();
        drop(replacement);
        let exit = timeout(if is_undone { 4 * WAIT_TIMEOUT } else { beyond_timeout }, set.wait()).await;
        assert_eq!(exit.ok().and_then(|status| status.unwrap().code()), is_undone.then_some(1));
        assert!(ended_at.elapsed() >= Duration::from_secs(8), "the first gap does not count");
        assert_eq!(stored(&shell).await, if is_undone { "limit: 5\n" } else { "limit: 50\n" });
    };
    check_without_outage(async || {
        tokio::join!(scenario(&["--rollback-if-refused"], true), scenario(&[], false));
    })
    .await;
}

#[tokio::test]
async fn a_crash_loop_that_ends_in_order_each_time_does_not_run() {
    let test = async || {
        let shell = shell_with_limit_5().await;
        let first = instance(&shell.client, &["app"], 100).await;
        shell.until_reports("app", 1).await;
        let mut set = start_set(&shell, &GUARDED).await;
        drop(first);
        let crash_loop = async {
            loop {
                let _short_lived = instance(&shell.client, &["app"], 100).await;
                sleep(Duration::from_millis(500)).await;
            }
        };
        tokio::select! { () = crash_loop => {}, () = assert_exit(&mut set, 1, "cannot be told from a crash loop") => {} }
        assert_eq!(set.line().await, "app: applied by 0 of 1 instances");
        assert_eq!(stored(&shell).await, "limit: 5\n");
    };
    check_without_outage(test).await;
}

#[tokio::test]
async fn a_later_save_stays_and_fails_the_change_only_if_it_has_changed_the_same_values() {
    let scenario = async |ours: &[&str], theirs: &[&str], is_replaced: bool, code| {
        let shell = shell_with_limit_5().await;
        let old = instance(&shell.client, &["app"], 100).await;
        shell.until_reports("app", 1).await;
        let (screen, terminal) = open_terminal();
        let mut set = shell.command(&[&["config"], ours, &GUARDED].concat()).stderr(terminal).spawn().unwrap();
        shown_until(&screen, "baking").await;
        drop(old);
        shell.config(theirs, 0).await;
        let expected = stored(&shell).await;
        let _new = if is_replaced { Some(instance(&shell.client, &["app"], 100).await) } else { None };
        assert_eq!((set.wait().await.unwrap().code(), stored(&shell).await), (Some(code), expected), "{theirs:?}");
    };
    let (set, unrelated) = (&["set", "app", "limit", "6"], &["set", "app", "other", "1"]);
    check_without_outage(async || {
        tokio::join!(
            scenario(set, &["rollback", "app"], true, 1),
            scenario(&["unset", "app", "limit"], set, true, 1),
            scenario(set, unrelated, true, 0),
            scenario(set, unrelated, false, 1),
        );
    })
    .await;
}

#[tokio::test]
async fn an_instance_that_panics_right_after_its_start_fails_the_change() {
    let shell = shell_with_limit_5().await;
    let _running = instance(&shell.client, &["app"], 100).await;
    shell.until_reports("app", 1).await;
    let mut set = start_set(&shell, &["--rollback-if-refused", "--bake", "1h"]).await;
    let client = shell.client.clone();
    let start = async move {
        let _manager = instance(&client, &["app"], 100).await;
        panic!("a bad value")
    };
    tokio::spawn(start).await.unwrap_err();
    assert_exit(&mut set, 1, "it was rolled back").await;
}

const WSGI_APP: &str = r#"
import os
from gocore_etcd import Client, config

client = Client(os.environ["ETCDCTL_ENDPOINTS"], prefix=os.environ["GOCORE_ETCD_PREFIX"])
settings = config.Manager("app", {"limit": 1}, source=client.config_source("app"), report=True)
settings.start_watch()
assert settings.get()["limit"] <= int(os.environ["MAX_LIMIT"])

def application(environ, start_response):
    start_response("200 OK", [])
    return []
"#;

#[tokio::test]
async fn a_value_that_fails_the_workers_of_gunicorn_after_a_hup_is_undone_and_a_good_one_stays() {
    needs!(Python);
    let python = Python::with_package().unwrap_or_else(|why| panic!("{why:#}"));
    let scenario = async |max_limit, code, message, expected| {
        let (shell, folder) = (shell_with_limit_5().await, tempfile::tempdir().unwrap());
        fs::write(folder.path().join("web.py"), WSGI_APP).unwrap();
        let mut gunicorn = python.command();
        gunicorn.args(["-m", "gunicorn", "--workers", "2", "--bind", "127.0.0.1:0", "--no-control-socket", "web"]);
        gunicorn.current_dir(&folder).envs(shell.variables.clone()).env("MAX_LIMIT", max_limit);
        let mut gunicorn = Agent::spawn_command(gunicorn);
        shell.until_reports("app", 2).await;
        let flags = ["--rollback-if-refused", "--bake", "5s", "--wait-timeout", "15s", "--min-instances", "2"];
        let mut set = start_set(&shell, &flags).await;
        Job::signal(gunicorn.pid() as i32, libc::SIGHUP);
        assert_exit(&mut set, code, message).await;
        assert_eq!(stored(&shell).await, expected);
        Job::signal(gunicorn.pid() as i32, libc::SIGTERM);
        assert_eq!(gunicorn.wait(4 * WAIT_TIMEOUT).await.success(), code == 0);
    };
    check_without_outage(async || {
        tokio::join!(
            scenario("10", 1, "it was rolled back", "limit: 5\n"),
            scenario("100", 0, "ended: ", "limit: 50\n")
        );
    })
    .await;
}
