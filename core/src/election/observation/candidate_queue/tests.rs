use proptest::prelude::*;

use super::*;
use crate::protocol::watch::Snapshot;

const QUEUE: &str = "/e/k/";

fn key(name: &str) -> Vec<u8> {
    format!("{QUEUE}{name}").into_bytes()
}

fn kv(name: &str, created: i64, modified: i64) -> KeyValue {
    let value = format!("{name}@{modified}").into_bytes();
    KeyValue { key: key(name), value, create_revision: created, mod_revision: modified, version: 1, lease: 0 }
}

fn put(name: &str, created: i64, modified: i64) -> Change {
    Change::put(kv(name, created, modified))
}

fn delete(name: &str, revision: i64) -> Change {
    Change::delete(key(name), revision)
}

fn events(changes: Vec<Change>) -> Update {
    let revision = changes.first().expect("a change").revision();
    Update::Events { revision, changes, coalesced: false, is_consistent: true }
}

fn snapshot(revision: i64, kvs: Vec<KeyValue>) -> Update {
    Update::Resync(Snapshot { revision, kvs })
}

fn candidates(kvs: Vec<KeyValue>) -> CandidateQueue {
    let mut candidates = CandidateQueue::new(QUEUE.to_owned());
    candidates.update(snapshot(100, kvs)).expect("the first leader is returned");
    candidates
}

#[test]
fn the_current_state_comes_first_even_without_a_leader() {
    let mut candidates = CandidateQueue::new(QUEUE.to_owned());
    assert_eq!(candidates.update(Update::Connected(true)), None);
    assert_eq!(candidates.update(snapshot(9, vec![])), Some(None));
    let mut candidates = CandidateQueue::new(QUEUE.to_owned());
    assert_eq!(candidates.update(snapshot(9, vec![kv("b", 5, 5), kv("a", 7, 7)])), Some(Some(kv("b", 5, 5))));
}

#[test]
fn the_oldest_candidate_leads_and_changes_of_waiters_are_not_reported() {
    let mut candidates = candidates(vec![]);
    assert_eq!(candidates.update(events(vec![put("b", 101, 101)])), Some(Some(kv("b", 101, 101))));
    assert_eq!(candidates.update(events(vec![put("a", 102, 102)])), None);
    assert_eq!(candidates.update(events(vec![put("a", 102, 103)])), None, "a waiter's value");
    assert_eq!(candidates.update(events(vec![put("b", 101, 104)])), Some(Some(kv("b", 101, 104))), "a proclamation");
    assert_eq!(candidates.update(events(vec![delete("b", 105)])), Some(Some(kv("a", 102, 103))));
    assert_eq!(candidates.update(events(vec![delete("a", 106)])), Some(None));
    assert_eq!(candidates.update(events(vec![delete("a", 107)])), None);
}

#[test]
fn a_leader_whose_key_is_recreated_moves_to_the_end_of_the_queue() {
    let mut candidates = candidates(vec![kv("a", 1, 1), kv("b", 2, 2)]);
    // Coalescing has hidden that the key was deleted in between.
    assert_eq!(candidates.update(events(vec![put("a", 110, 110)])), Some(Some(kv("b", 2, 2))));
    assert_eq!(candidates.update(events(vec![delete("b", 111)])), Some(Some(kv("a", 110, 110))));
}

#[test]
fn keys_of_longer_names_are_never_candidates() {
    let mut candidates = candidates(vec![kv("1/x", 1, 1), kv("", 2, 2), kv("/", 3, 3)]);
    assert_eq!(candidates.last_reported_leader, Some(None));
    assert_eq!(
        candidates.update(events(vec![put("1/y", 101, 101), put("c", 101, 101)])),
        Some(Some(kv("c", 101, 101)))
    );
    assert_eq!(candidates.update(events(vec![delete("1/y", 102), delete("1/x", 102)])), None);
    assert_eq!(candidates.candidates.len(), 1);
    assert_eq!(candidates.created.len(), 1);
}

