use proptest::prelude::*;

use super::*;
use crate::base::time::SuspendAwareInstant;
use crate::discovery::listed_instance::Chooser;
use crate::protocol::watch::Snapshot;

fn tracker() -> InstanceTracker {
    InstanceTracker::new("discovery.watch", Keyspace::new("/p"), "a")
}

impl InstanceTracker {
    fn update(&mut self, update: Update) -> Vec<ServiceEvent> {
        self.changes_of(update).into_iter().filter_map(|change| self.apply(change)).collect()
    }
}

fn kv(key: &str, value: impl Into<Vec<u8>>, revision: i64) -> KeyValue {
    let key = format!("/p/services/{key}").into_bytes();
    KeyValue { key, value: value.into(), create_revision: 1, mod_revision: revision, version: 1, lease: 0 }
}

fn put(key: &str, value: impl Into<Vec<u8>>, revision: i64) -> Update {
    events(vec![Change::put(kv(key, value, revision))])
}

fn events(changes: Vec<Change>) -> Update {
    let revision = changes.last().map_or(0, Change::revision);
    Update::Events { revision, changes, coalesced: false, is_consistent: true }
}

fn event(kind: ServiceEventKind, info: &Descriptor, revision: i64) -> ServiceEvent {
    ServiceEvent { kind, info: info.clone(), previous: None, revision }
}

#[test]
fn an_instance_that_cannot_be_read_any_more_is_removed_and_added_when_it_can() {
    let mut tracker = tracker();
    let one = Descriptor::new("a", "1", "h:1");
    assert_eq!(tracker.update(put("a/1", one.to_value(), 5)), [event(ServiceEventKind::Added, &one, 5)]);
    assert_eq!(tracker.update(put("a/1", "{", 6)), [event(ServiceEventKind::Removed, &one, 6)]);
    assert_eq!(tracker.update(put("a/1", "[", 7)), []);
    assert_eq!(tracker.update(put("a/1", one.to_value(), 8)), [event(ServiceEventKind::Added, &one, 8)]);
    assert_eq!(tracker.update(put("a/1", one.to_value(), 9)), [], "it is as it was");
}

#[test]
fn an_instance_of_another_service_is_ignored_until_its_name_changes() {
    let mut tracker = tracker();
    let (ours, other) = (Descriptor::new("a", "b/1", "h:1"), Descriptor::new("a/b", "1", "h:1"));
    assert_eq!(tracker.update(put("a/b/1", other.to_value(), 5)), []);
    assert_eq!(tracker.update(put("a/b/1", "unreadable", 6)), [], "it belongs to the name in its key");
    assert_eq!(tracker.update(put("a/b/1", ours.to_value(), 7)), [event(ServiceEventKind::Added, &ours, 7)]);
    assert_eq!(tracker.update(put("a/b/1", other.to_value(), 8)), [event(ServiceEventKind::Removed, &ours, 8)]);
}

#[test]
fn an_instance_is_listed_once_if_its_id_changes_and_its_key_does_not() {
    let mut tracker = tracker();
    for id in ["1", "/1", "1/"] {
        tracker.update(put("a/1", Descriptor::new("a", id, "h").to_value(), 5));
        assert_eq!(tracker.instances().map(|instance| instance.id.clone()), [id]);
    }
}

#[test]
fn missed_changes_are_reported_in_revision_order_and_removals_last() {
    let mut tracker = tracker();
    let [one, two, moved, three] =
        [("1", "h:1"), ("2", "h:2"), ("2", "h:9"), ("3", "h:3")].map(|(id, address)| Descriptor::new("a", id, address));
    tracker.update(events(vec![Change::put(kv("a/1", one.to_value(), 5)), Change::put(kv("a/2", two.to_value(), 5))]));
    let kvs = vec![kv("a/2", moved.to_value(), 8), kv("a/3", three.to_value(), 7), kv("a/4", "unreadable", 9)];
    let reported = tracker.update(Update::Resync(Snapshot { revision: 20, kvs }));
    let modified = ServiceEvent { previous: Some(two), ..event(ServiceEventKind::Modified, &moved, 8) };
    assert_eq!(
        reported,
        [event(ServiceEventKind::Added, &three, 7), modified, event(ServiceEventKind::Removed, &one, 20)]
    );
    assert_eq!(tracker.instances().iter().map(|instance| instance.id.as_str()).collect::<Vec<_>>(), ["2", "3"]);
}

#[test]
fn failed_calls_to_an_instance_are_remembered_until_its_address_or_lease_changes() {
    let mut tracker = tracker();
    let write = |address: &str, version: &str, lease| {
        let instance = Descriptor::new("a", "1", address).with_metadata("version", version);
        events(vec![Change::put(KeyValue { lease, ..kv("a/1", instance.to_value(), 5) })])
    };
    let now = || SuspendAwareInstant::ZERO;
    let is_usable =
        |tracker: &InstanceTracker| tracker.instances().get(0).expect("one").health().is_usable(Chooser::Call, now);
    tracker.update(write("h:1", "1", 7));
    for (next, is_forgotten, what) in [
        (write("h:1", "2", 7), false, "its metadata has changed"),
        (write("h:1", "2", 7), false, "it was written again"),
        (write("h:2", "2", 7), true, "it has moved"),
        (write("h:2", "2", 8), true, "its process was started again"),
        (write("h:2", "3", 9), true, "its process was started again with other metadata"),
    ] {
        tracker.instances().get(0).expect("one").health().record_failure(now());
        tracker.update(next);
        assert_eq!(is_usable(&tracker), is_forgotten, "{what}");
    }
}

