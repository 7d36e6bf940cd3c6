//! `cargo xtask soak`: repeats the integration tests, each time with another seed, until the time is up or a test
//! fails.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use gocore_etcd_release::cargo::cargo;

use crate::etcd::Etcd;
use crate::run::run_command;
use crate::test::{THREADS, no_proxy};

/// How many rounds each random scenario runs per iteration. An ordinary test run has few.
const ROUNDS: &str = "20";
/// How many faults an election goes through per iteration.
const FAULTS: &str = "100";
/// How many Python programs are terminated in the middle of an operation per iteration.
const EXITS: &str = "1000";

#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Options {
    /// Start no new iteration after this many minutes
    #[arg(long, default_value_t = 10)]
    minutes: u64,
    /// The seed of the first iteration
    #[arg(long, default_value_t = fastrand::u64(..u64::from(u32::MAX)), hide_default_value = true)]
    seed: u64,
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let Etcd { path, description: etcd } = Etcd::find()?;
    println!("{etcd}; {} minutes from seed {}", options.minutes, options.seed);
    let end = Instant::now() + Duration::from_secs(60 * options.minutes);
    let mut iterations = 0;
    while iterations == 0 || Instant::now() < end {
        let seed = options.seed.wrapping_add(iterations);
        println!("iteration {} with seed {seed}", iterations + 1);
        // Only the integration tests contain random scenarios.
        let mut test = cargo(&["test", "--locked", "--quiet", "--test", "*"]);
        test.env("ETCD_BIN", &path).env("RUST_TEST_THREADS", THREADS).env("no_proxy", no_proxy());
        test.env("GOCORE_ETCD_SEED", seed.to_string()).env("GOCORE_ETCD_ROUNDS", ROUNDS);
        test.env("PROPTEST_RNG_SEED", seed.to_string());
        test.env("GOCORE_ETCD_FAULTS", FAULTS).env("GOCORE_ETCD_EXITS", EXITS);
        run_command(test).with_context(|| {
            format!("iteration {} (again: cargo xtask soak --minutes 0 --seed {seed})", iterations + 1)
        })?;
        iterations += 1;
    }
    println!("{etcd}; {iterations} iterations, all passed");
    Ok(())
}
