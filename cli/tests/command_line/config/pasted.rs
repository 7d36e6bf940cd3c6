//! Suggested commands work when they are pasted into a shell, and text from elsewhere stays text.

use std::fs::{self, File};
use std::path::Path;

use gocore_etcd_core::config::Manager;
use serde_json::{Value, json};
use tokio::process::Command;

use crate::shell::{CommandOutput, Job, Shell};

const NAMES: [&str; 4] = ["-eu", "r&d tools", "it's $HOME", "a\u{1b}\nb"];

async fn paste(shell: &Shell, command: &str) {
    let directory = Path::new(env!("CARGO_BIN_EXE_gocore-etcd")).parent().unwrap();
    let path = format!("{}:{}", directory.display(), std::env::var("PATH").unwrap());
    let mut bash = Command::new("bash");
    let finished = CommandOutput::of(bash.args(["-c", command]).envs(shell.variables.clone()).env("PATH", path)).await;
    assert_eq!(finished.code, 0, "{command}: {finished:?}");
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    text.split_once(start).and_then(|(_, rest)| rest.split_once(end)).expect(text).0
}

#[tokio::test]
async fn the_commands_that_undo_and_forget_work_for_any_name() {
    let shell = Shell::open().await;
    for name in NAMES {
        let created = shell.config(&["set", "--", name, "pool", "1"], 0).await;
        let mut waiting = shell.start(&["config", "set", "--min-instances", "1", "--", name, "pool", "2"]);
        waiting.line().await;
        Job::signal(waiting.pid(), libc::SIGTERM);
        paste(&shell, between(&waiting.stderr_line_with("stays saved").await, "to undo it: ", "\n")).await;
        assert_eq!(shell.config(&["get", "--", name], 0).await.out, "pool: 1\n");

        shell.client.kv().put(shell.client.key(["config", name, "eu.a/b"]), "1").await.unwrap();
        let deleted = shell.config(&["delete", "--", name], 0).await;
        paste(&shell, between(&deleted.err, "; `", "` undoes this")).await;
        assert_eq!(shell.config(&["get", "--", name, "pool"], 0).await.out, "1\n");

        paste(&shell, between(&created.err, "; `", "` deletes them")).await;
        assert_eq!(shell.config(&["history", "--json", "--", name], 0).await.out, "[]\n");
    }
}

#[tokio::test]
async fn the_command_that_undoes_a_first_change_stores_what_running_programs_apply() {
    let shell = Shell::open().await;
    for name in NAMES {
        let mut waiting = shell.start(&["config", "set", "--min-instances", "1", "--", name, "pool", "2"]);
        waiting.line().await;
        Job::signal(waiting.pid(), libc::SIGTERM);
        paste(&shell, between(&waiting.stderr_line_with("stays saved").await, "to undo it: ", "\n")).await;
        assert_eq!(shell.config(&["get", "--json", "--", name], 0).await.out, "{}\n");
    }
}

#[tokio::test]
async fn the_command_that_resets_a_job_works_for_any_name() {
    let shell = Shell::open().await;
    for name in NAMES {
        let key = shell.client.key([".gocore", "jobs", name]);
        shell.client.kv().put(key.as_str(), "[").await.unwrap();
        let error = shell.client.once(name, std::time::Duration::from_secs(60)).await.expect_err("no JSON");
        paste(&shell, between(&error.to_string(), "; `", "` resets")).await;
        assert!(shell.client.kv().get(key).await.unwrap().is_none());
    }
}

#[tokio::test]
async fn the_advice_about_a_name_with_a_dot_gives_both_loggers_their_level() {
    let (shell, directory) = (Shell::open().await, tempfile::tempdir().unwrap());
    fs::write(directory.path().join("shop.yaml"), "levels: {sql: ERROR, sql.engine: WARNING, r&d: ERROR}").unwrap();
    let overlay = shell.client.config_source("shop").unwrap();
    let manager = Manager::new("shop", json!({})).path(directory.path()).overlay(overlay);
    let levels = async || -> Value { manager.read().await.unwrap()["levels"].clone() };
    shell.config(&["set", "shop", "levels.sql.engine", "INFO"], 0).await;
    let mut expected = json!({"sql": "ERROR", "sql.engine": "INFO", "r&d": "ERROR"});
    for name in ["sql.pool", "r&d.web.access"] {
        shell.config(&["set", "shop", &format!("levels.{name}"), "DEBUG"], 0).await;
        let refusal = &manager.read().await.unwrap_err().to_string();
        paste(&shell, &format!("gocore-etcd config unset shop {}", between(refusal, "unset` the path ", ", and")))
            .await;
        assert_eq!(levels().await, expected, "the file's level applies again");
        paste(&shell, &format!("gocore-etcd config set shop {} DEBUG", between(refusal, "`config set` ", " ("))).await;
        expected[name] = "DEBUG".into();
        assert_eq!(levels().await, expected);
    }
    shell.config(&["unset", "shop", "levels.sql.engine"], 0).await;
    expected["sql.engine"] = "WARNING".into();
    assert_eq!(levels().await, expected);
}

