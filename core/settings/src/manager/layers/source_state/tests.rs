use super::*;
use crate::manager::merge::tests::map;

const KEEP_IF_DELETED: bool = true;

fn document(text: &str, revision: i64) -> Option<Document> {
    Some(Document::new(map(text)).with_revision(revision))
}

fn change(text: &str, revision: i64) -> ConfigChange {
    ConfigChange { document: document(text, revision), revision, changed: Vec::new() }
}

fn loaded_state(text: &str, revision: i64) -> SourceState {
    let mut state = SourceState::default();
    assert!(state.on_load(0, document(text, revision)));
    state
}

#[test]
fn a_load_does_not_replace_a_change_that_arrived_during_it() {
    let mut state = loaded_state("{a: 1}", 5);
    let version = state.version();
    state.on_change(change("{a: 3}", 7), KEEP_IF_DELETED);
    assert!(state.on_load(version, document("{a: 2}", 6)), "the load is known to be older, so no reload");
    assert_eq!(state.document().map(|document| document.to_plain_map()), Some(map("{a: 3}")));
    assert!(state.on_load(version, document("{a: 4}", 8)));
    assert_eq!(state.document().map(|document| document.to_plain_map()), Some(map("{a: 4}")));
    assert!(!state.on_load(version, None), "it is unknown which is newer, so the source must be loaded again");
}

#[test]
fn a_late_change_does_not_undo_a_save_unless_the_store_was_restored() {
    let mut state = loaded_state("{a: 1}", 5);
    state.on_change(change("{a: 1}", 5), KEEP_IF_DELETED);
    assert!(state.on_save(state.version(), &document("{a: 3}", 7).unwrap()));
    state.on_change(change("{a: 2}", 6), KEEP_IF_DELETED);
    assert_eq!(state.document().map(|document| document.to_plain_map()), Some(map("{a: 3}")));
    state.on_change(change("{a: 3}", 7), KEEP_IF_DELETED);
    state.on_change(change("{a: 0}", 2), KEEP_IF_DELETED);
    assert_eq!(state.document().map(|document| document.to_plain_map()), Some(map("{a: 0}")));
}

/// The base is the main source of a configuration. An overlay is a source whose values override those of the base.
#[test]
fn a_deleted_base_is_kept_and_a_deleted_overlay_is_dropped() {
    let gone = || ConfigChange { revision: 9, ..ConfigChange::default() };
    let (mut base, mut overlay) = (loaded_state("{a: 1}", 5), loaded_state("{a: 2}", 5));
    base.on_change(gone(), KEEP_IF_DELETED);
    overlay.on_change(gone(), !KEEP_IF_DELETED);
    assert_eq!((base.document().map(|base| base.to_plain_map()), overlay.document()), (Some(map("{a: 1}")), None));
}

/// A change may have waited in the socket of a paused process.
#[test]
fn only_a_load_or_a_save_makes_a_source_younger_than_its_watch() {
    let long_ago = SuspendAwareInstant::now().minus(Duration::from_secs(1));
    let (alive, mut state) = (Arc::new(()), loaded_state("{a: 1}", 5));
    state.watch = Arc::downgrade(&alive);
    state.staleness = Some(Staleness::behind_since(long_ago));
    state.answered_at = Some(long_ago);
    state.on_change(change("{a: 2}", 6), KEEP_IF_DELETED);
    assert!(state.age() >= Some(Duration::from_secs(1)), "{:?}", state.age());
    state.on_load(state.version(), document("{a: 2}", 6));
    assert!(state.watch_stale_for() > state.age());
    state.answered_at = Some(long_ago);
    state.on_save(state.version(), &document("{a: 3}", 7).unwrap());
    assert!(state.watch_stale_for() > state.age());
}
