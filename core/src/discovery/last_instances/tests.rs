use super::*;
use crate::base::descriptor::Descriptor;

fn at(seconds: u64) -> SuspendAwareInstant {
    SuspendAwareInstant::ZERO.plus(Duration::from_secs(seconds))
}

/// `found` has the ids that etcd lists at each of these seconds. Returns the ids that a service view shows in the end.
fn shown<const N: usize>(last: &mut LastInstances, found: [(u64, &str); N]) -> String {
    let (mut shown, mut known) = (Arc::default(), BTreeMap::new());
    let new = |id: &str| Arc::new(ListedInstance::new(Descriptor::new("a", id, "h")));
    for (seconds, ids) in found {
        // As in a view, the lists share the instances that have not changed.
        let instance = |id| Arc::clone(known.entry(id).or_insert_with(|| new(id)));
        shown = last.instances_to_show(&shown, Arc::new(ids.split_whitespace().map(instance).collect()), at(seconds));
    }
    shown.iter().map(|instance| instance.id.as_str()).collect::<Vec<_>>().join(" ")
}

fn keep_for_100_s() -> LastInstances {
    LastInstances::new(Duration::from_secs(100))
}

#[test]
fn instances_that_expire_one_after_another_are_all_kept() {
    let mut last = keep_for_100_s();
    assert_eq!(shown(&mut last, [(1, "1 2 3 4"), (50, "1 2 3"), (90, "1 3"), (95, "3"), (96, "")]), "1 2 3");
    assert_eq!(last.kept_until(), Some(at(196)));
}

#[test]
fn any_number_of_instances_that_expire_together_are_kept() {
    let ids = Vec::from_iter((0..MAX_REMEMBERED_REMOVALS + 1_000).map(|id| id.to_string())).join(" ");
    let kept = shown(&mut keep_for_100_s(), [(1, &ids), (2, "")]);
    assert_eq!(kept.split_whitespace().count(), MAX_REMEMBERED_REMOVALS + 1_000);
}

#[test]
fn an_instance_that_has_come_back_is_not_kept_twice() {
    assert_eq!(shown(&mut keep_for_100_s(), [(1, "1 2"), (2, "2"), (3, "1 2"), (4, "")]), "1 2");
    assert_eq!(shown(&mut keep_for_100_s(), [(1, "1 2"), (2, "2"), (3, "3"), (4, "3")]), "3");
}

#[test]
fn the_last_instances_are_removed_when_others_register_or_after_the_timeout() {
    let mut last = keep_for_100_s();
    assert_eq!(shown(&mut last, [(1, "1 2"), (2, ""), (50, ""), (60, "3")]), "3");
    assert_eq!(
        (last.kept_until(), shown(&mut last, [(61, "3"), (62, "")])),
        (None, "3".to_owned()),
        "1 and 2 are long gone"
    );
    assert_eq!(shown(&mut last, [(162, "")]), "");
    assert_eq!(last.kept_until(), None);
}

#[test]
fn without_keep_last_and_without_instances_nothing_is_kept() {
    assert_eq!(shown(&mut LastInstances::new(Duration::ZERO), [(1, "1"), (2, "")]), "");
    assert_eq!(shown(&mut keep_for_100_s(), [(1, ""), (2, "")]), "");
}
