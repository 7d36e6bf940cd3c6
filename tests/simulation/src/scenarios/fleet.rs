//! A fleet with passwords must log in at once. Few programs with expensive logins stand for many with cheap ones.

use std::time::Duration;

use gocore_etcd_core::{Client, Descriptor, Range};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::checks::logins;
use crate::world::{World, report_violation};
use crate::{log, random, trace};

const PROGRAMS: u32 = 12;
const TTL: Duration = Duration::from_secs(15);
/// How soon all are back, in addition to twice the time of their logins.
const RECOVERY_TIME: Duration = Duration::from_secs(15);
const DOWNTIME: Duration = Duration::from_millis(300);
/// The longest leader election of the model.
const ELECTION_TIME: Duration = Duration::from_secs(3);
/// For how long the load is measured.
const WINDOW: Duration = Duration::from_secs(25);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    Restart,
    RollingRestart,
    ChangedRoles,
    ExpiringJwts,
    LazyStart,
}

pub(super) async fn run(world: World) {
    let cluster = &world.cluster;
    let causes = [Cause::Restart, Cause::ChangedRoles, Cause::ExpiringJwts, Cause::LazyStart, Cause::RollingRestart];
    let cause = causes[random::number(0..causes.len() - usize::from(cluster.member_count() == 1))];
    let all_logins = random::millis(2000..60_000);
    trace!("{cause:?}; all logins together take one member {all_logins:.1?}");
    let jwt_lifetime = Duration::from_secs(40) + 6 * all_logins;
    match cause {
        Cause::ExpiringJwts => cluster.issue_jwts(jwt_lifetime),
        Cause::LazyStart => cluster.set_password_check_time(all_logins / PROGRAMS),
        _ => {}
    }
    let (mut programs, mut clients, started) = (JoinSet::new(), Vec::new(), Instant::now());
    for number in 0..PROGRAMS {
        let config = world.config(&format!("p{number}")).lazy(cause == Cause::LazyStart);
        let client = Client::connect(config).await.expect("etcd is healthy");
        programs.spawn(program(client.clone(), number));
        clients.push(client);
    }
    let mut logins_before = 0;
    if cause != Cause::LazyStart {
        sleep(random::millis(5000..20_000)).await;
        cluster.set_password_check_time(all_logins / PROGRAMS);
        logins_before = cluster.logins();
    }
    let leases = || cluster.read_store(|store| store.lease_ids().collect::<Vec<_>>());
    let leases_before = leases();
    match cause {
        Cause::Restart => {
            (0..cluster.member_count()).for_each(|member| cluster.kill(member, DOWNTIME));
            sleep(ELECTION_TIME).await;
        }
        Cause::RollingRestart => {
            for member in (0..cluster.member_count()).rev() {
                sleep(ELECTION_TIME + random::millis(1000..20_000)).await;
                cluster.kill(member, DOWNTIME);
            }
            sleep(ELECTION_TIME).await;
        }
        Cause::ChangedRoles => cluster.change_users(),
        Cause::ExpiringJwts => {
            // Only the first ones expire during the scenario.
            cluster.issue_jwts(100 * jwt_lifetime);
            sleep(jwt_lifetime - started.elapsed()).await;
        }
        Cause::LazyStart => {}
    }
    sleep(2 * all_logins + RECOVERY_TIME).await;

    let (instances, locks) = (cluster.count("/go-core/services/"), cluster.count("/go-core/locks/"));
    let current = clients.iter().filter(|client| client.status().watches[0].state == "current").count();
    if [instances, locks, current] != [PROGRAMS as usize; 3] {
        report_violation(format!(
            "of {PROGRAMS} programs, {instances} instances, {locks} locks and {current} views are back"
        ));
    }
    let is_lossless = all_logins < TTL / 2 || cause == Cause::ExpiringJwts;
    if is_lossless && leases_before.iter().any(|lease| !leases().contains(lease)) {
        report_violation(format!("a lease was lost, although all logins together take only {all_logins:.1?}"));
    }
    let logins = cluster.logins() - logins_before;
    trace!("{logins} logins");
    if logins > 2 * PROGRAMS {
        report_violation(format!("{PROGRAMS} programs have sent {logins} logins"));
    }
    assert_normal_load(PROGRAMS).await;
    logins::assert_possible(&world, &clients).await;
}

/// Checks that clients send no more than a heartbeat in 3 s and a few reads each.
pub(super) async fn assert_normal_load(clients: u32) {
    let before = log::requests();
    sleep(WINDOW).await;
    let requests = log::requests() - before;
    if requests > u64::from(clients) * (WINDOW.as_secs() / 3 + 8) {
        report_violation(format!("{clients} clients still send {requests} requests in {WINDOW:?} after the fault"));
    }
}

/// Keeps a view, an instance and a lock. Some programs also read now and then.
async fn program(client: Client, number: u32) {
    let name = format!("p{number}");
    let _view = client.kv().view(Range::prefix("flags/")).expect("the client is open");
    let _instance = loop {
        match client.register(Descriptor::new("api", &name, "10.0.0.5:80"), TTL).await {
            Ok(instance) => break instance,
            Err(error) => trace!("{name}: {error}"),
        }
    };
    let locking = async {
        loop {
            match client.lock(&name, Duration::ZERO).await {
                Ok(lock) => lock.lost().await,
                Err(error) => trace!("{name}: {error}"),
            }
            sleep(Duration::from_millis(100)).await;
        }
    };
    let reading = async {
        while number.is_multiple_of(4) {
            sleep(Duration::from_secs(3)).await;
            client.kv().get("k").await.map(drop).unwrap_or_else(|error| trace!("{name}: {error}"));
        }
    };
    tokio::join!(locking, reading);
}
