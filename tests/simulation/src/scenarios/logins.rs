//! Logins that coincide with an outage block neither later logins nor closing.

use std::time::Duration;

use gocore_etcd_core::Client;
use tokio::time::{sleep, timeout};

use crate::checks::logins;
use crate::random;
use crate::world::{World, report_violation};

const CLIENT: &str = "client";
const TTL: Duration = Duration::from_secs(15);

pub(super) async fn run(world: World) {
    match random::happens(0.8) {
        true => pauses_with_a_refused_token(&world).await,
        false => close_during_a_login(&world).await,
    }
}

/// The reads with which the client checks a silent stream of renewals are refused, while the renewals may be answered.
async fn pauses_with_a_refused_token(world: &World) {
    let (cluster, client) = (&world.cluster, world.client(CLIENT).await);
    cluster.set_password_check_time(random::millis(7..200));
    for _ in 0..5 {
        let _lease = client.lease(TTL).await.expect("etcd is healthy");
        sleep(random::millis(2000..5000)).await;
        cluster.revoke_tokens();
        let pause = random::millis(4000..8000);
        cluster.cut_off(CLIENT, pause);
        sleep(pause + Duration::from_secs(2)).await;
        logins::assert_possible(world, [&client]).await;
    }
}

async fn close_during_a_login(world: &World) {
    world.cluster.cut_off(CLIENT, 4 * TTL);
    let client = Client::connect(world.config(CLIENT).lazy(true)).await.expect("it needs no etcd");
    let (kv, leases) = (client.kv(), client.leases());
    let (mut get, mut grant) = (Box::pin(kv.get("k")), Box::pin(leases.grant(TTL)));
    timeout(random::millis(1..3000), async { tokio::join!(&mut get, &mut grant) }).await.expect_err("nobody answers");
    // As on another thread, the get is polled only after its login has ended. Closing still waits for the grant then.
    let late_get = async {
        sleep(random::millis(1..500)).await;
        get.await.expect_err("the client closes");
    };
    if let (Err(error), ()) = tokio::join!(client.close(), late_get) {
        report_violation(format!("a client that has nothing in etcd cannot close: {error}"));
    }
}
