//! Leases: ids, renewals, and the keys that are attached to them.

use etcd_client::{Client, GetOptions, LeaseGrantOptions, LeaseTimeToLiveOptions, PutOptions};

use super::{Responses, describe};

pub(super) async fn run(responses: &mut Responses, client: Client) {
    let (mut kv, mut leases) = (client.kv_client(), client.lease_client());
    for (id, ttl) in [(7, 60), (8, 90), (7, 60), (9, 9_000_000_001)] {
        let granted = leases.grant(ttl, Some(LeaseGrantOptions::new().with_id(id))).await;
        responses.add(&format!("grant {id} for {ttl} s"), granted.map(|granted| (granted.id(), granted.ttl())));
    }
    for (key, lease) in [("x", 7), ("y", 7), ("z", 8), ("y", 8), ("none", 99)] {
        let put = kv.put(key, "1", Some(PutOptions::new().with_lease(lease))).await;
        responses.add(&format!("put {key} under {lease}"), put.map(drop));
    }
    for id in [7, 8, 99] {
        let options = LeaseTimeToLiveOptions::new().with_keys();
        let info = leases.time_to_live(id, Some(options)).await.map(|info| {
            let mut keys: Vec<_> = info.keys().iter().map(|key| String::from_utf8_lossy(key).into_owned()).collect();
            keys.sort();
            (info.granted_ttl(), info.ttl() > 0, keys)
        });
        responses.add(&format!("time to live of {id}"), info);
    }
    let renewed = leases.keep_alive(8).await.map(|(keeper, _)| keeper.id());
    responses.add("renew 8", renewed);
    for id in [7, 7, 99] {
        responses.add(&format!("revoke {id}"), leases.revoke(id).await.map(drop));
    }
    let all = GetOptions::new().with_all_keys();
    let left = kv.get("", Some(all.clone())).await.map(|got| got.kvs().iter().map(describe).collect::<Vec<_>>());
    responses.add("left", left);
    responses.add("revoke 8", leases.revoke(8).await.map(drop));
    responses.add("left", kv.get("", Some(all)).await.map(|got| got.count()));
}
