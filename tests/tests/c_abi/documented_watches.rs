//! The watches of `examples/c/callbacks.c`, with the commands of its first comment, print each change, end at Enter,
//! and print why they cannot start.

use std::path::Path;
use std::process::Stdio;
use std::{env, fs};

use gocore_etcd_core::Descriptor;
use gocore_etcd_release::dev_build::DevBuild;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of};
use gocore_etcd_tests::{Server, documents, needs};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::time::timeout;

use crate::fixtures::{compile, compile_with, run, skips_other_cplusplus_flags, write_source};

const PROGRAM: &str = include_str!("../../../examples/c/callbacks.c");

/// The command in the program's first comment that begins with these words.
fn documented_command(start: &str) -> &'static str {
    let mut commands = PROGRAM.lines().filter_map(|line| line.strip_prefix(" *   "));
    commands.find(|command| command.starts_with(start)).expect(start)
}

struct Example {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Example {
    fn start(file: &str, code: &str, server: &Server, dir: &Path) -> Self {
        let source = write_source(file, code);
        let mut command = Command::new(compile(source.to_str().expect("text")));
        command.arg(server.endpoint()).current_dir(dir).kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().expect("it starts");
        Self { lines: BufReader::new(child.stdout.take().expect("a pipe")).lines(), child }
    }

    async fn assert_prints(&mut self, expected: &str) {
        let line = timeout(WAIT_TIMEOUT, self.lines.next_line()).await.expect(expected).expect("text");
        assert_eq!(line.as_deref(), Some(expected));
    }

    async fn press_enter(&mut self) {
        self.child.stdin.as_mut().expect("a pipe").write_all(b"\n").await.expect("written");
    }

    /// Closes its input, and returns what it has printed to stderr.
    async fn assert_ends(self) -> String {
        let output = timeout(WAIT_TIMEOUT, self.child.wait_with_output()).await.expect("it ends").expect("a status");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stderr).into_owned()
    }
}

async fn run_in_shell(command: &str, server: &Server) {
    let bin = DevBuild::get().expect("it builds").cli.parent().expect("a directory");
    let mut shell = Command::new("sh");
    shell.args(["-ec", command]).env("PATH", format!("{}:{}", bin.display(), env::var("PATH").expect("set")));
    let output = shell.env("ETCDCTL_ENDPOINTS", server.endpoint()).output().await.expect("a shell");
    assert!(output.status.success(), "{output:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_documented_watches_print_each_change_and_their_errors() {
    let (server, dir) = (Server::plain().await, tempfile::tempdir().expect("a directory"));
    let client = client_of(&server).await;

    let mut example = Example::start("watches.c", PROGRAM, &server, dir.path());
    example.assert_prints("all flags:").await;
    client.kv().put("/flags/dark", "on").await.expect("put");
    example.assert_prints("/flags/dark is set").await;
    client.kv().delete("/flags/dark").await.expect("delete");
    example.assert_prints("/flags/dark is deleted").await;

    let instance = client.register(Descriptor::new("billing", "1", "a:80"), 20 * WAIT_TIMEOUT).await.expect("register");
    example.press_enter().await;
    example.assert_prints("a:80 is available").await;
    instance.deregister().await.expect("deregister");
    example.assert_prints("a:80 is gone").await;
    run_in_shell(documented_command("gocore-etcd register"), &server).await;
    example.assert_prints("10.0.0.5:8080 is available").await;
    example.assert_prints("10.0.0.5:8080 is gone").await;

    fs::write(dir.path().join("billing.yaml"), "port: 1").expect("written");
    example.press_enter().await;
    example.assert_prints("the port was 8080, and is now 1").await;
    run_in_shell(documented_command("gocore-etcd config set"), &server).await;
    example.assert_prints("the port was 1, and is now 9090").await;
    // Refused, so the next line is that of the `unset`.
    run_in_shell("gocore-etcd config set billing port 80a", &server).await;
    run_in_shell(documented_command("gocore-etcd config unset"), &server).await;
    example.assert_prints("the port was 9090, and is now 1").await;
    example.assert_ends().await;

    let without_client = PROGRAM.replace("(client, stdout)", "(NULL, stdout)");
    let errors = Example::start("failing_watches.c", &without_client, &server, dir.path()).assert_ends().await;
    assert_eq!(errors.matches("invalid argument").count(), 3, "{errors}");
}

#[tokio::test]
async fn the_documented_owner_of_a_watch_can_be_destroyed_inside_another_handler() {
    if skips_other_cplusplus_flags() {
        return;
    }
    needs!(Cplusplus, Sanitizer("address"));
    let blocks = documents::blocks_of("docs/c-and-cpp.md", "cpp");
    let backend = blocks.into_iter().find(|block| block.code.contains("struct Backend")).expect("the page has it");
    let code = backend.code + "#include \"destroyed_in_handler.hpp\"\n";
    let program = compile_with(&write_source("backend.cpp", &code).to_string_lossy(), &["-fsanitize=address"]);
    let server = Server::plain().await;
    run(program, vec![server.endpoint()]).await;
}
