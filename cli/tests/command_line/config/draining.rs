//! The recipe "Draining an instance" of docs/reference/recipes.md.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use gocore_etcd_core::etcd_client::Permission;
use gocore_etcd_tests::documents::blocks_of;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of};
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::{Agent, Proxy, Server, eventually, needs};
use tokio::time::sleep;

const SCRIPT: &str = include_str!("../../../../examples/shell/drain.sh");

fn block(language: &'static str, words: &str) -> String {
    blocks_of("docs/reference/recipes.md", language)
        .into_iter()
        .find(|block| block.code.contains(words))
        .expect(words)
        .code
}

fn start_in_new_folder(endpoint: &str, interpreter: &Path, code: &str) -> (Agent, tempfile::TempDir) {
    let (folder, bin) = (tempfile::tempdir().unwrap(), Path::new(env!("CARGO_BIN_EXE_gocore-etcd")).parent().unwrap());
    let mut command = Command::new(interpreter);
    command.args(["-c", &code.replace("127.0.0.1:2379", endpoint)]).current_dir(&folder).env_clear();
    command
        .env("ETCDCTL_ENDPOINTS", endpoint)
        .env("PATH", format!("{}:{}", bin.display(), std::env::var("PATH").unwrap()));
    (Agent::spawn_command(command), folder)
}

/// `interpreter` runs `program` with `-c`. A manager refuses a single id in place of the list, and the script takes it.
async fn assert_it_can_be_drained(interpreter: &Path, program: &str, takes_a_single_id: bool) {
    let server = Server::plain().await;
    let (client, proxy) = (client_of(&server).await, Proxy::start(server.address()));
    let start = |interpreter: &Path, code: &str| start_in_new_folder(&proxy.endpoint(), interpreter, code);
    let instance = |id| start(interpreter, &program.replace("billing-1", id));
    let run = async |script: &str| {
        let (mut shell, _folder) = start(Path::new("sh"), script);
        assert!(shell.wait(WAIT_TIMEOUT).await.success(), "{script}");
    };
    let drain = async |list| run(&block("sh", "set billing-drained").replace("[billing-1]", list)).await;
    let until_listed = async |ids: &[&str]| {
        let is_listed =
            async || client.discover("billing").await.unwrap().instances.iter().map(|it| &it.id).eq(ids).then_some(());
        eventually(4 * WAIT_TIMEOUT, &format!("only {ids:?} are listed"), is_listed).await;
    };

    let (_serving, drained) = (instance("billing-1"), instance("billing-10"));
    until_listed(&["billing-1", "billing-10"]).await;
    drain("[billing-10]").await;
    until_listed(&["billing-1"]).await;

    drop(drained);
    let (_restarted, _new) = (instance("billing-10"), instance("billing-2"));
    until_listed(&["billing-1", "billing-2"]).await;
    // Fixed sleeps, because nothing may be written: neither after the restart, nor after an outage.
    let revision = client.cluster().revision().await.unwrap();
    sleep(Duration::from_secs(3)).await;
    proxy.black_hole();
    sleep(Duration::from_secs(5)).await;
    proxy.end_fault();
    sleep(Duration::from_secs(3)).await;
    assert_eq!(client.cluster().revision().await.unwrap(), revision);

    for without_ids in [
        "gocore-etcd config set billing-drained ids '[]'",
        "echo 'ids:' | gocore-etcd config import billing-drained -",
        "echo 'ids: null' | gocore-etcd config import billing-drained -",
        "gocore-etcd config unset billing-drained ids",
        "gocore-etcd config delete billing-drained",
    ] {
        run(without_ids).await;
        until_listed(&["billing-1", "billing-10", "billing-2"]).await;
        drain("[billing-1]").await;
        until_listed(&["billing-10", "billing-2"]).await;
    }
    if takes_a_single_id {
        run("echo 'ids: 7' | gocore-etcd config import billing-drained -").await;
        until_listed(&["billing-1", "billing-10", "billing-2"]).await;
        run("echo 'ids: billing-10' | gocore-etcd config import billing-drained -").await;
        until_listed(&["billing-1", "billing-2"]).await;
    }
}

#[tokio::test]
async fn a_program_stays_drained_after_its_restart_and_an_outage_changes_nothing() {
    needs!(Python);
    let python = Python::with_package().unwrap_or_else(|why| panic!("{why:#}"));
    let program = block("python", "billing-drained").replace("background=", "ttl=60, background=");
    assert_it_can_be_drained(python.path(), &program, /* takes_a_single_id */ false).await;
}

#[tokio::test]
async fn a_registered_command_stays_drained_after_its_restart_and_an_outage_changes_nothing() {
    let quickly = "--ttl 60s --check-interval 1s --check-failures 1 -- sleep 1000";
    assert_it_can_be_drained(
        Path::new("sh"),
        &SCRIPT.replace("-- ./billing", quickly),
        /* takes_a_single_id */ true,
    )
    .await;
}

#[tokio::test]
async fn a_registered_command_says_that_it_may_not_read_the_list() {
    let server = Server::with_restricted_user().await;
    server.grant_permission(Permission::read_write("/go-core/services/").with_prefix()).await;
    let (auth, recipe) = (server.auth().unwrap(), SCRIPT.replace("./billing", "sleep 1000"));
    let script =
        format!("export ETCDCTL_USER={:?} ETCDCTL_PASSWORD={:?}; exec 2> log\n{recipe}", auth.user, auth.password);
    let (_instance, folder) = start_in_new_folder(&server.endpoint(), Path::new("sh"), &script);
    let is_shown = async || {
        let log = std::fs::read_to_string(folder.path().join("log")).ok()?;
        log.contains("permission denied key=/go-core/config/billing-drained/").then_some(())
    };
    eventually(4 * WAIT_TIMEOUT, "the error is shown", is_shown).await;
}
