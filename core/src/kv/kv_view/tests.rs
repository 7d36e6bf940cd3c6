use super::*;
use crate::protocol::watch::{Change, Snapshot, Update};

fn kv(key: &str, revision: i64) -> KeyValue {
    KeyValue {
        key: key.into(),
        value: Vec::new(),
        create_revision: revision,
        mod_revision: revision,
        version: 1,
        lease: 0,
    }
}

#[test]
fn a_view_shows_the_last_change_of_each_key_in_a_batch_as_one_new_version() {
    let (mut updater, mut map) = (KeyMapUpdater::default(), KeyMap::default());
    // The keys, the revision and the version.
    let mut state_after = |update| {
        updater.update(Ok(update));
        updater.apply(&mut map);
        let keys = String::from_utf8(map.keys.keys().flatten().copied().collect()).expect("UTF-8");
        (keys, map.progress().revision, map.progress().version)
    };
    let snapshot = |revision, kv| Update::Resync(Snapshot { revision, kvs: vec![kv] });
    assert_eq!(state_after(snapshot(5, kv("a", 4))), ("a".into(), 5, 1));
    assert_eq!(state_after(Update::Connected(false)), ("a".into(), 5, 1));
    let delete = |key: &str, revision| Change::delete(key.into(), revision);
    let changes = vec![delete("a", 6), Change::put(kv("b", 7)), Change::put(kv("a", 8)), delete("b", 9)];
    let batch = Update::Events { revision: 9, changes, coalesced: false, is_consistent: true };
    assert_eq!(state_after(batch), ("a".into(), 9, 2));
    assert_eq!(state_after(snapshot(10, kv("a", 8))), ("a".into(), 10, 2));
    assert_eq!(state_after(snapshot(20, kv("d", 15))), ("d".into(), 20, 3));
}
