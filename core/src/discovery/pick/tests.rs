use std::cell::Cell;
use std::collections::BTreeMap;
use std::hash::Hasher;

use super::*;
use crate::discovery::instance_list::{ListBuilder, MAX_CHUNK_LEN};
use crate::discovery::listed_instance::AVOID_DURATION;
use crate::discovery::listed_instance::Chooser::{Call, Pick};
use crate::discovery::round_robin::MAX_POSITIONS;
use crate::discovery::service_call::ServiceCall;

type List = Arc<InstanceList>;

impl std::ops::Index<usize> for InstanceList {
    type Output = Arc<ListedInstance>;
    fn index(&self, index: usize) -> &Self::Output {
        self.get(index).expect("an instance")
    }
}

fn without_first(list: &List) -> List {
    Arc::new(list.iter().skip(1).cloned().collect())
}

/// Instances with the ids 0, 1, … and these weights.
fn instances<const N: usize>(weights: [&str; N]) -> List {
    let instance = |(id, weight): (usize, &str)| {
        let zone = if id < N.div_ceil(2) { "a" } else { "b" };
        let instance = Descriptor::new("s", id.to_string(), "h").with_metadata("weight", weight);
        Arc::new(ListedInstance::new(instance.with_metadata("zone", zone)))
    };
    Arc::new(weights.into_iter().enumerate().map(instance).collect())
}

fn id(picked: Option<&Arc<ListedInstance>>) -> Option<&str> {
    picked.map(|instance| instance.id.as_str())
}

/// How often each instance is picked.
fn shares<'a>(
    times: usize,
    mut pick: impl FnMut(usize) -> Option<&'a Arc<ListedInstance>>,
) -> BTreeMap<&'a str, usize> {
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
    assert_eq!(shares(300, |_| picker.pick_with(&all, &PickOptions::new(), Call)), fair);
    for instance in all.iter() {
        instance.health().record_failure(SuspendAwareInstant::now());
    }
    assert_eq!(shares(400, |_| picker.pick_next(&all)).into_values().collect::<Vec<_>>(), [100; 4], "all have failed");
    assert_eq!(shares(400, |_| picker.pick_with(&all, &PickOptions::new(), Call)).into_values().min(), Some(100));
    assert!(
        picker.pick_next(&List::default()).is_none()
            && picker.pick_with(&List::default(), &PickOptions::new().key("k"), Call).is_none()
    );
}

#[test]
fn each_kind_of_pick_leaves_the_trial_of_an_avoided_instance_to_the_calls() {
    let (any, by_key) = (PickOptions::new(), PickOptions::new().key("k"));
    for options in [None, Some(&any), Some(&by_key)] {
        let (all, picker) = (instances(["1"; 2]), Picker::new());
        let call = || picker.pick_with(&all, options.unwrap_or(&any), Call);
        let pick = || match options {
            Some(options) => picker.pick_with(&all, options, Pick),
            None => picker.pick_next(&all),
        };
        let avoided = call().expect("an instance");
        avoided.health().record_failure(SuspendAwareInstant::now().minus(AVOID_DURATION));
        assert!(shares(2, |_| pick()).contains_key(avoided.id.as_str()), "the trial of the picks: {options:?}");
        assert!(shares(2, |_| call()).contains_key(avoided.id.as_str()), "the trial of the calls: {options:?}");
    }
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
    let request =
        || ["a", "b"].map(|zone| picker.pick_with(&all, &PickOptions::new().with_metadata("zone", zone), Call));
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
        assert_eq!(shares(10, |_| picker.pick_with(&all, options, Call)), expected.map(|id| (id, 5)).into());
    }
    let alternating = shares(40, |n| picker.pick_with(&all, &options[n % 2], Call));
    assert_eq!(alternating.into_values().collect::<Vec<_>>(), [10; 4]);
    let no_match = PickOptions::new().with_metadata("zone", "a").with_metadata("zone", "b");
    assert!(picker.pick_with(&all, &no_match, Call).is_none());
    // All instances of the zone are avoided after a failure, so all are candidates again. Those of zone b are not.
    all[0].health().record_failure(SuspendAwareInstant::now());
    all[1].health().record_failure(SuspendAwareInstant::now());
    assert_eq!(shares(10, |_| picker.pick_with(&all, &options[0], Call)).len(), 2);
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
        assert!(!shares(20, |_| picker.pick_with(&all, &options, Call)).contains_key("1"));
    }
}

