//! The first act, a lock. The first owner is killed, the following ones unlock, the last but one is cut off from etcd,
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

/// Longer than the TTL, to show that a living owner keeps the lock.
const HOLD: Duration = Duration::from_secs(3);

/// Runs the act. Fails if it could not finish.
pub(crate) async fn play(
    environment: &Environment,
    workers: &mut Workers,
    missing: &str,
    output: &Output,
) -> Result<Verdict> {
    let told = format!("{}, with a TTL of {} s", environment.key(&LOCK), TTL.as_secs());
    let each =
        format!("{}: each is a process that uses the library like any other program", workers.names().join(", "));
    let mut facts = vec![
        ("etcd", environment.etcd.as_str()),
        ("lock", &told),
        ("workers", &each),
        ("time", "seconds on CLOCK_BOOTTIME, which all processes share; each process measures its own events"),
    ];
    if !missing.is_empty() {
        facts.insert(3, ("missing", missing));
    }
    output.title("Part 1: a lock", &facts);
    let last = workers.names().len() - 1;
    let cut = last - 1;
    let mut scenario = Scenario::open(environment, workers, output, &LOCK).await?;
    all_contend(&mut scenario, cut, last).await?;

    output.heading("2. The owner is killed");
    scenario.dies(0, 1).await?.print();

    output.heading("3. The others get the lock in order of arrival, and keep it until they unlock");
    for worker in 1..cut {
        scenario.writes(worker).await?;
        scenario.gives_on(worker, worker + 1).await?.print();
    }
    scenario.writes(cut).await?;
    keeps_it(&mut scenario, cut).await?;

    output.heading(&format!("4. {} is cut off from etcd, but its connection stays open", scenario.name(cut)));
    scenario.is_cut_off(cut, last).await?.print();
    scenario.writes(last).await?;
    scenario.comes_back(cut).await?;
    scenario.ends().await?;
    Ok(scenario.verdict)
}

async fn all_contend(scenario: &mut Scenario<'_>, cut: usize, last: usize) -> Result<()> {
    scenario.output.heading("1. All ask for the same lock, one after the other");
    scenario.start_all(cut).await?;
    scenario.takes(0).await?.print();
    for worker in 1..=last {
        scenario.waits(worker).await?;
    }
    keeps_it(scenario, 0).await
}

async fn keeps_it(scenario: &mut Scenario<'_>, worker: usize) -> Result<()> {
    sleep(HOLD).await;
    let (held, at) = scenario.has_it(worker).await?;
    let says = if held { "still holds the lock, after more than its TTL" } else { "no longer holds the lock" };
    scenario.at(at, worker).says(says);
    if held { Ok(()) } else { Err(anyhow!("{} lost its lock although nothing had failed", scenario.name(worker))) }
}