/// A step of the simulation, in etcd or in the watch.
#[derive(Clone, Debug)]
enum Step {
    /// Writes a key. Value 0 deletes it, 1 is malformed, 2 belongs to another service.
    Write {
        key: usize,
        value: u8,
    },
    /// The watch reports the changes since its last report: all of them, or coalesced to the newest of each key.
    Report {
        coalesced: bool,
    },
    /// The changes are lost, and the watch reports a snapshot instead.
    Resync,
    Connected(bool),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => (0..4usize, 0..6u8).prop_map(|(key, value)| Step::Write { key, value }),
        2 => any::<bool>().prop_map(|coalesced| Step::Report { coalesced }),
        1 => Just(Step::Resync),
        1 => any::<bool>().prop_map(Step::Connected),
    ]
}

/// The last key can belong to `a` or to `a/b`.
const KEYS: [(&str, &str); 4] = [("a/1", "1"), ("a/2", "2"), ("a/3", "3"), ("a/b/1", "b/1")];

fn value(key: usize, value: u8) -> Vec<u8> {
    match value {
        1 => b"unreadable".to_vec(),
        2 => Descriptor::new("other", KEYS[key].1, "h").to_value(),
        _ => Descriptor::new("a", KEYS[key].1, format!("h:{value}")).to_value(),
    }
}

/// Applies an event as a consumer would. Fails if the event contradicts what the consumer knows.
fn apply(known: &mut BTreeMap<String, Descriptor>, event: ServiceEvent) -> Result<(), TestCaseError> {
    let ServiceEvent { kind, info, previous, .. } = event;
    let before = match kind {
        ServiceEventKind::Removed => known.remove(&info.id),
        _ => known.insert(info.id.clone(), info.clone()),
    };
    match kind {
        ServiceEventKind::Added => prop_assert_eq!((before, previous), (None, None)),
        ServiceEventKind::Modified => {
            prop_assert!(before.is_some() && before.as_ref() != Some(&info));
            prop_assert_eq!(before, previous);
        }
        ServiceEventKind::Removed => prop_assert_eq!((before, previous), (Some(info), None)),
    }
    Ok(())
}

proptest! {
    #[test]
    fn applying_the_events_gives_the_state_of_etcd_whatever_was_missed(steps in prop::collection::vec(step(), 0..60)) {
        let (mut tracker, mut known) = (tracker(), BTreeMap::new());
        let mut store: BTreeMap<usize, (u8, i64)> = BTreeMap::new();
        let (mut revision, mut reported) = (1, 0);
        let mut unreported: Vec<Change> = Vec::new();
        for step in steps.into_iter().chain([Step::Report { coalesced: true }]) {
            let updates = match step {
                Step::Write { key, value: 0 } => {
                    if store.remove(&key).is_some() {
                        revision += 1;
                        let key = format!("/p/services/{}", KEYS[key].0).into_bytes();
                        unreported.push(Change::delete(key, revision));
                    }
                    continue;
                }
                Step::Write { key, value: written } => {
                    revision += 1;
                    store.insert(key, (written, revision));
                    unreported.push(Change::put(kv(KEYS[key].0, value(key, written), revision)));
                    continue;
                }
                Step::Report { coalesced } => {
                    let mut changes = std::mem::take(&mut unreported);
                    if coalesced {
                        let newest: BTreeMap<_, _> = changes.iter().map(|c| (c.key().to_vec(), c.revision())).collect();
                        changes.retain(|change| newest[change.key()] == change.revision());
                    }
                    changes.into_iter().map(|change| events(vec![change])).collect()
                }
                Step::Resync => {
                    unreported.clear();
                    let kvs = store.iter().map(|(&key, &(written, at))| kv(KEYS[key].0, value(key, written), at));
                    vec![Update::Resync(Snapshot { revision, kvs: kvs.collect() })]
                }
                Step::Connected(connected) => vec![Update::Connected(connected)],
            };
            for event in updates.into_iter().flat_map(|update| tracker.update(update)) {
                prop_assert!(event.revision >= reported, "in order");
                reported = event.revision;
                apply(&mut known, event)?;
            }
            if unreported.is_empty() {
                let stored = store.iter().filter(|(_, (written, _))| *written > 2);
                let stored: Vec<_> =
                    stored.map(|(&key, &(written, _))| Descriptor::new("a", KEYS[key].1, format!("h:{written}"))).collect();
                prop_assert_eq!(known.values().cloned().collect::<Vec<_>>(), stored.clone());
                prop_assert_eq!(tracker.instances().iter().map(|i| Descriptor::clone(i)).collect::<Vec<_>>(), stored);
            }
        }
    }
}
