//! The roles in docs/deployment.md: each suffices for its task, and none of its permissions can be left out.

use std::collections::BTreeMap;
use std::time::Duration;

use etcd_client::{Permission, RoleRevokePermissionOptions};
use gocore_etcd_core::config::engine::Reports;
use gocore_etcd_core::config::{HistoryOptions, Manager};
use gocore_etcd_core::{Client, ClientConfig, Descriptor, Document, ErrorKind, Result};
use gocore_etcd_tests::{Auth, Server, ServerOptions, documents, eventually, needs_etcd};
use settings::report::Report;

use crate::fixtures::{WAIT_TIMEOUT, connect_with};

const PREFIX: &str = "/apps/billing";
const TTL: Duration = Duration::from_secs(10);

/// A permission for all keys that begin with `key`.
#[derive(Debug, Clone, PartialEq)]
struct Grant {
    kind: String,
    key: String,
}

impl Grant {
    fn permission(&self) -> Permission {
        match self.kind.as_str() {
            "read" => Permission::read(self.key.as_str()).with_prefix(),
            "readwrite" => Permission::read_write(self.key.as_str()).with_prefix(),
            other => panic!("{other}: unknown kind of permission"),
        }
    }
}

/// The roles that the commands in docs/deployment.md create.
fn roles() -> BTreeMap<String, Vec<Grant>> {
    let mut roles = BTreeMap::new();
    for block in documents::blocks_of("docs/deployment.md", "sh").into_iter().filter(|it| it.code.contains(" role ")) {
        for line in block.code.lines() {
            match line.split_whitespace().collect::<Vec<_>>()[..] {
                ["etcdctl", "role", "add", name] => drop(roles.insert(name.to_owned(), Vec::new())),
                ["etcdctl", "role", "grant-permission", name, "--prefix=true", kind, key] => {
                    let role = roles.get_mut(name).expect("it was added");
                    role.push(Grant { kind: kind.to_owned(), key: key.to_owned() });
                }
                [] | ["#", ..] => {}
                _ => panic!("{}: {line}", block.path_and_line),
            }
        }
    }
    roles
}

/// Performs the task of a role.
async fn perform_task(role: &str, client: &Client) -> Result<()> {
    match role {
        "billing-locks" => client.lock("k", TTL).await?.unlock().await,
        "billing-job-operators" => {
            client.job_status().await?;
            client.reset_job("removed").await.map(drop)
        }
        "billing-candidates" => {
            let leadership = client.campaign("k", "me", TTL).await?;
            leadership.proclaim("still me").await?;
            leadership.resign().await
        }
        "billing-observers" => {
            client.leader("k").await?;
            client.observe("k")?.next().await.map(drop)
        }
        "billing-api" => {
            let registration = client.register(Descriptor::new("api", "1", "localhost:1"), TTL).await?;
            registration.deregister().await
        }
        "billing-callers" => {
            client.services().await?;
            client.discover("api").await?;
            client.service_view("api")?.wait_synced(0).await
        }
        "billing-readers" => {
            let source = client.config_source("api")?;
            source.load().await?;
            source.watch()?.next().await.map(drop)
        }
        "billing-reporters" => {
            // A manager only logs that it cannot report, so a key of the same kind shows whether it may.
            client.kv().publish(format!("{PREFIX}/.gocore-status/api/probe"), "", TTL).await?.unpublish().await?;
            let source = client.config_source("api")?;
            let manager = Manager::new("api", serde_json::json!({})).source(source.clone()).report(true);
            manager.start_watch().await?;
            let is_own = |report: &Report| report.pid == std::process::id();
            let reported = async || Reports(&source).list().await.ok()?.iter().any(is_own).then_some(());
            eventually(WAIT_TIMEOUT, "it reports", reported).await;
            Ok(())
        }
        "billing-editors" => {
            let document = Document::from_serialize(&BTreeMap::from([("port", 8080)]))?;
            client.config_source("api")?.save(&document).await.map(drop)
        }
        "billing-operators" => {
            let source = client.config_source("api")?.with_history(HistoryOptions::default())?;
            Reports(&source).list().await?;
            source.forget_history().await?;
            source.save(&Document::from_yaml("port: 1")?).await?;
            source.rollback(1).await.map(drop)
        }
        other => panic!("{other}: unknown role"),
    }
}

