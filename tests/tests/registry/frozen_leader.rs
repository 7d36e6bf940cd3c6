//! Changes of an instance while etcd replaces a frozen leader.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use gocore_etcd_core::{Descriptor, DescriptorUpdate};
use gocore_etcd_tests::{Cluster, ClusterOptions, ServerOptions, needs, repeat_if_stalled};

use crate::fixtures::{LONG_TTL, client};

#[tokio::test]
async fn update_and_resume_succeed_soon_after_the_election() {
    /// So long that the second attempt of a write, after 1.5 s, also comes before the election.
    const ELECTION_TIMEOUT: Duration = Duration::from_secs(2);
    /// An election takes longer only if the votes are split. The calls then come too close to their timeout of 8 s.
    const MAX_ELECTION: Duration = Duration::from_millis(4500);
    const MAX_DELAY: Duration = Duration::from_secs(3);
    needs!(Linux);
    repeat_if_stalled(async |stalls| {
        let timing = ServerOptions::new().timing(Duration::from_millis(100), ELECTION_TIMEOUT);
        let cluster = Cluster::start_with(ClusterOptions::new(3).server(timing)).await;
        stalls.watch(cluster.server(cluster.follower().await));
        let instances = join_all((0..6).map(async |number| {
            let (client, is_paused) = (client(cluster.endpoints()).await, number % 2 == 1);
            let descriptor = Descriptor::new("billing", format!("b-{number}"), "a:1");
            let registration = client.register(descriptor, LONG_TTL).await.expect("register");
            if is_paused {
                registration.pause().await.expect("pause");
            }
            (client, registration, is_paused)
        }))
        .await;
        let (leader, frozen_at) = (cluster.leader().await, Instant::now());
        cluster.freeze(leader);
        let changes = join_all(instances.iter().map(async |(_, registration, is_paused)| {
            let update = DescriptorUpdate { address: Some("b:2".into()), ..DescriptorUpdate::default() };
            let result = if *is_paused { registration.resume().await } else { registration.update(update).await };
            (result, frozen_at.elapsed())
        }));
        let election = async {
            cluster.leader_other_than(leader).await;
            frozen_at.elapsed()
        };
        let (changes, election) = tokio::join!(changes, election);
        if election > MAX_ELECTION {
            stalls.record(format!("etcd's election took {election:.1?}"));
        }
        for (result, took) in changes {
            assert!(result.is_ok() && took < election + MAX_DELAY, "{result:?} after {took:?}; elected: {election:?}");
        }
        let stored = instances[0].0.discover("billing").await.expect("discover").instances;
        let addresses: Vec<_> = stored.iter().map(|instance| instance.address.as_str()).collect();
        assert_eq!(addresses, ["b:2", "a:1"].repeat(3));
    })
    .await;
}
