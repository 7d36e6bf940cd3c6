use super::Chooser::{Call, Pick};
use super::*;

fn at(seconds: u64) -> SuspendAwareInstant {
    SuspendAwareInstant::ZERO.plus(Duration::from_secs(seconds))
}

#[test]
fn after_a_failure_one_call_tries_the_instance_every_20_seconds_until_one_succeeds() {
    let health = Health::default();
    assert!(health.admit_call(Call, || at(1)) && health.admit_call(Call, || at(1)));
    assert!(health.record_failure(at(100)), "the state has changed");
    assert!(!health.record_failure(at(101)), "the state is unchanged");
    assert!(!health.is_usable(Call, || at(120)) && !health.admit_call(Call, || at(120)));
    assert!(health.is_usable(Call, || at(121)));
    assert!(health.admit_call(Call, || at(121)), "the first call after 20 s");
    assert!(
        !health.admit_call(Call, || at(121)) && !health.admit_call(Call, || at(140)),
        "that call reports no result"
    );
    assert!(health.admit_call(Call, || at(141)), "so another call tries");
    assert!(health.record_recovery(), "the state has changed");
    assert!(!health.record_recovery(), "the state is unchanged");
    assert!(health.admit_call(Call, || at(142)) && health.admit_call(Call, || at(142)));
}

#[test]
fn only_one_of_many_concurrent_threads_tries_a_failed_instance() {
    for _ in 0..20 {
        let (health, barrier) = (Health::default(), std::sync::Barrier::new(100));
        health.record_failure(at(1));
        let tries = std::thread::scope(|scope| {
            let try_call = || {
                barrier.wait();
                health.admit_call(Call, || at(21))
            };
            let threads: Vec<_> = (0..100).map(|_| scope.spawn(try_call)).collect();
            threads.into_iter().map(|thread| thread.join().expect("no panic")).filter(|admitted| *admitted).count()
        });
        assert_eq!(tries, 1);
    }
}

#[test]
fn a_weight_that_cannot_be_read_counts_as_one() {
    let weight = |text: &str| ListedInstance::new(Descriptor::new("a", "1", "h").with_metadata(WEIGHT, text)).weight();
    assert_eq!(["3", " 0.5 ", "0", "1e3"].map(weight), [3.0, 0.5, 0.0, 1000.0]);
    assert_eq!(["", "heavy", "-1", "NaN", "inf", "1e10", "0x10"].map(weight), [1.0; 7]);
    assert_eq!(ListedInstance::new(Descriptor::new("a", "1", "h")).weight(), 1.0);
}

#[test]
fn a_pick_does_not_take_the_trial_of_the_calls() {
    let health = Health::default();
    health.record_failure(at(100));
    assert!(!health.admit_call(Pick, || at(119)));
    assert!(health.admit_call(Pick, || at(120)) && !health.admit_call(Pick, || at(120)));
    assert!(health.admit_call(Call, || at(120)) && !health.admit_call(Call, || at(120)));
    health.record_recovery();
    assert!(health.admit_call(Pick, || at(121)) && health.admit_call(Pick, || at(121)));
}
