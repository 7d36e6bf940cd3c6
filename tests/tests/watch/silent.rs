//! A member that stops answering without an error, while the client has only a watch. The simulation
//! (`tests/simulation/src/scenarios/member.rs`) has the other ways in which members fall silent.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Range, WatchOptions, WatchUpdate};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Cluster, Server, eventually};
use tokio::time::{Instant, timeout};

use crate::{SOON, next};

/// A ping interval so long that pings detect nothing, as behind a proxy that answers them itself.
const NO_PINGS: Duration = Duration::from_secs(3600);

#[tokio::test]
async fn a_watch_alone_on_a_silent_member_moves_without_the_help_of_pings() {
    let cluster = Cluster::start(3).await;
    let config = ClientConfig::new(cluster.endpoints()).keep_alive(NO_PINGS, NO_PINGS);
    let client = Client::connect(config).await.expect("connect");
    let mut watch = client.kv().watch(Range::prefix("/w/")).expect("watch");
    assert!(matches!(next(&mut watch).await, WatchUpdate::Snapshot { .. }));
    let serves = async || {
        for member in 0..cluster.size() {
            if cluster.server(member).metrics().await.watchers() > 0 {
                return Some(member);
            }
        }
        None
    };
    let member = eventually(SOON, "a member serves the watch", serves).await;
    // The connection stays open, but nothing is forwarded.
    cluster.proxy(member).black_hole();
    cluster.client(member).await.kv_client().put("/w/k", "v", None).await.expect("put");
    let update = timeout(2 * SOON, next(&mut watch)).await.expect("reported, although the member is still silent");
    assert!(matches!(update, WatchUpdate::Changes { .. }), "{update:?}");
}

/// etcd answers no progress request while a watch starts after the store's revision, which is true of every new watch.
#[tokio::test]
async fn idle_watches_stay_connected_for_one_message_in_three_seconds() {
    let server = Server::plain().await;
    let clients = [client_of(&server).await, client_of(&server).await];
    let revision = clients[0].kv().put("/other", "").await.expect("put");
    let mut watches = Vec::new();
    for (client, start) in clients.iter().zip([revision, revision + 1]) {
        let mut watch = client.kv().watch_with("/idle", WatchOptions::new().start_revision(start)).expect("watch");
        assert_eq!(watch.next().await.expect("open"), WatchUpdate::Connected(true));
        watches.push(watch);
    }
    let (started, before) = (Instant::now(), server.metrics().await);
    let updates = futures_util::future::select_all(watches.iter_mut().map(|watch| Box::pin(watch.next())));
    let update = timeout(Duration::from_secs(7), updates).await.map(|(update, ..)| update);
    assert!(update.is_err(), "{update:?}");
    let after = server.metrics().await;
    let messages = after.messages_of("Watch") - before.messages_of("Watch");
    assert!((2..=2 * (started.elapsed().as_secs() / 3 + 1)).contains(&messages), "{messages}");
    assert_eq!((after.requests(), after.proposals()), (before.requests(), before.proposals()));
}
