//! Replicas that run their work with `run_as_leader`, while faults happen.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::{Client, Error, ErrorKind, Kv, Leadership};
use tokio::task::{JoinSet, yield_now};
use tokio::time::{sleep, timeout};

use crate::checks::exclusion::Exclusion;
use crate::checks::stranded::SETTLING_TIME;
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const KEY: &str = "chair";
const REPORT: &str = "report";

/// No outage and no loss ends a run, and after the faults one of the replicas works.
pub(super) async fn run(world: World) {
    let exclusion = Exclusion::new(&world);
    let names: Vec<_> = (0..random::number(1..4)).map(|number| format!("client{number}")).collect();
    let ttl = Duration::from_secs(random::number(2..21) as u64);
    let (mut clients, mut runs) = (Vec::new(), JoinSet::new());
    for name in &names {
        let client = world.client(name).await;
        runs.spawn(world.process(name).run(lead(client.clone(), name.clone(), exclusion.clone(), ttl)));
        clients.push(client);
    }
    // A run may end if its first campaign is refused.
    sleep(Duration::from_secs(1)).await;
    faults::inject(&world, &names, random::millis(5_000..60_000)).await;
    sleep(SETTLING_TIME + ttl).await;
    let reports = world.cluster.version(REPORT);
    sleep(Duration::from_secs(60)).await;
    if world.cluster.version(REPORT) == reports {
        report_violation("the faults are over, but no replica works".to_owned());
    }
    logins::assert_possible(&world, &clients).await;
    for client in clients {
        client.close().await.expect("etcd is healthy");
    }
    timeout(Duration::from_secs(1), runs.join_all()).await.expect("close ends a run");
    world.cluster.delete(REPORT);
    leftovers::assert_none_after_ttl(&world).await;
}

async fn lead(client: Client, name: String, exclusion: Exclusion, ttl: Duration) {
    let begin = |leadership: Arc<Leadership>| {
        trace!("{name} leads ({})", leadership.token());
        exclusion.record_owner(&name, &leadership);
        work(client.clone(), leadership)
    };
    match client.run_as_leader_fallible(KEY, &name, ttl, begin).await {
        Ok(()) => report_violation(format!("the work of {name} has stopped for a loss, and its result counts")),
        Err(error) if error.kind() == ErrorKind::Closed => {}
        Err(error) => report_violation(format!("the run of {name} has ended: {error}")),
    }
}

/// Reads and writes reports while it leads. It handles what etcd refuses, and leaves the errors of an outage to the run.
async fn work(client: Client, leadership: Arc<Leadership>) -> Result<ControlFlow<()>, Error> {
    while leadership.is_leader() {
        let kv = client.kv().with_timeout(random::millis(500..8000));
        let result = match random::number(0..3) {
            0 => leadership.put(REPORT, "").await.map(drop),
            1 => kv.put(REPORT, "").await.map(drop),
            _ => read_combined(&kv).await,
        };
        match result {
            Err(error) if matches!(error.kind(), ErrorKind::ResourceExhausted | ErrorKind::Unauthenticated) => {
                trace!("etcd refuses a report: {error}");
            }
            result => result?,
        }
        sleep(random::millis(500..4000)).await;
    }
    Ok(ControlFlow::Break(()))
}

/// Two gets beside one of another task. The client combines them, and sends them in a task of its own.
async fn read_combined(kv: &Kv) -> Result<(), Error> {
    let other = kv.clone();
    tokio::spawn(async move { other.get(REPORT).await });
    yield_now().await;
    tokio::try_join!(kv.get(REPORT), kv.get(REPORT)).map(drop)
}