#[test]
fn calls_are_proportional_to_weights() {
    let (all, picker, weighted) =
        (instances(["3", "none", "0", "0.5"]), Picker::new(), PickOptions::new().weighted(true));
    let picked = shares(4_500, |_| picker.pick_with(&all, &weighted, Call));
    assert_eq!(picked.keys().copied().collect::<Vec<_>>(), ["0", "1", "3"]);
    for (id, share) in [("0", 3_000), ("1", 1_000), ("3", 500)] {
        assert!(picked[id].abs_diff(share) < 10, "{picked:?}");
    }
    let all_zero = instances(["0", "0"]);
    assert_eq!(shares(10, |_| picker.pick_with(&all_zero, &weighted, Call)).len(), 2);
}

#[test]
fn a_key_stays_at_its_instance_and_few_keys_move() {
    let (all, picker) = (instances(["1", "1", "1", "2"]), Picker::new());
    let keys: Vec<String> = (0..2_000).map(|n| format!("customer-{n}")).collect();
    let assign_keys = |among: &List, weighted| -> Vec<String> {
        let pick = |key| picker.pick_with(among, &PickOptions::new().key(key).weighted(weighted), Call);
        keys.iter().map(|key| id(pick(key)).expect("an instance").to_owned()).collect()
    };
    let count = |assigned: &[String], id| assigned.iter().filter(|each| *each == id).count();
    for (weighted, shares) in [(false, [500; 4]), (true, [400, 400, 400, 800])] {
        let before = assign_keys(&all, weighted);
        for (id, share) in ["0", "1", "2", "3"].into_iter().zip(shares) {
            assert!(count(&before, id).abs_diff(share) < 100, "{id}: {}", count(&before, id));
        }
        for (before, after) in before.iter().zip(assign_keys(&without_first(&all), weighted)) {
            assert!(*before == after || before == "0", "only the keys of the removed instance have moved");
        }
        all[0].health().record_failure(SuspendAwareInstant::now());
        assert_eq!(assign_keys(&all, weighted), assign_keys(&without_first(&all), weighted), "as if it were gone");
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
        let picked = || shares(40, |_| picker.pick_with(&all, &options, Call)).into_keys().collect::<String>();
        assert!("01".contains(&picked()), "{options:?}");
        all[0].health().record_failure(SuspendAwareInstant::now());
        assert_eq!(picked(), "1");
        all[1].health().record_failure(SuspendAwareInstant::now());
        assert!("23".contains(&picked()), "{options:?}");
        assert!(all[0].health().record_recovery() && all[1].health().record_recovery());
    }
    assert_eq!(shares(40, |_| picker.pick_with(&all, &PickOptions::new().prefer("zone", "c"), Call)).len(), 4);
    let only_b = PickOptions::new().with_metadata("zone", "b").prefer("zone", "a");
    assert_eq!(shares(40, |_| picker.pick_with(&all, &only_b, Call)), [("2", 20), ("3", 20)].into());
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
                let picked = picker.pick_with(&all, &options, Call).expect("an instance");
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
    let is_avoided = || !all[0].health().is_usable(Call, SuspendAwareInstant::now);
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
    assert_eq!(id(picker.pick_with(&without_first(&all), &zone("a"), Call)), Some("1"), "the list has changed");
    let long = "x".repeat(100_000);
    for n in 0..100 {
        picker.pick_with(&all, &PickOptions::new().with_metadata(&n.to_string(), &long), Call);
    }
    assert!(picker.cache.read().expect("no panic").candidates.len() < 50, "the cache is bounded");
}

/// An instance of a long list. Every third is in zone a.
fn numbered(number: usize, weight: &str) -> Arc<ListedInstance> {
    let instance = Descriptor::new("s", format!("{number}{}", "-pod".repeat(number % 5)), "h");
    let zone = ["a", "b", "c"][number % 3];
    Arc::new(ListedInstance::new(instance.with_metadata("weight", weight).with_metadata("zone", zone)))
}

/// Instances that have these weights in turn.
fn long_list(len: usize, weights: &[&str]) -> ListBuilder {
    let mut builder = ListBuilder::default();
    (0..len).for_each(|number| builder.insert(numbered(number, weights[number % weights.len()])));
    builder
}

/// The formula of every version, without shortcuts.
fn plain_choice<'a>(list: &'a List, key: &str, weighted: bool) -> Option<&'a Arc<ListedInstance>> {
    let weighted = weighted && list.iter().any(|instance| instance.weight() > 0.0);
    let weight = |instance: &ListedInstance| if weighted { instance.weight() } else { 1.0 };
    let score = |instance: &ListedInstance| {
        let mut hasher = siphasher::sip::SipHasher13::new();
        hasher.write(format!("{key}\0{}", instance.id).as_bytes());
        let drawn = (hasher.finish() >> 11) as f64 / (1_u64 << 53) as f64;
        drawn.max(f64::MIN_POSITIVE).ln() / weight(instance)
    };
    let usable = list.iter().filter(|it| weight(it) > 0.0 && it.health().is_usable(Call, SuspendAwareInstant::now));
    usable.map(|it| (score(it), it)).max_by(|(a, _), (b, _)| a.total_cmp(b)).map(|(_, it)| it)
}

