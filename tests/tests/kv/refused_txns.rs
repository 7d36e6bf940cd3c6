//! etcd refuses what the user may not do, and a refused transaction changes no member. Only an etcd before 3.7 can fail
//! most of these tests, so they run on each release line.

use std::time::Duration;

use etcd_client::Permission;
use gocore_etcd_core::{Client, ClientConfig, Cmp, Compare, Document, ErrorKind, Op, OpResult, Range, TlsConfig, Txn};
use gocore_etcd_tests::fixtures::{as_user, client_of_user, without_timers};
use gocore_etcd_tests::{Auth, Cluster, ClusterOptions, Etcd, Pki, Server, ServerOptions};

use crate::fixtures::expect_error;

const TTL: Duration = Duration::from_secs(600);

fn auth() -> Auth {
    Auth::simple(TTL)
}

/// Runs `test` with the options for each etcd. The output of a failed test names the version.
async fn on_each_release_line(test: impl AsyncFn(ServerOptions)) {
    for etcd in Etcd::of_each_release_line() {
        println!("with etcd {}", etcd.version);
        Box::pin(test(ServerOptions::new().etcd(etcd.clone()))).await;
    }
}

fn nested(op: Op) -> Op {
    Op::Txn(Txn::new().then(op))
}

fn document(values: usize, value: usize) -> Document {
    let fields: Vec<_> = (0..values).map(|number| format!(r#""k{number}": {value}"#)).collect();
    Document::from_json(&format!("{{{}}}", fields.join(", "))).expect("JSON")
}

#[tokio::test]
async fn a_write_that_is_refused_for_one_of_its_reads_changes_no_member() {
    on_each_release_line(async |options| {
        let cluster = Cluster::start_with(ClusterOptions::new(3).server(options.auth(auth()))).await;
        let client = Client::connect(as_user([cluster.server(0).endpoint()], &auth())).await.expect("connect");
        let kv = client.kv();
        let old = kv.put("/go-core/price", "1").await.expect("put");
        let new = kv.put("/go-core/price", "2").await.expect("put");
        cluster.client(0).await.compact(new, None).await.expect("compact");

        let price_at = |revision| Op::Get(Range::key("/go-core/price").at_revision(revision));
        let order = || Op::put("/go-core/order", "sent");
        for read in [price_at(old), price_at(new + 1000), Op::get("/forbidden")] {
            let then = Txn::new().when(Compare::version("/go-core/price", Cmp::Greater, 0)).then(order());
            let otherwise = Txn::new().when(Compare::absent("/go-core/price")).otherwise(order());
            for txn in [then.then(read.clone()), otherwise.otherwise(read.clone())] {
                let error = kv.commit(txn).await.expect_err("the read is refused");
                assert!(!error.maybe_applied(), "{error}");
            }
        }
        for member in 0..3 {
            let found = cluster.client(member).await.get("/go-core/order", None).await.expect("get");
            assert_eq!((found.count(), found.header().expect("a header").revision()), (0, new), "member {member}");
        }
    })
    .await;
}

#[tokio::test]
async fn the_reads_of_a_write_have_their_results_in_order() {
    on_each_release_line(async |options| {
        let server = Server::start(options.auth(auth())).await;
        let client = client_of_user(&server).await;
        let (kv, key) = (client.kv(), "/go-core/k");
        let lock = client.lock("k", TTL).await.expect("lock");
        let first = kv.put(key, "first").await.expect("put");
        let ops = [Op::get(key), Op::put(key, "new"), Op::Get(Range::key(key).at_revision(first)), Op::get(key)];
        let then = ops.iter().cloned().fold(Txn::new(), Txn::then);
        let otherwise = ops.into_iter().fold(Txn::new().when(Compare::absent(key)), Txn::otherwise);
        for txn in [then.clone(), otherwise.clone(), then.guarded_by(&lock), otherwise.guarded_by(&lock)] {
            kv.put(key, "old").await.expect("put");
            let results = kv.commit(txn).await.expect("commit").results;
            let [OpResult::Get(old), OpResult::Put, OpResult::Get(first), OpResult::Get(new)] = &results[..] else {
                panic!("{results:?}")
            };
            assert_eq!([old, first, new].map(|kvs| &kvs[0].value[..]), [&b"old"[..], b"first", b"new"]);
        }
        let largest = (1..127).fold(Txn::new().then(Op::put(key, "")), |txn, n| txn.then(Op::get(format!("{key}{n}"))));
        assert_eq!(kv.commit(largest).await.expect("commit").results.len(), 127);
    })
    .await;
}

/// The user of `client` has all permissions below `/go-core/`.
async fn nesting_lifts_no_permission(server: &Server, client: &Client) {
    server.grant_permission(Permission::read("/readable")).await;
    server.grant_permission(Permission::write("/writable")).await;
    let lock = client.lock("k", TTL).await.expect("lock");
    let kv = client.kv();
    let forbidden = [
        Op::put("/readable", "v"),
        Op::delete("/readable"),
        Op::get("/writable"),
        Op::put_with_prev("/writable", "v", 0),
        Op::delete_with_prev("/writable"),
        Op::Delete(Range::between("/go-core/z", "/z")),
        Op::Txn(Txn::new().when(Compare::absent("/writable"))),
    ];
    for op in forbidden {
        let guarded = Txn::new().guarded_by(&lock).when(Compare::absent("/go-core/k"));
        let guarded = guarded.then(op.clone()).otherwise(Op::put("/go-core/k", ""));
        // More keys than one request can name.
        let group = |group| (0..60).map(move |n| Op::put(format!("/go-core/{group}/{n}"), ""));
        let large = (0..3).map(|n| Op::Txn(group(n).fold(Txn::new(), Txn::then))).fold(Txn::new(), Txn::then);
        for txn in [Txn::new().then(nested(nested(op.clone()))), guarded, large.then(nested(op))] {
            expect_error(ErrorKind::PermissionDenied, kv.commit(txn).await);
        }
    }
    assert_eq!(kv.list(Range::key("/readable")).await.expect("list").revision, lock.token(), "nothing was written");
    let permitted = Txn::new().then(nested(Op::get("/readable"))).then(nested(Op::put("/writable", "v")));
    assert_eq!(kv.commit(permitted).await.expect("commit").revision, lock.token() + 1);
}

#[tokio::test]
async fn nesting_lifts_no_permission_of_a_user_with_a_password() {
    on_each_release_line(async |options| {
        let server = Server::start(options.auth(auth())).await;
        nesting_lifts_no_permission(&server, &client_of_user(&server).await).await;
    })
    .await;
}

#[tokio::test]
async fn nesting_lifts_no_permission_of_a_user_with_a_certificate() {
    on_each_release_line(async |options| {
        let pki = Pki::new();
        let auth = Auth { user: "client".into(), ..auth() };
        let server = Server::start(options.mutual_tls(&pki).auth(auth)).await;
        let tls = TlsConfig::new().ca(pki.ca.cert_file.clone());
        let tls = tls.cert(pki.client.cert_file.clone()).key(pki.client.key_file.clone());
        let client = Client::connect(ClientConfig::new([server.endpoint()]).tls(tls)).await.expect("connect");
        nesting_lifts_no_permission(&server, &client).await;
    })
    .await;
}

#[tokio::test]
async fn a_save_of_any_size_needs_the_permission_to_write_and_at_most_one_more_request() {
    on_each_release_line(async |options| {
        let server = Server::start(options.auth(auth().prefix("/go-core/.gocore/"))).await;
        let folder = "/go-core/config/api/";
        server.grant_permission(Permission::read_write(folder).with_prefix()).await;
        let client = client_of_user(&server).await;
        let source = || client.config_source("api").expect("a source");
        let before = server.metrics().await.requests_of("Txn");
        let revision = without_timers(source().save(&document(500, 1))).await.expect("save");
        // The same releases check the permissions of renewals and of nested transactions. Others may hide their version.
        let requests = server.metrics().await.requests_of("Txn") - before;
        let expected = match server.etcd().version {
            version if version.renews_without_token() => 2..=2,
            version if (version.major, version.minor) >= (3, 7) => 1..=1,
            _ => 1..=2,
        };
        assert!(expected.contains(&requests), "{requests}");

        server.grant_permission(Permission::read(folder).with_prefix()).await;
        for values in [63, 64, 500] {
            expect_error(ErrorKind::PermissionDenied, source().save(&document(values, 2)).await);
            expect_error(ErrorKind::PermissionDenied, source().save_if(&document(values, 2), revision).await);
        }
        assert_eq!(source().load().await.expect("load").nested(), document(500, 1).nested());
    })
    .await;
}

#[tokio::test]
async fn a_client_without_a_user_saves_nothing_where_etcd_requires_one() {
    on_each_release_line(async |options| {
        let server = Server::start(options.auth(auth())).await;
        let stored = client_of_user(&server).await.config_source("api").expect("a source");
        stored.save(&document(500, 1)).await.expect("save");
        let anonymous = Client::connect(ClientConfig::new([server.endpoint()]).lazy(true)).await.expect("it is lazy");
        let source = anonymous.config_source("api").expect("a source");
        for values in [63, 64, 500] {
            expect_error(ErrorKind::Unauthenticated, source.save(&document(values, 2)).await);
        }
        assert_eq!(stored.load().await.expect("load").nested(), document(500, 1).nested());
    })
    .await;
}
