//! Records the responses to watches: from a past revision, from now on, with previous values, and after a compaction.

use etcd_client::{Client, Compare, CompareOp, Txn, TxnOp, WatchOptions, WatchResponse, WatchStream};

use super::{Responses, describe};

pub(super) async fn run(responses: &mut Responses, client: Client) {
    let mut kv = client.kv_client();
    let put = kv.put("w/1", "one", None).await.ok();
    let first_revision = put.and_then(|put| put.header().map(|header| header.revision())).unwrap_or(0);
    let put_both_keys = Txn::new().when([Compare::version("w/1", CompareOp::Equal, 1)]);
    let put_both_keys = put_both_keys.and_then([TxnOp::put("w/1", "two", None), TxnOp::put("w/2", "two", None)]);
    responses.add("two keys in one revision", kv.txn(put_both_keys).await.map(|done| done.succeeded()));
    responses.add("delete", kv.delete("w/1", None).await.map(|gone| gone.deleted()));

    let options = |id: i64| WatchOptions::new().with_watch_id(id).with_prefix();
    let past = options(5).with_start_revision(first_revision).with_prev_key();
    let Ok(mut stream) = client.watch_client().watch("w/", Some(past)).await else {
        return responses.add("watch", Ok("refused"));
    };
    record_events(responses, &mut stream, 4).await;
    let _ = stream.watch("w/2", Some(WatchOptions::new().with_watch_id(6))).await;
    record_events(responses, &mut stream, 0).await;
    responses.add("put", kv.put("w/3", "three", None).await.map(drop));
    record_events(responses, &mut stream, 1).await;
    let _ = stream.cancel(5).await;
    record_next_without_events(responses, &mut stream).await;
    responses.add("put", kv.put("w/2", "four", None).await.map(drop));
    record_events(responses, &mut stream, 1).await;

    responses.add("compact", kv.compact(first_revision + 3, None).await.map(drop));
    let _ = stream.watch("w/", Some(options(7).with_start_revision(first_revision))).await;
    record_next_without_events(responses, &mut stream).await;
    record_next_without_events(responses, &mut stream).await;
}

/// Reads responses until `count` events have arrived, or one response if `count` is 0. etcd may split the events among
/// responses in any way.
async fn record_events(responses: &mut Responses, stream: &mut WatchStream, count: usize) {
    let mut events = Vec::new();
    loop {
        match stream.message().await {
            Ok(Some(response)) => {
                let received = response.events().iter().map(|event| {
                    let (kv, before) = (event.kv().map(describe), event.prev_kv().map(describe));
                    format!("{} {:?} {kv:?} {before:?}", response.watch_id(), event.event_type())
                });
                events.extend(received);
            }
            ended => return responses.add("ended", ended.map(|_| ())),
        }
        if events.len() >= count {
            // Inside a revision, the order is not specified.
            events.sort();
            return responses.add("events", Ok(events));
        }
    }
}

async fn record_next_without_events(responses: &mut Responses, stream: &mut WatchStream) {
    let describe = |response: WatchResponse| {
        (response.watch_id(), response.created(), response.canceled(), response.compact_revision())
    };
    responses.add("answer", stream.message().await.map(|response| response.map(describe)));
}
