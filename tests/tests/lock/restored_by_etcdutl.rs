//! Backups and restores with etcd's own tools, as the manual describes them.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig};
use gocore_etcd_tests::binary::tool;
use gocore_etcd_tests::{Cluster, GrpcProxy, Server, ServerOptions, documents, eventually, needs, needs_etcd, seed};
use tempfile::TempDir;
use tokio::time::timeout;

use crate::busy_programs::BusyPrograms;
use crate::etcd_tools::{build_tools, etcdctl, output_of};
use crate::fixtures::{WAIT_TIMEOUT, client, client_of, wait_for_watch_count};
use crate::lock_or_election::Kind;

const TTL: Duration = Duration::from_secs(120);

/// The arguments on the first line of a command in docs/deployment.md.
fn documented(program: &str, start: &str) -> String {
    let code: String = documents::blocks_of("docs/deployment.md", "sh").into_iter().map(|block| block.code).collect();
    let arguments =
        code.lines().find_map(|line| line.split_once(program)?.1.strip_prefix(' ').filter(|it| it.starts_with(start)));
    arguments.expect("the page has it").trim_end_matches([' ', '\\']).to_owned()
}

async fn next_token(client: &Client) -> i64 {
    let lock = eventually(WAIT_TIMEOUT, "the lock is free", async || client.lock("report", TTL).await.ok()).await;
    lock.unlock().await.expect("unlock");
    lock.token()
}

struct Snapshot(TempDir);

impl Snapshot {
    async fn save(server: &Server) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        output_of(etcdctl(server, &documented("etcdctl", "snapshot save")).current_dir(&folder)).await;
        Self(folder)
    }

    /// Writes the data of the member that these flags describe.
    async fn restore(&self, member: Vec<String>, raises_revision: bool) {
        let documented = documented("etcdutl", "snapshot restore");
        let command = if raises_revision { &documented } else { "snapshot restore backup.db" };
        output_of(tool("etcdutl").args(command.split(' ')).args(member).current_dir(&self.0)).await;
    }
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn tokens_keep_growing_after_the_documented_restore_and_fall_after_a_plain_one() {
    needs!(Go);
    needs_etcd!("3.7.0", "the data that this etcdutl writes");
    build_tools();
    for raises_revision in [true, false] {
        let mut server = Server::plain().await;
        let client = client_of(&server).await;
        let in_backup = client.lock("in the backup", TTL).await.expect("lock");
        let snapshot = Snapshot::save(&server).await;
        for _ in 0..100 {
            next_token(&client).await;
        }
        let later = client.lock("later", TTL).await.expect("lock");

        snapshot.restore(server.prepare_restore(), raises_revision).await;
        server.restart().await;
        timeout(WAIT_TIMEOUT, later.lost()).await.expect("the backup does not have it");
        let token = next_token(&client).await;
        assert_eq!(token > later.token(), raises_revision, "{token} after {}", later.token());
        in_backup.put("/data", "v").await.expect("it is still held");
    }
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_lock_survives_a_restore_only_with_the_token_of_the_cluster() {
    const TOKEN: &str = "--initial-cluster-token=shop";
    needs!(Go);
    needs_etcd!("3.7.0", "the data that this etcdutl writes");
    build_tools();
    for keeps_token in [true, false] {
        let mut server = Server::start(ServerOptions::new().flag(TOKEN)).await;
        let client = client_of(&server).await;
        let in_backup = client.lock("in the backup", TTL).await.expect("lock");
        let published = client.kv().publish("/published", "old", TTL).await.expect("publish");
        let snapshot = Snapshot::save(&server).await;
        published.update("new").await.expect("update");

        let mut member = server.prepare_restore();
        member.extend(keeps_token.then(|| TOKEN.to_owned()));
        snapshot.restore(member, true).await;
        server.restart().await;
        let is_back = async || client.kv().get("/published").await.ok()?.filter(|kv| kv.value == b"new");
        eventually(TTL, "the published key has its latest value", is_back).await;
        assert_eq!(in_backup.put("/data", "v").await.is_ok(), keeps_token);
    }
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_released_lock_stays_free_after_a_restore_behind_the_grpc_proxy() {
    needs!(Go);
    needs_etcd!("3.7.0", "the data that this etcdutl writes");
    build_tools();
    let mut server = Server::plain().await;
    let proxy = GrpcProxy::start(&server).await;
    let client = client([proxy.endpoint()]).await;
    let released = client.lock("k", TTL).await.expect("lock");
    // The session's record and the owner's key.
    wait_for_watch_count(&server, 2).await;
    let snapshot = Snapshot::save(&server).await;
    released.unlock().await.expect("unlock");

    snapshot.restore(server.prepare_restore(), true).await;
    server.restart().await;
    let etcd = server.client().await;
    let is_free = async || Kind::Lock.contenders(&etcd, "k").await.is_empty().then_some(());
    eventually(TTL / 2, "the key is deleted before its session ends", is_free).await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn random_programs_are_consistent_after_a_restore_of_one_member() {
    needs!(Go);
    needs_etcd!("3.7.0", "the data that this etcdutl writes");
    build_tools();
    restore_under_random_programs(1).await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn random_programs_are_consistent_after_a_restore_of_three_members() {
    needs!(Go);
    needs_etcd!("3.7.0", "the data that this etcdutl writes");
    build_tools();
    restore_under_random_programs(3).await;
}

/// The seed fixes what the programs choose, but not the timing.
async fn restore_under_random_programs(members: usize) {
    /// Keys of ended leases return for so long.
    const TTL: Duration = Duration::from_secs(30);
    let mut rng = seed::rng(&format!("restore of {members}"));
    for round in 0..seed::rounds(4) {
        let (mut cluster, raises_revision) = (Cluster::start(members).await, round % 2 == 0);
        let config = ClientConfig::new(cluster.direct_endpoints()).request_timeout(TTL);
        let connect = async || Client::connect(config.clone()).await.expect("connect");
        let (reader, clients) = (connect().await, vec![connect().await, connect().await, connect().await]);
        let mut programs = BusyPrograms::start(clients, TTL, rng.fork()).await;
        programs.act(60).await;
        let (snapshot, ()) = tokio::join!(Snapshot::save(cluster.server(0)), programs.act(10));
        programs.act(60).await;

        let revision = reader.kv().put("/other", "").await.expect("put");
        let flags = cluster.prepare_restore();
        programs.expect_restore(revision, raises_revision);
        programs.act(20).await;
        for member in flags {
            snapshot.restore(member, raises_revision).await;
        }
        (0..members).for_each(|member| cluster.relaunch(member));
        cluster.leader().await;
        programs.act(10).await;
        assert_eq!(programs.check_and_drain(&reader, 3 * TTL).await, Ok(()), "round {round}");
    }
}
