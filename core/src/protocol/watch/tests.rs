use super::*;

impl Change {
    pub(crate) fn put(kv: KeyValue) -> Self {
        Self::Put { kv, prev_kv: None }
    }

    pub(crate) fn delete(key: Vec<u8>, revision: i64) -> Self {
        Self::Delete { key, revision, prev_kv: None }
    }
}

fn put(created: i64, revision: i64) -> Change {
    let (key, value) = (b"k".to_vec(), Vec::new());
    Change::put(KeyValue { key, value, create_revision: created, mod_revision: revision, version: 1, lease: 0 })
}

fn events(change: Change, coalesced: bool) -> Update {
    Update::Events { revision: change.revision(), changes: vec![change], coalesced, is_consistent: true }
}

/// A generation is the life of a key from its creation to its deletion. Its create revision identifies it.
#[test]
fn a_generation_of_a_key_is_gone_when_it_is_deleted_or_another_one_is_seen() {
    let deleted = Change::delete(b"k".to_vec(), 9);
    assert!(events(deleted, false).shows_key_gone(Some(5)));
    assert!(!events(put(5, 9), false).shows_key_gone(Some(5)), "put again by its owner");
    assert!(events(put(9, 9), true).shows_key_gone(Some(5)), "coalescing hid the delete, not the new generation");
    assert!(!events(put(9, 9), false).shows_key_gone(None), "any generation will do");
    assert!(!Update::Connected(false).shows_key_gone(Some(5)));
}

#[test]
fn the_delete_of_an_earlier_generation_from_a_lagging_member_is_ignored() {
    let deleted = Change::delete(b"k".to_vec(), 4);
    assert!(!events(deleted, false).shows_key_gone(Some(5)));
    assert!(!events(put(2, 3), false).shows_key_gone(Some(5)));
    assert!(!events(put(5, 5), false).shows_key_gone(Some(5)), "the put that creates this generation");
}

#[test]
fn a_snapshot_shows_whether_the_key_is_gone() {
    let snapshot = |kvs: Vec<KeyValue>| Update::Resync(Snapshot { revision: 20, kvs });
    let Change::Put { kv: same, .. } = put(5, 9) else { unreachable!() };
    let Change::Put { kv: other, .. } = put(9, 9) else { unreachable!() };
    assert!(snapshot(vec![]).shows_key_gone(Some(5)));
    assert!(snapshot(vec![other.clone()]).shows_key_gone(Some(5)));
    assert!(
        snapshot(vec![other]).shows_key_gone(Some(15)),
        "a cluster restored from a backup begins with lower revisions"
    );
    assert!(!snapshot(vec![same]).shows_key_gone(Some(5)));
}
