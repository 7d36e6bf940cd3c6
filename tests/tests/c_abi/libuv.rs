//! Runs `examples/c/libuv_daemon.c`, with AddressSanitizer if the compiler has it.

use std::env::consts::ARCH;
use std::path::PathBuf;
use std::process::Command;

use gocore_etcd_core::{Descriptor, Document};
use gocore_etcd_tests::cargo::output_of;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of};
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::skip::{is_ci, runs_slow_tests};
use gocore_etcd_tests::{Agent, Proxy, Server, debian, eventually, skip_or_fail_in_ci};

use crate::examples::line;
use crate::fixtures::{compile_with, root};

/// The compiler's arguments for the installed libuv. Without one, CI and `--all` unpack Debian's.
fn libuv_flags() -> Result<Vec<String>, String> {
    if let Ok(flags) = output_of(Command::new("pkg-config").args(["--cflags", "--libs", "libuv"])) {
        return Ok(flags.split_whitespace().map(str::to_owned).collect());
    }
    if !is_ci() && !runs_slow_tests() {
        return Err("there is no libuv; `CI=true` or `--all` installs it".to_owned());
    }
    let tree = debian::unpack_with_dependencies("libuv1-dev").map_err(|why| format!("{why:#}"))?;
    let (include, lib) = (tree.join("usr/include"), tree.join(format!("usr/lib/{ARCH}-linux-gnu")));
    let (include, lib) = (include.display(), lib.display());
    Ok(vec![format!("-isystem{include}"), format!("-L{lib}"), format!("-Wl,-rpath,{lib}"), "-l:libuv.so.1".to_owned()])
}

/// None if the test is skipped.
fn daemon() -> Option<PathBuf> {
    let libuv = libuv_flags().inspect_err(|why| skip_or_fail_in_ci("the daemon on libuv", why)).ok()?;
    // The libraries come before the program on the command line, so the linker must not drop them as unused.
    let mut flags = vec!["-Wl,--no-as-needed"];
    flags.extend(Need::Sanitizer("address").is_met().then_some("-fsanitize=address"));
    flags.extend(libuv.iter().map(String::as_str));
    Some(compile_with(&root().join("examples/c/libuv_daemon.c").to_string_lossy(), &flags))
}

async fn until_printed(daemon: &mut Agent, expected: &str) {
    while line(daemon).await.unwrap_or_else(|| panic!("no {expected:?}{}", daemon.last_lines())) != expected {}
}

async fn assert_stops(mut daemon: Agent, last_line: &str) {
    daemon.terminate();
    until_printed(&mut daemon, last_line).await;
    assert!(daemon.wait(WAIT_TIMEOUT).await.success(), "{}", daemon.last_lines());
}

#[tokio::test]
async fn the_daemon_registers_follows_leads_and_leaves_nothing_behind() {
    let Some(program) = daemon() else { return };
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let until_heartbeat_of = async |id: &str| {
        let written = async || client.kv().get("/billing/heartbeat").await.ok()?.filter(|kv| kv.value == id.as_bytes());
        eventually(WAIT_TIMEOUT, "the leader writes", written).await;
    };
    let instances = async || client.discover("billing").await.expect("discover").instances.len();

    let mut first = Agent::spawn(program.clone(), ["first".to_owned(), server.endpoint()]);
    until_heartbeat_of("first").await;
    let second = Agent::spawn(program, ["second".to_owned(), server.endpoint()]);
    eventually(WAIT_TIMEOUT, "both are listed", async || (instances().await == 2).then_some(())).await;

    let banner = Document::from_yaml("banner: 01234").expect("valid");
    client.config_source("billing").expect("a name").save(&banner).await.expect("save");
    until_printed(&mut first, "the banner is now 01234").await;
    let database = client.register(Descriptor::new("database", "1", "db:1"), WAIT_TIMEOUT).await.expect("register");
    until_printed(&mut first, "the database at db:1 is available").await;
    database.deregister().await.expect("deregister");
    until_printed(&mut first, "the database at db:1 is gone").await;

    assert_stops(first, "stopped").await;
    until_heartbeat_of("second").await;
    assert_stops(second, "stopped").await;
    assert_eq!(instances().await, 0);
    assert!(client.leader("billing").await.expect("leader").is_none());
}

#[tokio::test]
async fn the_daemon_starts_and_stops_while_etcd_does_not_answer() {
    let Some(program) = daemon() else { return };
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    proxy.hold_requests();
    let [mut early, mut leader] = ["a", "b"].map(|id| Agent::spawn(program.clone(), [id.to_owned(), proxy.endpoint()]));
    until_printed(&mut early, "waiting for the settings").await;
    assert_stops(early, "stopped").await;

    proxy.end_fault();
    until_printed(&mut leader, "leading").await;
    proxy.hold_requests();
    assert_stops(leader, "stopped; what is left in etcd expires with its TTL").await;
}
