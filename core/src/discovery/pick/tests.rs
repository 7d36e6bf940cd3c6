use std::collections::BTreeMap;

use super::*;
use crate::discovery::round_robin::MAX_POSITIONS;
use crate::discovery::service_call::ServiceCall;

type List = Arc<[Arc<ListedInstance>]>;

/// Instances with the ids 0, 1, … and these weights.
fn instances<const N: usize>(weights: [&str; N]) -> List {
    let instance = |(id, weight): (usize, &str)| {
        let zone = if id < N.div_ceil(2) { "a" } else { "b" };
        let instance = Descriptor::new("s", id.to_string(), "h").with_metadata("weight", weight);
        Arc::new(ListedInstance::new(instance.with_metadata("zone", zone)))
    };
    weights.into_iter().enumerate().map(instance).collect()
}

fn id(picked: Option<&ListedInstance>) -> Option<&str> {
    picked.map(|instance| instance.id.as_str())
}

/// How often each instance is picked.
fn shares<'a>(times: usize, mut pick: impl FnMut(usize) -> Option<&'a ListedInstance>) -> BTreeMap<&'a str, usize> {
    let mut shares = BTreeMap::new();
    for n in 0..times {
        *shares.entry(id(pick(n)).expect("an instance")).or_default() += 1;
    }
    shares
}

#[test]
fn a_failed_instance_is_skipped_and_the_others_share_its_calls() {
    let (all, picker) = (instances(["1"; 4]), Picker::new());
    all[1].health().record_failure(SuspendAwareInstant::now());
    let fair = BTreeMap::from([("0", 100), ("2", 100), ("3", 100)]);
    assert_eq!(shares(300, |_| picker.pick_next(&all)), fair);
    assert_eq!(shares(300, |_| picker.pick_with(&all, &PickOptions::new())), fair);
    for instance in all.iter() {
        instance.health().record_failure(SuspendAwareInstant::now());
    }
    assert_eq!(shares(400, |_| picker.pick_next(&all)).into_values().collect::<Vec<_>>(), [100; 4], "all have failed");
    assert_eq!(shares(400, |_| picker.pick_with(&all, &PickOptions::new())).into_values().min(), Some(100));
    assert!(
        picker.pick_next(&[]).is_none() && picker.pick_with(&List::default(), &PickOptions::new().key("k")).is_none()
    );
}

#[test]
fn a_thread_never_gets_the_same_instance_twice_in_a_row_whatever_others_pick() {
    for all in [&instances(["1"; 2]), &instances(["1"; 5])] {
        let picker = Picker::new();
        std::thread::scope(|scope| {
            for _ in 0..8 {
                scope.spawn(|| {
                    let mut last = None;
                    for _ in 0..2_000 {
                        let picked = id(picker.pick_next(all));
                        assert_ne!(picked, last);
                        last = picked;
                    }
                });
            }
        });
    }
}

#[test]
fn threads_that_pick_once_share_the_instances_evenly() {
    let (all, picker) = (instances(["1"; 3]), Picker::new());
    let pick = |_| std::thread::scope(|scope| scope.spawn(|| picker.pick_next(&all)).join().expect("no panic"));
    assert_eq!(shares(30, pick).into_values().collect::<Vec<_>>(), [10; 3]);
}

#[test]
fn threads_that_pick_once_with_each_of_two_filters_use_all_instances() {
    let (all, picker) = (instances(["1"; 4]), Picker::new());
    let request = || ["a", "b"].map(|zone| picker.pick_with(&all, &PickOptions::new().with_metadata("zone", zone)));
    let in_new_thread = |_| std::thread::scope(|scope| scope.spawn(request).join().expect("no panic"));
    let picked = Vec::from_iter((0..20).flat_map(in_new_thread));
    assert_eq!(shares(picked.len(), |n| picked[n]).into_values().collect::<Vec<_>>(), [10; 4]);
}