#[test]
fn an_unchanged_resync_is_not_reported_and_one_of_a_restored_cluster_is() {
    let mut candidates = candidates(vec![kv("a", 50, 60), kv("b", 70, 70)]);
    assert_eq!(candidates.update(snapshot(200, vec![kv("a", 50, 60)])), None, "the leader is the same");
    assert_eq!(candidates.update(events(vec![delete("a", 201)])), Some(None), "the resync has removed b");
    assert_eq!(candidates.update(snapshot(20, vec![kv("z", 3, 3)])), Some(Some(kv("z", 3, 3))), "a lower revision");
}

#[test]
fn no_leader_is_reported_between_coalesced_changes() {
    let mut candidates = candidates(vec![kv("a", 1, 1)]);
    let coalesced = |changes, is_consistent| Update::Events { revision: 110, changes, coalesced: true, is_consistent };
    // c led from revision 105 and resigned at 107; coalescing has hidden its put. d did not lead before 107.
    assert_eq!(candidates.update(coalesced(vec![delete("a", 105)], false)), None, "there was always a leader");
    assert_eq!(candidates.update(coalesced(vec![put("d", 106, 106)], false)), None);
    assert_eq!(candidates.update(coalesced(vec![delete("c", 107)], true)), Some(Some(kv("d", 106, 106))));
}

/// Simulates etcd with a few candidates, one revision at a time: produces the events and records who led.
#[derive(Default)]
struct Store {
    keys: BTreeMap<Vec<u8>, KeyValue>,
    revision: i64,
}

impl Store {
    fn put_or_delete(&mut self, name: u8, is_delete: bool) -> Change {
        let name = if name == 0 { "deep/er".to_owned() } else { name.to_string() };
        self.revision += 1;
        let key = key(&name);
        if is_delete {
            self.keys.remove(&key);
            return Change::delete(key, self.revision);
        }
        let created = self.keys.get(&key).map_or(self.revision, |kv| kv.create_revision);
        let put = kv(&name, created, self.revision);
        self.keys.insert(key, put.clone());
        Change::put(put)
    }

    fn snapshot(&self) -> Update {
        snapshot(self.revision, self.keys.values().cloned().collect())
    }

    fn leader(&self) -> Option<KeyValue> {
        let candidates = self.keys.values().filter(|kv| kv.key != key("deep/er"));
        candidates.min_by_key(|kv| kv.create_revision).cloned()
    }
}

proptest! {
    /// Events may arrive one by one, coalesced, or replaced by a snapshot. In each case the reported leaders did lead,
    /// in that order and without repetitions, and the last one is the current leader.
    #[test]
    fn leaders_are_reported_in_the_order_in_which_they_led(
        steps in proptest::collection::vec((0u8..5, proptest::bool::weighted(0.4), 0u8..10), 1..150)
    ) {
        let mut store = Store::default();
        let mut candidates = CandidateQueue::new(QUEUE.to_owned());
        let mut led = vec![None];
        let mut reported = vec![candidates.update(store.snapshot()).expect("the present state")];
        // The newest change of each key, while the consumer does not read.
        let mut unread: Vec<Change> = Vec::new();
        for (name, is_delete, delivery) in steps {
            let change = store.put_or_delete(name, is_delete);
            if led.last() != Some(&store.leader()) {
                led.push(store.leader());
            }
            unread.retain(|older| older.key() != change.key());
            unread.push(change);
            match delivery {
                0..3 => {}
                3 => {
                    unread.clear();
                    reported.extend(candidates.update(store.snapshot()));
                }
                _ => {
                    let last = unread.len() - 1;
                    for (n, change) in unread.drain(..).enumerate() {
                        let (revision, is_consistent) = (change.revision(), n == last);
                        let update = Update::Events { revision, changes: vec![change], coalesced: last > 0, is_consistent };
                        reported.extend(candidates.update(update));
                    }
                    prop_assert_eq!(reported.last().cloned(), Some(store.leader()));
                }
            }
        }
        reported.extend(candidates.update(store.snapshot()));
        prop_assert_eq!(reported.last().cloned(), Some(store.leader()));
        prop_assert!(reported.windows(2).all(|pair| pair[0] != pair[1]));
        let mut led = led.iter();
        prop_assert!(reported.iter().all(|reported| led.any(|led| led == reported)), "in the order in which they led");
        let tokens: Vec<_> = reported.iter().flatten().map(|kv| kv.create_revision).collect();
        prop_assert!(tokens.is_sorted(), "never an older one");
    }
}