#[tokio::test]
async fn each_documented_role_is_sufficient_and_minimal() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let operator = server.client().await;
    let mut auth = operator.auth_client();
    operator.kv_client().put("/apps/billing/config/api/port", "8080", None).await.expect("a configuration");
    // Only its lock tells whether a run without a result still runs.
    let run = r#"{"due_ms":1000,"token":1,"attempt":1,"host":"a","pid":1,"started_ms":1000}"#;
    operator.kv_client().put("/apps/billing/.gocore/jobs/report", run, None).await.expect("a record");
    let roles = roles();
    assert_eq!(roles.len(), 10);
    for (role, grants) in roles {
        auth.role_add(role.as_str()).await.expect("added");
        for grant in &grants {
            auth.role_grant_permission(role.as_str(), grant.permission()).await.expect("granted");
        }
        auth.user_add(role.as_str(), "secret", None).await.expect("added");
        auth.user_grant_role(role.as_str(), role.as_str()).await.expect("granted");
        let config = ClientConfig::new([server.endpoint()]).prefix(PREFIX).user(&role, "secret");
        let client = connect_with(config.clone()).await;
        Box::pin(perform_task(&role, &client)).await.unwrap_or_else(|error| panic!("{role}: {error}"));
        if role != "billing-operators" {
            let refused =
                client.config_source("api").expect("source").history().await.expect_err("old values are secret");
            assert_eq!(refused.kind(), ErrorKind::PermissionDenied, "{role}");
        }
        client.close().await.unwrap_or_else(|error| panic!("{role}: {error}"));
        for grant in &grants {
            let read_only = (grant.kind == "readwrite").then(|| Permission::read(grant.key.as_str()).with_prefix());
            for weaker_permission in [None, read_only] {
                let options = RoleRevokePermissionOptions::new().with_prefix();
                auth.role_revoke_permission(role.as_str(), grant.key.as_str(), Some(options)).await.expect("revoked");
                if let Some(weaker_permission) = weaker_permission {
                    auth.role_grant_permission(role.as_str(), weaker_permission).await.expect("granted");
                }
                let client = connect_with(config.clone()).await;
                let refused = Box::pin(perform_task(&role, &client)).await.expect_err("the permission was needed");
                assert_eq!(refused.kind(), ErrorKind::PermissionDenied, "{role} without {grant:?}: {refused}");
                auth.role_grant_permission(role.as_str(), grant.permission()).await.expect("granted again");
                // Closing now also deletes the keys for which the permission was missing.
                eventually(WAIT_TIMEOUT, "everything is released", async || client.close().await.is_ok().then_some(()))
                    .await;
            }
        }
    }
}

#[tokio::test]
async fn the_error_of_a_refused_transaction_reports_no_permitted_key_as_the_denied_one() {
    use gocore_etcd_core::{Compare, Op, Range, Txn};

    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let mut auth = server.client().await.auth_client();
    auth.role_add("shop").await.expect("added");
    auth.role_grant_permission("shop", Permission::read_write("/orders/").with_prefix()).await.expect("granted");
    auth.user_add("shop", "secret", None).await.expect("added");
    auth.user_grant_role("shop", "shop").await.expect("granted");
    let client = connect_with(ClientConfig::new([server.endpoint()]).user("shop", "secret")).await;
    let permitted = || Txn::new().then(Op::put("/orders/1", "paid"));
    let forbidden = || Op::put("/ledger/1", "10");
    for txn in [
        permitted().then(forbidden()),
        permitted().otherwise(forbidden()),
        permitted().when(Compare::absent("/ledger/1")),
    ] {
        let error = client.kv().commit(txn).await.expect_err("refused");
        assert_eq!((error.kind(), error.key()), (ErrorKind::PermissionDenied, None));
        assert!(error.to_string().contains("one of the keys /orders/1, /ledger/1;"), "{error}");
    }
    let error = client.kv().commit(Txn::new().then(forbidden())).await.expect_err("refused");
    assert_eq!(error.key(), Some("/ledger/1"));

    let (kv, range) = (client.kv(), || Range::between("/orders/1", "/z"));
    for error in [
        kv.commit(permitted().when(Compare::absent("/orders/1").until("/z"))).await.expect_err("refused"),
        kv.commit(Txn::new().then(Op::Delete(range()))).await.expect_err("refused"),
        kv.list(range()).await.expect_err("refused"),
        kv.delete(range()).await.expect_err("refused"),
    ] {
        assert!(error.to_string().contains("up to /z"), "{error}");
    }

    needs_etcd!("3.6.9", "its last part, permissions in nested transactions");
    let error = kv.commit(permitted().then(Op::Txn(Txn::new().then(forbidden())))).await.expect_err("refused");
    assert_eq!((error.kind(), error.key()), (ErrorKind::PermissionDenied, None));
    assert!(error.to_string().contains("one of the keys /orders/1, /ledger/1;"), "{error}");
}