#[test]
fn each_filter_has_its_own_round_robin_position() {
    let (all, picker) = (instances(["1"; 4]), Picker::new());
    let is_odd = |instance: &Descriptor| instance.id == "1" || instance.id == "3";
    let options = [
        PickOptions::new().with_metadata("zone", "a"),
        PickOptions::new().with_metadata("zone", "b"),
        PickOptions::new().filter(&is_odd),
    ];
    for (options, expected) in options.iter().zip([["0", "1"], ["2", "3"], ["1", "3"]]) {
        assert_eq!(shares(10, |_| picker.pick_with(&all, options)), expected.map(|id| (id, 5)).into());
    }
    let alternating = shares(40, |n| picker.pick_with(&all, &options[n % 2]));
    assert_eq!(alternating.into_values().collect::<Vec<_>>(), [10; 4]);
    let no_match = PickOptions::new().with_metadata("zone", "a").with_metadata("zone", "b");
    assert!(picker.pick_with(&all, &no_match).is_none());
    // All instances of the zone are avoided after a failure, so all are candidates again. Those of zone b are not.
    all[0].health().record_failure(SuspendAwareInstant::now());
    all[1].health().record_failure(SuspendAwareInstant::now());
    assert_eq!(shares(10, |_| picker.pick_with(&all, &options[0])).len(), 2);
}

#[test]
fn a_thread_that_uses_many_pickers_goes_through_the_instances_of_each() {
    for count in [100, MAX_POSITIONS + 10] {
        let (all, pickers) = (instances(["1"; 2]), Vec::from_iter((0..count).map(|_| Picker::new())));
        let mut shares = vec![[0; 2]; count];
        for _ in 0..10 {
            for (picker, shares) in pickers.iter().zip(&mut shares) {
                shares[usize::from(id(picker.pick_next(&all)) == Some("1"))] += 1;
            }
        }
        assert!(shares.iter().all(|shares| shares.iter().all(|share| (3..=7).contains(share))), "{shares:?}");
    }
}

#[test]
fn an_instance_with_weight_zero_does_not_replace_avoided_ones() {
    let (all, picker, weighted) = (instances(["1", "0", "2"]), Picker::new(), PickOptions::new().weighted(true));
    all[0].health().record_failure(SuspendAwareInstant::now());
    all[2].health().record_failure(SuspendAwareInstant::now());
    for options in [weighted.clone(), weighted.key("k")] {
        assert!(!shares(20, |_| picker.pick_with(&all, &options)).contains_key("1"));
    }
}

#[test]
fn calls_are_proportional_to_weights() {
    let (all, picker, weighted) =
        (instances(["3", "none", "0", "0.5"]), Picker::new(), PickOptions::new().weighted(true));
    let picked = shares(4_500, |_| picker.pick_with(&all, &weighted));
    assert_eq!(picked.keys().copied().collect::<Vec<_>>(), ["0", "1", "3"]);
    for (id, share) in [("0", 3_000), ("1", 1_000), ("3", 500)] {
        assert!(picked[id].abs_diff(share) < 10, "{picked:?}");
    }
    let all_zero = instances(["0", "0"]);
    assert_eq!(shares(10, |_| picker.pick_with(&all_zero, &weighted)).len(), 2);
}

#[test]
fn a_key_stays_at_its_instance_and_few_keys_move() {
    let (all, picker) = (instances(["1", "1", "1", "2"]), Picker::new());
    let keys: Vec<String> = (0..2_000).map(|n| format!("customer-{n}")).collect();
    let assign_keys = |among: &List, weighted| -> Vec<String> {
        let pick = |key| picker.pick_with(among, &PickOptions::new().key(key).weighted(weighted));
        keys.iter().map(|key| id(pick(key)).expect("an instance").to_owned()).collect()
    };
    let count = |assigned: &[String], id| assigned.iter().filter(|each| *each == id).count();
    for (weighted, shares) in [(false, [500; 4]), (true, [400, 400, 400, 800])] {
        let before = assign_keys(&all, weighted);
        for (id, share) in ["0", "1", "2", "3"].into_iter().zip(shares) {
            assert!(count(&before, id).abs_diff(share) < 100, "{id}: {}", count(&before, id));
        }
        for (before, after) in before.iter().zip(assign_keys(&all[1..].into(), weighted)) {
            assert!(*before == after || before == "0", "only the keys of the removed instance have moved");
        }
        all[0].health().record_failure(SuspendAwareInstant::now());
        assert_eq!(assign_keys(&all, weighted), assign_keys(&all[1..].into(), weighted), "as if it were gone");
        all[0].health().record_recovery();
        assert_eq!(assign_keys(&all, weighted), before);
    }
    // Programs of other versions and languages must find the same instances.
    assert_eq!(assign_keys(&all, false)[..8].concat(), "21231330");
}

