//! Reproducible random numbers: one seed per test process, and the number of rounds of random scenarios.

use std::env;

/// The environment variable with the seed. `cargo xtask soak` sets it.
pub const SEED: &str = "GOCORE_ETCD_SEED";
/// The environment variable with the number of rounds of each random scenario. `cargo xtask soak` sets it.
pub const ROUNDS: &str = "GOCORE_ETCD_ROUNDS";

/// The environment variable with the number of faults in the random election test. `cargo xtask soak` sets it.
pub const FAULTS: &str = "GOCORE_ETCD_FAULTS";

/// The seed of this process: `$GOCORE_ETCD_SEED`, or 1. It is printed, so the output of a failed test contains it.
pub fn seed() -> u64 {
    let seed = number(SEED).unwrap_or(1);
    println!("{SEED}={seed}");
    seed
}

/// A generator that depends only on the seed and on `scenario`, so the order of the tests does not matter.
pub fn rng(scenario: &str) -> fastrand::Rng {
    // FNV-1a gives the same result in every build, unlike the standard library's hasher.
    let mixed = scenario
        .bytes()
        .fold(seed() ^ 0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3));
    fastrand::Rng::with_seed(mixed)
}

/// The number of rounds of a random scenario: `$GOCORE_ETCD_ROUNDS`, or `default`.
pub fn rounds(default: u32) -> u32 {
    count(ROUNDS, default)
}

/// The number of faults in the random election test: `$GOCORE_ETCD_FAULTS`, or `default`.
pub fn fault_count(default: u32) -> u32 {
    count(FAULTS, default)
}

fn count(name: &str, default: u32) -> u32 {
    number(name).and_then(|count| u32::try_from(count).ok()).unwrap_or(default)
}

fn number(name: &str) -> Option<u64> {
    let text = env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name}={text} is not a number")))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{Strategy, any};
    use proptest::strategy::ValueTree;
    use proptest::test_runner::TestRunner;

    #[test]
    fn two_runs_of_a_property_test_get_the_same_cases() {
        let first_case = || any::<u128>().new_tree(&mut TestRunner::default()).expect("a value").current();
        assert_eq!(first_case(), first_case());
    }
}
