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

fn event(change: Change, is_consistent: bool) -> Update {
    Update::Events { revision: change.revision(), changes: vec![change], coalesced: !is_consistent, is_consistent }
}

#[test]
fn a_view_shows_only_states_that_existed() {
    let (mut updater, mut map) = (KeyMapUpdater::default(), KeyMap::default());
    let mut keys_after = |update| {
        updater.update(Ok(update));
        updater.apply(&mut map);
        (String::from_utf8(map.keys.keys().flatten().copied().collect()).expect("UTF-8"), map.progress().revision)
    };
    assert_eq!(keys_after(Update::Resync(Snapshot { revision: 5, kvs: vec![kv("a", 4)] })), ("a".into(), 5));
    assert_eq!(keys_after(event(Change::delete(b"a".to_vec(), 6), false)), ("a".into(), 5));
    assert_eq!(keys_after(Update::Connected(false)), ("a".into(), 5));
    assert_eq!(keys_after(event(Change::put(kv("b", 9)), true)), ("b".into(), 9));
    assert_eq!(keys_after(event(Change::put(kv("c", 10)), false)), ("b".into(), 9));
    assert_eq!(keys_after(Update::Resync(Snapshot { revision: 20, kvs: vec![kv("d", 15)] })), ("d".into(), 20));
}
