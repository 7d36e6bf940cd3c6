//! Follows the first steps of the README and the tutorial in a fresh clone.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use std::{env, fs};

use gocore_etcd_release::paths::workspace;
use gocore_etcd_tests::cargo::{output_of, remove_package_env};
use gocore_etcd_tests::{documents, free_port};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Child;

/// The environment variable with a target directory for the clone. Without it, the clone builds everything.
const CLONE_TARGET: &str = "GOCORE_ETCD_CLONE_TARGET";

/// The code blocks in this language: those of the README, and then those of the tutorial.
fn blocks(language: &str) -> Vec<documents::Block> {
    ["README.md", "docs/getting-started.md"].into_iter().flat_map(|page| documents::blocks_of(page, language)).collect()
}

/// The first command that begins with these words, without its comment.
fn step(start: &str) -> String {
    let blocks = blocks("sh");
    let line = blocks.iter().flat_map(|block| block.code.lines()).find(|line| line.starts_with(start));
    let line = line.unwrap_or_else(|| panic!("neither the README nor the tutorial has a command `{start}`"));
    line.split('#').next().unwrap_or_default().trim().to_owned()
}

/// A command line in the clone, without the settings of this test run.
fn typed(clone: &Path, line: &str) -> Command {
    let mut shell = Command::new("sh");
    remove_package_env(shell.current_dir(clone).args(["-c", &format!("exec {line}")])).stdin(Stdio::null());
    for name in ["ETCD_BIN", "CARGO_TARGET_DIR", "PROTOC"] {
        shell.env_remove(name);
    }
    // These name the build of this test run.
    for (name, _) in env::vars().filter(|(name, _)| name.starts_with("GOCORE_ETCD_BUILT_") || name == "LD_LIBRARY_PATH")
    {
        shell.env_remove(name);
    }
    shell.envs(env::var_os(CLONE_TARGET).map(|target| ("CARGO_TARGET_DIR", target)));
    shell
}

/// Saves the first program in this language that makes `call`. Only the port differs: another etcd may listen on 2379.
fn save_program(file: &Path, language: &str, call: &str, address: &str) {
    let code = blocks(language).into_iter().find(|block| block.code.contains(call)).expect("a program").code;
    assert!(code.contains("127.0.0.1:2379"), "{code}");
    fs::write(file, code.replace("127.0.0.1:2379", address)).expect("written");
}

/// Starts a command that keeps running, and returns its first line.
async fn start(command: Command) -> (Child, String) {
    let mut command = tokio::process::Command::from(command);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true).spawn().expect("a shell");
    let line = BufReader::new(child.stdout.as_mut().expect("a pipe")).lines().next_line().await;
    (child, line.expect("text").expect("it has started"))
}

/// Runs the first programs, and returns what the commands have written to standard error.
async fn run_first_programs(clone: &Path) -> String {
    let log = tempfile::NamedTempFile::new().expect("a file");
    let messages = || fs::read_to_string(&log).expect("text");
    let logged = |line: &str| {
        let mut command = typed(clone, line);
        command.stderr(log.as_file().try_clone().expect("a descriptor"));
        command
    };
    let run = |start| output_of(&mut logged(&step(start))).unwrap_or_else(|why| panic!("{why:#}\n{}", messages()));

    let (port, _reservation) = free_port();
    let (_etcd, address) = start(logged(&format!("{} --port {port}", step("cargo xtask etcd")))).await;
    assert_eq!(address, format!("127.0.0.1:{port}"));
    save_program(&clone.join("first.py"), "python", "start_watch", &address);
    assert_eq!(run("cargo xtask python").lines().next(), Some("Settings(workers=4)"));

    save_program(&clone.join("watch.c"), "c", "gocore_etcd_config_source_watch", &address);
    run("cargo xtask install --profile dev");
    run("cc watch.c");
    let (mut watch, settings) = start(logged(&step("./watch"))).await;
    assert_eq!(settings, r#"{"workers":8}"#);
    // Waiting closes its input.
    assert!(watch.wait().await.expect("it ran").success());

    run("cc examples/c/first.c");
    let (mut first, discovered) = start(logged(&format!("{} {address}", step("./first")))).await;
    assert_eq!(discovered, "10.0.0.5:8080");
    assert!(first.wait().await.expect("it ran").success());
    messages()
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn the_first_programs_of_the_readme_work_in_a_clone_and_compile_no_rust_after_the_demo() {
    for follows_demo in [true, false] {
        let clone = tempfile::TempDir::with_prefix("a clone ").expect("a directory");
        output_of(Command::new("git").args(["clone", "--quiet"]).arg(workspace()).arg(clone.path())).expect("a clone");
        if follows_demo {
            output_of(&mut typed(clone.path(), &step("cargo xtask demo"))).unwrap_or_else(|why| panic!("{why:#}"));
        }
        let started = Instant::now();
        let messages = run_first_programs(clone.path()).await;
        println!("after the demo: {follows_demo}; {:.0?}", started.elapsed());
        assert_eq!(messages.contains("Compiling") || messages.contains("maturin"), !follows_demo, "{messages}");
    }
}
