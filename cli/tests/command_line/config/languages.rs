//! A rollout to programs in Rust, C and Python, and to one in Go, which does not report. The one in Rust is this test.

use std::fs;

use gocore_etcd_core::config::Manager;
use gocore_etcd_tests::agents::{Language, Programs};
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::{Agent, omit_or_fail_in_ci};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::instances::states;
use crate::shell::Shell;

#[derive(Serialize, Deserialize)]
struct Settings {
    greeting: String,
    port: u16,
}

/// The event with which an agent changes to this greeting.
async fn change_to(agent: &mut Agent, greeting: &str) -> Value {
    loop {
        let event = timeout(WAIT_TIMEOUT, agent.next()).await.expect("an event in time").expect("it runs").body;
        if event["new"].as_str().is_some_and(|new| new.starts_with(&format!("greeting {greeting},"))) {
            return event;
        }
    }
}

#[tokio::test]
async fn a_value_that_one_program_refuses_is_named_and_undone_in_all() {
    let build = || Programs::build_for_languages(&[Language::C, Language::Python, Language::Go]);
    let programs = tokio::task::spawn_blocking(build).await.unwrap().unwrap_or_else(|why| panic!("{why:#}"));
    for (language, why) in &programs.missing {
        omit_or_fail_in_ci(&format!("a rollout to a program in {}", language.name()), why);
    }
    let (shell, folder) = (Shell::open().await, tempfile::tempdir().unwrap());
    fs::write(folder.path().join("app.yaml"), "greeting: hello\nport: 80\n").unwrap();
    shell.config(&["set", "app", "port", "81"], 0).await;

    // Each program refuses another port.
    let rust = Manager::new("app", Settings { greeting: String::new(), port: 80 })
        .path(folder.path())
        .overlay(shell.client.config_source("app").unwrap())
        .report(true)
        .validate(|settings: &Settings| if settings.port == 1000 { Err("port: is in use") } else { Ok(()) });
    rust.start_watch().await.unwrap();
    let (mut agents, mut refusing) = (Vec::new(), vec![(1000, std::process::id())]);
    for (program, port) in programs.available.iter().zip(1001..) {
        let mut agent = program.start(&shell.client.key([]), &[shell.server.endpoint()]);
        agent.expect("connected", 4 * WAIT_TIMEOUT).await;
        let mut configure = json!({"do": "configure", "name": "app", "path": folder.path()});
        if program.language != Language::Go {
            (configure["report"], configure["refused_port"]) = (json!(1), json!(port));
            refusing.push((port, agent.pid()));
        }
        agent.send(&configure).unwrap();
        agent.expect("configured", 4 * WAIT_TIMEOUT).await;
        agents.push((program.language, agent));
    }
    shell.until_reports("app", refusing.len() as u64).await;

    for (port, pid) in &refusing {
        let set = ["set", "app", "port", &port.to_string(), "--wait", "--rollback-if-refused", "--json"];
        let undone = shell.config(&set, 1).await;
        let named: Vec<_> = undone.err.lines().filter(|line| line.contains(" refused: ")).collect();
        assert!(matches!(named[..], [line] if line.ends_with(&format!("pid {pid}: port"))), "{undone:?}");
        assert_eq!(states(&undone.json()["rollback"]["instances"]), vec!["applied"; refusing.len()]);
        assert_eq!(rust.get().port, 81);

        // A change of another value makes each agent print its settings.
        let greeting = format!("after{port}");
        shell.config(&["set", "app", "greeting", &greeting, "--wait"], 0).await;
        for (language, agent) in &mut agents {
            let change = change_to(agent, &greeting).await;
            let has_old_port = |when: &str| change[when].as_str().unwrap().ends_with(", port 81");
            // Nobody has waited for the Go program, so it may take the rollback together with this change.
            assert!(
                has_old_port("new") && (has_old_port("old") || *language == Language::Go),
                "{language:?}: {change}"
            );
        }
    }
}