#[test]
fn preferred_instances_get_the_calls_and_the_others_are_the_fallback() {
    let (all, picker) = (instances(["1"; 4]), Picker::new());
    let near = PickOptions::new().prefer("zone", "a");
    for options in [near.clone(), near.clone().weighted(true), near.key("k")] {
        let picked = || shares(40, |_| picker.pick_with(&all, &options)).into_keys().collect::<String>();
        assert!("01".contains(&picked()), "{options:?}");
        all[0].health().record_failure(SuspendAwareInstant::now());
        assert_eq!(picked(), "1");
        all[1].health().record_failure(SuspendAwareInstant::now());
        assert!("23".contains(&picked()), "{options:?}");
        assert!(all[0].health().record_recovery() && all[1].health().record_recovery());
    }
    assert_eq!(shares(40, |_| picker.pick_with(&all, &PickOptions::new().prefer("zone", "c"))).len(), 4);
    let only_b = PickOptions::new().with_metadata("zone", "b").prefer("zone", "a");
    assert_eq!(shares(40, |_| picker.pick_with(&all, &only_b)), [("2", 20), ("3", 20)].into());
}

#[test]
fn when_all_are_avoided_calls_with_a_key_or_weights_find_the_healthy_instance() {
    let weighted = PickOptions::new().weighted(true);
    for options in [weighted.clone(), weighted.key("k"), PickOptions::new().key("k").prefer("zone", "a")] {
        for healthy_id in ["0", "1", "2", "3"] {
            let (all, picker) = (instances(["1000000", "1", "1000", "1"]), Picker::new());
            let mut clock = (1..).map(|step| SuspendAwareInstant::now().plus(std::time::Duration::from_micros(step)));
            all.iter().zip(&mut clock).for_each(|(instance, now)| assert!(instance.health().record_failure(now)));
            let mut failed = 0;
            for now in clock.take(100) {
                let picked = picker.pick_with(&all, &options).expect("an instance");
                if picked.id == healthy_id {
                    ServiceCall::begin(picked).succeeded();
                } else {
                    picked.health().record_failure(now);
                    failed += 1;
                }
            }
            assert!(failed <= 3, "{failed} calls failed with {options:?} while {healthy_id} was healthy");
        }
    }
}

#[test]
fn a_success_counts_only_for_a_call_that_began_after_the_failure() {
    let all = instances(["1"]);
    let is_avoided = || !all[0].health().is_usable(SuspendAwareInstant::now);
    let (older, failing) = (ServiceCall::begin(&all[0]), ServiceCall::begin(&all[0]));
    failing.failed();
    older.succeeded();
    failing.succeeded();
    assert!(is_avoided());
    ServiceCall::begin(&all[0]).succeeded();
    assert!(!is_avoided());
}

#[test]
fn candidates_are_computed_once_for_each_list_and_set_of_options() {
    let (all, picker) = (instances(["1"; 4]), Picker::new());
    let zone = |zone| PickOptions::new().with_metadata("zone", zone);
    let first = picker.candidates(&all, &zone("a"));
    for other in [zone("b"), zone("a").weighted(true), PickOptions::new().prefer("zone", "a")] {
        assert!(!Arc::ptr_eq(&first, &picker.candidates(&all, &other)), "{other:?}");
    }
    assert!(Arc::ptr_eq(&first, &picker.candidates(&all, &zone("a"))));
    assert_eq!(id(picker.pick_with(&all[1..].into(), &zone("a"))), Some("1"), "the list has changed");
    let long = "x".repeat(100_000);
    for n in 0..100 {
        picker.pick_with(&all, &PickOptions::new().with_metadata(&n.to_string(), &long));
    }
    assert!(picker.cache.read().expect("no panic").candidates.len() < 50, "the cache is bounded");
}