#[test]
fn a_key_gets_the_instance_that_the_plain_formula_chooses() {
    // With the tiny weights, scores overflow, and so are equal.
    let weights: [&[&str]; 7] = [
        &["1"],
        &["0"],
        &["1", "2", "0", "0.5", "heavy"],
        &["1000000000", "999999999"],
        &["1e-300", "1e9", "1"],
        &["5e-324"],
        &["1e-308", "5e-324", "3e-309", "1e-310"],
    ];
    for (weights, len) in weights.into_iter().flat_map(|weights| [2, 7, 600].map(|len| (weights, len))) {
        let (list, picker) = (Arc::new(long_list(len, weights).list()), Picker::new());
        for instance in list.iter().skip(2).step_by(4) {
            instance.health().record_failure(SuspendAwareInstant::now());
        }
        for (n, weighted) in (0..40).flat_map(|n| [(n, false), (n, true)]) {
            let key = format!("{}{n}", "k".repeat(n));
            let picked = picker.pick_with(&list, &PickOptions::new().key(&key).weighted(weighted), Call);
            assert_eq!(id(picked), id(plain_choice(&list, &key, weighted)), "{key}, {len} of {weights:?}, {weighted}");
        }
    }
}

#[test]
fn a_pick_after_a_change_looks_at_one_chunk_however_long_the_list_is() {
    for len in [1_000, 10_000] {
        let mut builder = long_list(len, &["1"]);
        let looks = Cell::new(0);
        let tier_of = |_: &Arc<ListedInstance>| {
            looks.set(looks.get() + 1);
            Some(Tier::Preferred)
        };
        let earlier = Candidates::new(&Arc::new(builder.list()), tier_of, Distribution::default(), None);
        assert_eq!(looks.take(), len);
        builder.insert(numbered(500, "2"));
        Candidates::new(&Arc::new(builder.list()), tier_of, Distribution::default(), Some(&earlier));
        assert!((1..=MAX_CHUNK_LEN).contains(&looks.get()), "{looks:?}");
    }
}

#[test]
fn picks_follow_the_changes_of_a_long_list() {
    let (mut builder, picker) = (long_list(900, &["1", "3"]), Picker::new());
    let zone_a = PickOptions::new().prefer("zone", "a");
    // The changes replace, split and join chunks, which moves the others.
    for (removed, added, weight) in
        [(0..0, 0..0, ""), (0..0, 300..304, "0"), (0..0, 1000..1300, "2"), (200..500, 0..0, "")]
    {
        removed.for_each(|number| builder.remove(&numbered(number, "").id));
        added.for_each(|number| builder.insert(numbered(number, weight)));
        let list = Arc::new(builder.list());
        assert_eq!(shares(list.len(), |_| picker.pick_next(&list)).len(), list.len());
        let in_zone = Vec::from_iter(list.iter().filter(|instance| instance.metadata["zone"] == "a"));
        let once_each = BTreeMap::from_iter(in_zone.iter().map(|instance| (instance.id.as_str(), 1)));
        assert_eq!(shares(in_zone.len(), |_| picker.pick_with(&list, &zone_a, Call)), once_each);

        for key in ["a", "b", "c", "d"] {
            let picked = picker.pick_with(&list, &PickOptions::new().key(key).weighted(true), Call);
            assert_eq!(id(picked), id(plain_choice(&list, key, true)));
        }

        let total: f64 = in_zone.iter().map(|instance| instance.weight()).sum();
        let picked = shares(total as usize * 20, |_| picker.pick_with(&list, &zone_a.clone().weighted(true), Call));
        for instance in in_zone {
            let share = picked.get(instance.id.as_str()).copied().unwrap_or(0);
            assert!(share.abs_diff(instance.weight() as usize * 20) <= 5, "{share} for {instance:?}");
        }
    }
}

#[test]
fn the_cache_keeps_no_instance_alive_and_does_not_grow_with_changes() {
    let (mut builder, picker) = (long_list(3, &["1"]), Picker::new());
    let first = Arc::downgrade(&builder.list()[0]);
    picker.pick_with(&Arc::new(builder.list()), &PickOptions::new(), Call);
    let size = || picker.cache.read().expect("no panic").size;
    let size_before = size();
    builder.insert(numbered(0, "2"));
    assert!(first.upgrade().is_none());
    picker.pick_with(&Arc::new(builder.list()), &PickOptions::new(), Call);
    assert_eq!(size(), size_before);
}
