//! Tests that depend on the process: on its environment variables and its write permissions. Such a test runs itself
//! again in a prepared process.

use std::env;
use std::process::Command;

use gocore_etcd_core::config::Document;
use gocore_etcd_tests::{Log, needs};

use crate::fixtures::{Directory, manager, settings};

/// The environment variable with the test's directory, set only in the prepared process.
const DIRECTORY: &str = "CONFIG_MANAGER_TEST_DIRECTORY";

/// Whether this is the prepared process. If not, runs the test `test` there, started by `command`.
fn run_in_prepared_process(test: &str, directory: &Directory, command: &mut Command) -> bool {
    if env::var_os(DIRECTORY).is_some() {
        return true;
    }
    let test = if test.contains("::") { test.to_owned() } else { format!("process::{test}") };
    let command = command.args(["--exact", &test, "--nocapture"]).env(DIRECTORY, directory.path());
    let output = command.output().expect("a process");
    let text = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && text.contains("1 passed"), "{text}\n{errors}");
    false
}

/// As [`run_in_prepared_process`], for a process with these variables. `test` starts with its module.
pub(crate) fn has_variables(test: &str, variables: &[(&str, &str)]) -> bool {
    run_in_prepared_process(test, &Directory::empty(), Command::new(this_program()).envs(variables.iter().copied()))
}

/// As [`has_variables`], for a process that aborts if it allocates more than this. So would an etcd that it starts.
pub(crate) fn has_memory_cap(test: &str, megabytes: usize, variables: &[(&str, &str)]) -> bool {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("ulimit -d {} && exec \"$0\" \"$@\"", megabytes << 10)]).arg(this_program());
    run_in_prepared_process(test, &Directory::empty(), command.envs(variables.iter().copied()))
}

fn this_program() -> std::path::PathBuf {
    env::current_exe().expect("this program")
}

/// Environment variables apply only with `environment(true)`, and overrides take precedence over them.
#[tokio::test]
async fn environment_variables_count_when_asked_for_below_the_overrides() {
    let directory = Directory::with("server: {port: 1}");
    let mut command = Command::new(this_program());
    command.env("APP_SERVER_PORT", "8080").env("APP_MAXCONNECTIONS", "7").env("APP_HOST", "").env("APP_TOKEN", "hush");
    if !run_in_prepared_process(
        "environment_variables_count_when_asked_for_below_the_overrides",
        &directory,
        &mut command,
    ) {
        return;
    }
    let config_dir = env::var(DIRECTORY).expect("a directory");
    let without = manager(settings("a", 80)).path(&config_dir);
    assert_eq!(without.read().await.expect("read").server.port, 1);
    let log = Log::capture("gocore_etcd_core=warn");
    let with = || manager(settings("a", 80)).path(&config_dir).environment(true);
    let read = with().read().await.expect("read");
    assert_eq!((read.server.port, read.max_connections, read.host.as_str()), (8080, 7, "a"));
    assert!(log.lines(&["WARN", "APP_TOKEN"]).len() == 1 && !log.text().contains("hush"), "{}", log.text());
    let overrides = Document::from_json(r#"{"server.port": 9090}"#).expect("JSON");
    assert_eq!(with().overrides(overrides).read().await.expect("read").server.port, 9090);
}

#[tokio::test]
async fn defaults_that_cannot_be_saved_still_apply() {
    if env::var_os(DIRECTORY).is_none() {
        needs!(Namespaces(needs::OWN_MOUNTS));
    }
    let directory = Directory::empty();
    let mut command = Command::new("unshare");
    let script = format!("mount -t tmpfs -o ro none \"${DIRECTORY}\" && exec \"$0\" \"$@\"");
    command.args(["-rm", "sh", "-c", &script]).arg(this_program());
    if !run_in_prepared_process("defaults_that_cannot_be_saved_still_apply", &directory, &mut command) {
        return;
    }
    let log = Log::capture("gocore_etcd_core=warn");
    let manager = manager(settings("a", 80)).path(env::var(DIRECTORY).expect("a directory")).save_defaults(true);
    assert_eq!(*manager.read().await.expect("read"), settings("a", 80));
    assert_eq!(log.lines(&["WARN", "the defaults could not be saved", "read only"]).len(), 1);
    let error = manager.update(|_| settings("a", 1)).await.expect_err("a read-only mount");
    assert_eq!(error.kind(), gocore_etcd_core::ErrorKind::ReadOnly, "{error}");
    assert_eq!(manager.get().server.port, 80);
}
