use super::*;
use crate::config::manager::merge::tests::map;

fn document(text: &str, revision: i64) -> Option<Document> {
    Some(Document::new(map(text)).with_revision(revision))
}

fn change(text: &str, revision: i64) -> ConfigChange {
    ConfigChange { document: document(text, revision), revision, changed: Vec::new() }
}

fn known(text: &str, revision: i64) -> SourceState {
    let mut known = SourceState::default();
    assert!(known.on_load(0, document(text, revision)));
    known
}

#[test]
fn a_load_does_not_replace_a_change_that_arrived_during_it() {
    let mut known = known("{a: 1}", 5);
    let version = known.version();
    known.on_change(change("{a: 3}", 7), true);
    assert!(known.on_load(version, document("{a: 2}", 6)), "it is older, and that is known");
    assert_eq!(known.document().map(|document| document.values()), Some(map("{a: 3}")));
    assert!(known.on_load(version, document("{a: 4}", 8)));
    assert_eq!(known.document().map(|document| document.values()), Some(map("{a: 4}")));
    assert!(!known.on_load(version, None), "it is unknown which is newer");
}

#[test]
fn a_late_change_does_not_undo_a_save_unless_the_store_was_restored() {
    let mut known = known("{a: 1}", 5);
    known.on_change(change("{a: 1}", 5), true);
    known.on_save(&document("{a: 3}", 7).unwrap());
    known.on_change(change("{a: 2}", 6), true);
    assert_eq!(known.document().map(|document| document.values()), Some(map("{a: 3}")));
    known.on_change(change("{a: 3}", 7), true);
    known.on_change(change("{a: 0}", 2), true);
    assert_eq!(known.document().map(|document| document.values()), Some(map("{a: 0}")));
}

#[test]
fn a_deleted_base_is_kept_and_a_deleted_overlay_is_dropped() {
    let gone = || ConfigChange { revision: 9, ..ConfigChange::default() };
    let (mut base, mut overlay) = (known("{a: 1}", 5), known("{a: 2}", 5));
    base.on_change(gone(), true);
    overlay.on_change(gone(), false);
    assert_eq!((base.document().map(|base| base.values()), overlay.document()), (Some(map("{a: 1}")), None));
}
