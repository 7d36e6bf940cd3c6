//! Follows the first steps of the README in a fresh clone.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use std::{env, fs};

use gocore_etcd_release::paths::workspace;
use gocore_etcd_tests::cargo::{output_of, remove_package_env};
use gocore_etcd_tests::{documents, free_port};
use tokio::io::{AsyncBufReadExt, BufReader};

/// The environment variable with a target directory for the clone. Without it, the clone builds everything.
const CLONE_TARGET: &str = "GOCORE_ETCD_CLONE_TARGET";

/// The first command of the README that begins with these words, without its comment.
fn step(start: &str) -> String {
    let blocks = documents::blocks_of("README.md", "sh");
    let line = blocks.iter().flat_map(|block| block.code.lines()).find(|line| line.starts_with(start));
    let line = line.unwrap_or_else(|| panic!("README.md has no command `{start}`"));
    line.split('#').next().unwrap_or_default().trim().to_owned()
}

/// A command line in the clone, without the settings of this test run.
fn typed(clone: &Path, line: &str) -> Command {
    let mut shell = Command::new("sh");
    remove_package_env(shell.current_dir(clone).args(["-c", &format!("exec {line}")])).stdin(Stdio::null());
    for name in ["ETCD_BIN", "CARGO_TARGET_DIR", "PROTOC"] {
        shell.env_remove(name);
    }
    shell.envs(env::var_os(CLONE_TARGET).map(|target| ("CARGO_TARGET_DIR", target)));
    shell
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn the_steps_of_the_readme_lead_from_a_clone_to_the_result_of_its_example() {
    let (start_etcd, run_example) = (step("cargo xtask etcd"), step("cargo xtask python"));
    let clone = tempfile::TempDir::with_prefix("a clone ").expect("a directory");
    output_of(Command::new("git").args(["clone", "--quiet"]).arg(workspace()).arg(clone.path())).expect("a clone");

    // Only the port differs from the README: another etcd may listen on 2379.
    let (port, _reservation) = free_port();
    let started = Instant::now();
    let mut etcd = tokio::process::Command::from(typed(clone.path(), &format!("{start_etcd} --port {port}")));
    let mut etcd = etcd.stdout(Stdio::piped()).kill_on_drop(true).spawn().expect("a shell");
    let mut lines = BufReader::new(etcd.stdout.take().expect("a pipe")).lines();
    let address = lines.next_line().await.expect("text").expect("etcd has started");
    assert_eq!(address, format!("127.0.0.1:{port}"));
    println!("{start_etcd}: {:.0?}", started.elapsed());

    let example = &documents::blocks_of("README.md", "python")[0].code;
    assert!(example.contains("127.0.0.1:2379"), "{example}");
    let file = run_example.rsplit(' ').next().expect("a file");
    fs::write(clone.path().join(file), example.replace("127.0.0.1:2379", &address)).expect("written");
    let started = Instant::now();
    let printed = output_of(&mut typed(clone.path(), &run_example)).unwrap_or_else(|why| panic!("{why:#}"));
    assert_eq!(printed, "10.0.0.5:8080\n8080\n");
    println!("{run_example}: {:.0?}", started.elapsed());
}
