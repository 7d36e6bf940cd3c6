//! The first part, a lock. The first owner is killed, the following ones unlock, the last but one is cut off from etcd,
//! and the last then acquires the lock.

use std::time::Duration;

use anyhow::{Result, anyhow};
use tokio::time::sleep;

use super::contest::LOCK;
use super::environment::Environment;
use super::output::Output;
use super::scenario::{Scenario, TTL};
use super::verdict::Verdict;
use super::workers::Workers;

/// Longer than the TTL, to show that an owner that is running keeps the lock.
const HOLD: Duration = Duration::from_secs(3);

/// Runs this part of the demo. Fails if it could not finish.
pub(crate) async fn run(
    environment: &Environment,
    workers: &mut Workers,
    missing_languages: &str,
    output: &Output,
) -> Result<Verdict> {
    let description = format!("{}, with a TTL of {} s", environment.key(&LOCK), TTL.as_secs());
    let workers_description =
        format!("{}: each is a process that uses the library like any other program", workers.names().join(", "));
    let mut parameters = vec![
        ("etcd", environment.etcd_description.as_str()),
        ("lock", &description),
        ("workers", &workers_description),
        ("time", "seconds on a clock that all processes share; each process measures its own events"),
    ];
    if !missing_languages.is_empty() {
        parameters.insert(3, ("missing", missing_languages));
    }
    output.title("Part 1: a lock", &parameters);
    let last = workers.names().len() - 1;
    let isolated = last - 1;
    let mut scenario = Scenario::open(environment, workers, output, &LOCK).await?;
    all_contend(&mut scenario, isolated, last).await?;

    output.heading("2. The owner is killed");
    scenario.kill_owner(0, 1).await?.print();

    output.heading("3. The others get the lock in order of arrival, and keep it until they unlock");
    for worker in 1..isolated {
        scenario.write_guarded_result(worker).await?;
        scenario.hand_over(worker, worker + 1).await?.print();
    }
    scenario.write_guarded_result(isolated).await?;
    check_still_held(&mut scenario, isolated).await?;

    output.heading(&format!("4. {} is cut off from etcd, but its connection stays open", scenario.name(isolated)));
    scenario.cut_off(isolated, last).await?.print();
    scenario.write_guarded_result(last).await?;
    scenario.reconnect(isolated).await?;
    scenario.finish().await?;
    Ok(scenario.verdict)
}

async fn all_contend(scenario: &mut Scenario<'_>, isolated: usize, last: usize) -> Result<()> {
    scenario.output.heading("1. All ask for the same lock, one after the other");
    scenario.start_all(isolated).await?;
    scenario.acquire_first(0).await?.print();
    for worker in 1..=last {
        scenario.enqueue(worker).await?;
    }
    check_still_held(scenario, 0).await
}

async fn check_still_held(scenario: &mut Scenario<'_>, worker: usize) -> Result<()> {
    sleep(HOLD).await;
    let (held, at) = scenario.ask_if_owner(worker).await?;
    let message = if held { "still holds the lock, after more than its TTL" } else { "no longer holds the lock" };
    scenario.line_at(at, worker).print(message);
    if held { Ok(()) } else { Err(anyhow!("{} lost its lock although nothing had failed", scenario.name(worker))) }
}
