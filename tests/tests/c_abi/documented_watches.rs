//! The watches in docs/c-and-cpp.md print each change, end at Enter, and print why they cannot start.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use gocore_etcd_core::{Descriptor, Document};
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of};
use gocore_etcd_tests::{Server, documents};
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::time::timeout;

use crate::fixtures::{compile, write_source};

/// Calls the example, and then again without a client.
const MAIN: &str = "
int main(int argc, char **argv)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client;

    config.endpoints = (const char *const *)(argv + 1), config.endpoints_len = (size_t)(argc - 1);
    if (gocore_etcd_client_connect(&config, &client, NULL) != GOCORE_ETCD_STATUS_OK)
        return 1;
    setvbuf(stdout, NULL, _IOLBF, 0);
    EXAMPLE(client, stdout);
    EXAMPLE(NULL, stdout);
    gocore_etcd_client_free(client);
    return 0;
}
";

struct Example {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Example {
    fn start(function: &str, server: &Server, dir: &Path) -> Self {
        let blocks = documents::blocks_of("docs/c-and-cpp.md", "c");
        let block = blocks.into_iter().find(|block| block.code.contains(function)).expect("the page has it");
        let source = write_source(&format!("{function}.c"), &(block.code + &MAIN.replace("EXAMPLE", function)));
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

    async fn assert_ends(self) {
        // This closes its input.
        let output = timeout(WAIT_TIMEOUT, self.child.wait_with_output()).await.expect("it ends").expect("a status");
        assert!(output.status.success(), "{output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains("invalid argument"), "{output:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_documented_watches_print_each_change_and_their_errors() {
    let (server, dir) = (Server::plain().await, tempfile::tempdir().expect("a directory"));
    let client = client_of(&server).await;

    let mut flags = Example::start("print_flags", &server, dir.path());
    flags.assert_prints("all flags:").await;
    client.kv().put("/flags/dark", "on").await.expect("put");
    flags.assert_prints("/flags/dark is set").await;
    client.kv().delete("/flags/dark").await.expect("delete");
    flags.assert_prints("/flags/dark is deleted").await;
    flags.assert_ends().await;

    let instance = client.register(Descriptor::new("billing", "1", "a:80"), 20 * WAIT_TIMEOUT).await.expect("register");
    let mut instances = Example::start("print_instances", &server, dir.path());
    instances.assert_prints("a:80 is available").await;
    instance.deregister().await.expect("deregister");
    instances.assert_prints("a:80 is gone").await;
    instances.assert_ends().await;

    fs::write(dir.path().join("billing.yaml"), "port: 1").expect("written");
    let mut settings = Example::start("print_settings", &server, dir.path());
    settings.assert_prints(r#"{"port":8080} is now {"port":1}"#).await;
    let document = Document::from_json(r#"{"port": 2}"#).expect("JSON");
    client.config_source("billing").expect("a source").save(&document).await.expect("save");
    settings.assert_prints(r#"{"port":1} is now {"port":2}"#).await;
    settings.assert_ends().await;
}
