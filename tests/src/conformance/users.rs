//! Users: what they may do, and what etcd answers without an auth token or with an expired one.

use std::time::Duration;

use etcd_client::{
    Client, Compare, CompareOp, GetOptions, LeaseGrantOptions, PutOptions, Txn, TxnOp, WatchOptions, WatchStream,
};
use tokio::time::sleep;

use super::Responses;

/// How long to send nothing, so that an auth token with a TTL of one second expires. etcd checks once a second.
const TOKEN_EXPIRY_WAIT: Duration = Duration::from_secs(3);

/// What the user `worker` may do, who has all permissions below `/go-core/` and none elsewhere. In the labels of the
/// responses, "nobody" is the client `anonymous`.
pub(super) async fn run(responses: &mut Responses, worker: Client, anonymous: Client) {
    responses.add("nobody gets a", anonymous.kv_client().get("a", None).await.map(drop));
    responses.add("nobody puts a", anonymous.kv_client().put("a", "1", None).await.map(drop));
    for (name, password) in [("worker", "wrong"), ("stranger", "wrong"), ("worker", "worker's secret")] {
        let token = anonymous.auth_client().authenticate(name.to_owned(), password.to_owned()).await;
        responses
            .add(&format!("{name} with the password {password:?}"), token.map(|response| !response.token().is_empty()));
    }

    let mut kv = worker.kv_client();
    for key in ["/go-core/a", "/go-core", "a"] {
        responses.add(&format!("put {key}"), kv.put(key, "1", None).await.map(drop));
        responses.add(&format!("get {key}"), kv.get(key, None).await.map(|got| got.count()));
        let below = GetOptions::new().with_prefix();
        responses.add(&format!("get {key} and below"), kv.get(key, Some(below)).await.map(|got| got.count()));
        let txn = Txn::new().when([Compare::version("/go-core/a", CompareOp::Equal, 0)]);
        let txn = txn.and_then([TxnOp::put(key, "2", None)]).or_else([TxnOp::get("/go-core/a", None)]);
        responses.add(&format!("a transaction that could put {key}"), kv.txn(txn).await.map(|done| done.succeeded()));
        responses.add(&format!("delete {key}"), kv.delete(key, None).await.map(|gone| gone.deleted()));
    }

    let mut leases = worker.lease_client();
    let granted = leases.grant(60, Some(LeaseGrantOptions::new().with_id(7))).await;
    responses.add("grant", granted.map(|granted| granted.ttl()));
    responses.add("put", kv.put("/go-core/b", "1", Some(PutOptions::new().with_lease(7))).await.map(drop));
    responses.add("revoke", leases.revoke(7).await.map(drop));

    let below = || WatchOptions::new().with_prefix();
    let Ok(mut stream) = worker.watch_client().watch("/go-core/", Some(below().with_watch_id(5))).await else {
        return responses.add("watch", Ok("refused"));
    };
    responses.add("watch what is not allowed", stream.watch("a", Some(below().with_watch_id(6))).await);
    record_refusal(responses, &mut stream).await;

    sleep(TOKEN_EXPIRY_WAIT).await;
    responses.add("watch with an expired token", stream.watch("/go-core/", Some(below().with_watch_id(7))).await);
    record_refusal(responses, &mut stream).await;
    responses.add("put with an expired token", kv.put("/go-core/c", "1", None).await.map(drop));
    // The client gets a new token in the background.
    while kv.put("/go-core/c", "2", None).await.is_err() {
        sleep(Duration::from_millis(20)).await;
    }
    let received =
        stream.message().await.map(|response| response.map(|response| (response.watch_id(), response.events().len())));
    responses.add("the earlier watch goes on", received);
}

/// Reads up to the response that refuses a watch.
async fn record_refusal(responses: &mut Responses, stream: &mut WatchStream) {
    loop {
        match stream.message().await {
            Ok(Some(response)) if response.canceled() => {
                return responses.add("refused", Ok((response.created(), response.cancel_reason())));
            }
            Ok(Some(_)) => {}
            ended => return responses.add("ended", ended.map(|_| ())),
        }
    }
}
