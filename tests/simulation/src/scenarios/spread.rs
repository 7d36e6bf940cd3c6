//! Quiet clients spread over the members, whatever their distances are, and each stays with its choice.

use std::time::Duration;

use tokio::time::sleep;

use crate::checks::logins;
use crate::random;
use crate::world::{World, report_violation};

const CLIENTS: usize = 30;
/// By chance, a member gets more in one of 14 million schedules.
const MAX_AT_ONE_MEMBER: usize = 24;
/// After so long, all connections but one have closed.
const PAUSE: Duration = Duration::from_secs(30);

pub(super) async fn run(world: World) {
    let (cluster, far) = (&world.cluster, random::number(0..3));
    let names: Vec<_> = (0..CLIENTS).map(|number| format!("client{number}")).collect();
    let mut clients = Vec::new();
    for name in &names {
        cluster.delay(name, far, random::millis(20..100), 10 * PAUSE);
        clients.push(world.client(name).await);
    }
    sleep(PAUSE).await;
    let chosen: Vec<_> = names.iter().map(|name| cluster.connected_members(name)).collect();
    for member in 0..cluster.member_count() {
        let count = chosen.iter().filter(|members| members.contains(&member)).count();
        if count > MAX_AT_ONE_MEMBER {
            report_violation(format!("{count} of {CLIENTS} quiet clients use member {member}; member {far} is far"));
        }
    }
    sleep(PAUSE).await;
    for (name, before) in names.iter().zip(chosen) {
        let now = cluster.connected_members(name);
        if now != before || now.len() != 1 {
            report_violation(format!("{name} had connections to the members {before:?}, and now to {now:?}"));
        }
    }
    logins::assert_possible(&world, &clients).await;
}
