//! Every guarantee holds in many schedules with faults. A schedule is one simulated run of a scenario: its seed
//! determines the timing and the faults.

use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use gocore_etcd_simulation::scenarios::{self, REGRESSIONS, Scenario};
use gocore_etcd_simulation::world::Options;

/// The seed of the first schedule. The same ones run every time, so that a failure belongs to a change of the code.
/// `cargo xtask simulate` draws new ones.
const FIRST_SEED: u64 = 1;
/// How many schedules run, however slow the machine is.
const SCHEDULES: u64 = 1000;

#[test]
fn every_guarantee_holds_in_random_schedules() {
    let next = AtomicU64::new(0);
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                loop {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if number >= SCHEDULES {
                        return;
                    }
                    assert_passes(scenarios::ALL[number as usize % scenarios::ALL.len()], FIRST_SEED + number);
                }
            });
        }
    });
}

#[test]
fn every_guarantee_holds_in_schedules_that_once_failed() {
    for (scenario, seed, why) in REGRESSIONS {
        println!("{scenario}, seed {seed}: {why}");
        assert_passes(Scenario::named(scenario).expect("its scenario exists"), *seed);
    }
}

fn assert_passes(scenario: Scenario, seed: u64) {
    let name = scenario.name;
    if let Some(violation) = scenario.run(&Options { seed, ..Default::default() }).violation {
        panic!("{violation}\nto reproduce: cargo xtask simulate --scenario {name} --seed {seed}");
    }
}
