//! What a client with a password waits for when it starts. Round trips are counted in simulated time
//! (`tests/simulation/src/scenarios/ordinary.rs`).

use std::time::Duration;

use bytes::Bytes;
use gocore_etcd_core::{Op, Range, Txn};
use gocore_etcd_tests::fixtures::{is_pending_for_a_while, without_timers};
use gocore_etcd_tests::relay::{self, Action, Interceptor};
use gocore_etcd_tests::{Auth, Server, ServerOptions};

use crate::fixtures::{as_user, connect_with};

#[derive(Clone)]
struct IgnoreFirstQuestions;

impl Interceptor for IgnoreFirstQuestions {
    fn on_request(&self, method: &str, _message: &Bytes) -> Action {
        match method {
            "Status" | "MemberList" => Action::Ignore,
            _ => Action::Forward,
        }
    }
}

#[tokio::test]
async fn after_the_login_only_calls_that_depend_on_the_version_or_the_members_wait_for_them() {
    let auth = Auth::simple(Duration::from_secs(300));
    let server = Server::start(ServerOptions::new().auth(auth.clone())).await;
    let address = relay::start(server.address(), IgnoreFirstQuestions).await;
    let (client, serializable) = without_timers(async {
        let client = connect_with(as_user(&[address.to_string()], &auth)).await;
        let kv = client.kv();
        kv.put("/go-core/k", "v").await.expect("put");
        let nested = Txn::new().then(Op::Txn(Txn::new().then(Op::put("/go-core/k", "v"))));
        assert!(is_pending_for_a_while(kv.commit(nested)).await);
        assert!(is_pending_for_a_while(client.lease(Duration::from_secs(60))).await);
        let mut serializable = Box::pin(async move { kv.list(Range::key("/go-core/k").serializable()).await });
        assert!(is_pending_for_a_while(&mut serializable).await);
        (client, serializable)
    })
    .await;
    assert_eq!(serializable.await.expect("it stops waiting for the version").kvs[0].value, b"v");
    client.close().await.expect("close");
}

#[tokio::test]
async fn closing_does_not_wait_for_the_questions_that_follow_the_login() {
    let auth = Auth::simple(Duration::from_secs(300));
    let server = Server::start(ServerOptions::new().auth(auth.clone())).await;
    let address = relay::start(server.address(), IgnoreFirstQuestions).await;
    let closing = async { connect_with(as_user(&[address.to_string()], &auth)).await.close().await };
    without_timers(closing).await.expect("it holds nothing");
}