#[tokio::test]
async fn a_refused_name_with_a_dot_is_shown_with_its_quotes() {
    let shell = Shell::open().await;
    shell.config(&["set", "a", "levels.sql", "ERROR"], 0).await;
    let refused = shell.config(&["set", "a", "levels.sql.engine", "INFO"], 64).await;
    paste(&shell, &format!("gocore-etcd config set a {} INFO", between(&refused.err, "or write ", " for"))).await;
    assert_eq!(
        shell.config(&["get", "a", "--json"], 0).await.json()["levels"],
        json!({"sql": "ERROR", "sql.engine": "INFO"})
    );

    shell.config(&["set", "b", "levels.sql.engine", "INFO"], 0).await;
    let refused = shell.config(&["set", "b", "levels.sql", "ERROR"], 64).await;
    assert!(refused.err.contains(r#"'levels."sql.engine"'"#), "{refused:?}");
}

#[tokio::test]
async fn the_headers_of_a_difference_have_no_control_characters() {
    let (shell, directory) = (Shell::open().await, tempfile::tempdir().unwrap());
    let file = directory.path().join("c\nd");
    fs::write(&file, "a: 1").unwrap();
    let out = shell.config(&["diff", "a\u{1b}\nb", file.to_str().unwrap()], 1).await.out;
    assert!(out.starts_with("--- a\\u{1b}\\nb in etcd\n+++ ") && out.contains("/c\\nd\n@@"), "{out}");
}

#[tokio::test]
async fn a_byte_order_mark_names_the_encoding_of_a_value() {
    let (shell, file) = (Shell::open().await, tempfile::NamedTempFile::new().unwrap());
    for (input, code) in
        [(&b"\xef\xbb\xbf80\r\n"[..], 0), (b"\xfe\xff\x008\x000", 0), (b"\xef\xbb\xbf", 65), (b"\xe4", 65)]
    {
        fs::write(&file, input).unwrap();
        let mut set = shell.command(&["config", "set", "app", "port", "--stdin"]);
        assert_eq!(CommandOutput::of(set.stdin(File::open(&file).unwrap())).await.code, code);
        assert_eq!(shell.config(&["get", "app"], 0).await.out, "port: 80\n");
    }
}

#[tokio::test]
async fn unset_names_the_outermost_map_that_it_has_emptied_with_the_command_that_removes_it() {
    let shell = Shell::open().await;
    for path in ["limits.default", "limits.r&d.eu.a", "limits.r&d.eu.b", "port"] {
        shell.config(&["set", "shop", path, "1"], 0).await;
    }
    for path in ["port", "limits.r&d.eu.a"] {
        assert_eq!(shell.config(&["unset", "shop", path], 0).await.err, "");
    }
    let said = shell.config(&["unset", "shop", "limits.r&d.eu.b"], 0).await.err;
    assert!(said.contains("limits.r&d stays"), "{said}");
    paste(&shell, between(&said, "; `", "` removes it")).await;
    assert_eq!(shell.config(&["get", "shop", "--json"], 0).await.json(), json!({"limits": {"default": 1}}));
}

#[tokio::test]
async fn set_warns_if_it_creates_a_name_beside_a_similar_one() {
    let shell = Shell::open().await;
    shell.config(&["set", "shop", "regions.us-east1.port", "1"], 0).await;
    let said = shell.config(&["set", "shop", "regions.us-east-1.port", "2"], 0).await.err;
    assert!(said.contains("regions.us-east1 exists beside regions.us-east-1"), "{said}");
    assert_eq!(shell.config(&["set", "shop", "regions.us-east-1.port", "3"], 0).await.err, "");
    paste(&shell, between(&said, "run `", "`, and then")).await;
    let stored = shell.config(&["get", "shop", "--json"], 0).await.json();
    assert_eq!(stored, json!({"regions": {"us-east1": {"port": 1}}}));
}

#[tokio::test]
async fn set_warns_if_it_creates_a_map_whose_key_looks_like_an_index() {
    let shell = Shell::open().await;
    shell.config(&["set", "shop", "hosts", "[a]"], 0).await;
    let refused = shell.config(&["set", "shop", "servers[1].port", "9"], 64).await.err;
    assert!(refused.contains("set the list as a whole"), "{refused}");
    for (path, map) in [("servers.1.port", "servers"), ("-x.12", "-x")] {
        let said = shell.config(&["set", "--", "shop", path, "9"], 0).await.err;
        assert!(said.contains(&format!("{map} is a map")) && said.contains("set as a whole"), "{said}");
        paste(&shell, between(&said, "run `", "`, and then")).await;
    }
    assert_eq!(shell.config(&["get", "shop", "--json"], 0).await.json(), json!({"hosts": ["a"]}));
    shell.config(&["set", "shop", "shards.1.port", "9"], 0).await;
    for path in ["shards.1.host", "shards.2", "pages.404", "hosts.1"] {
        assert_eq!(shell.config(&["set", "shop", path, "b"], 0).await.err, "", "{path}");
    }
}
