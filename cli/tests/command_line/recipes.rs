//! The unit for systemd and the crontab in docs/recipes.md.

use std::fs;
use std::process::Command;

use gocore_etcd_tests::documents::blocks_of;
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::{eventually, omit_or_fail_in_ci};

use crate::shell::{Job, Shell};

#[tokio::test]
async fn the_unit_for_systemd_registers_the_program_while_it_runs() {
    let (shell, proxy) = Shell::open().await.behind_proxy();
    let [block] = &blocks_of("docs/recipes.md", "ini")[..] else { panic!("the page has one unit") };
    let program = concat!('"', env!("CARGO_BIN_EXE_gocore-etcd"), '"');
    let unit = block.code.replace("/usr/bin/gocore-etcd", program).replace("/opt/billing/billing", "/bin/sh");

    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("billing.service");
    fs::write(&file, &unit).unwrap();
    if let Some(why) = Need::Program("systemd-analyze").missing() {
        omit_or_fail_in_ci("the syntax of the unit for systemd", &why);
    } else {
        let checked = Command::new("systemd-analyze").arg("verify").arg(&file).output().unwrap();
        let stderr = String::from_utf8_lossy(&checked.stderr).into_owned();
        // It may also report faults in units of this machine.
        assert!(!stderr.contains("billing.service"), "{stderr}");
    }

    let command = unit.lines().find_map(|line| line.strip_prefix(&format!("ExecStart={program} "))).expect("a command");
    let arguments: Vec<_> = command.split(' ').map(|word| word.replace("%H", "machine")).collect();
    let arguments: Vec<_> = arguments.iter().map(String::as_str).collect();
    proxy.reset_and_refuse_connections();
    let mut job = shell.start(&[&arguments[..], &["-c", "echo started; exec sleep 1000"]].concat());
    assert_eq!(job.line().await, "started", "while etcd is unavailable");
    proxy.end_fault();
    for wanted in [1, 0] {
        let has_count = async || {
            let found = shell.client.discover("billing").await.unwrap().instances;
            (found.iter().filter(|instance| instance.id == "machine").count() == wanted).then_some(())
        };
        eventually(WAIT_TIMEOUT, "the instance", has_count).await;
        if wanted == 1 {
            Job::signal(job.pid(), libc::SIGTERM);
        }
    }
    let code = job.exited().await.code().expect("an exit code");
    assert!(unit.contains(&format!("SuccessExitStatus={code}\n")), "{code}");
}

#[tokio::test]
async fn the_line_for_cron_starts_its_command() {
    let shell = Shell::open().await;
    let [block] = &blocks_of("docs/recipes.md", "crontab")[..] else { panic!("the page has one crontab") };
    let (_, command) = block.code.trim().split_once("* gocore-etcd ").expect("a line");
    let command = command.replace("/opt/billing/report", "echo started");
    assert_eq!(shell.run(&command.split(' ').collect::<Vec<_>>()).await.out, "started\n");
}
