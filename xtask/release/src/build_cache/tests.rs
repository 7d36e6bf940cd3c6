use std::cell::Cell;
use std::fs;
use std::path::Path;

use anyhow::anyhow;

use super::build_if_changed;

/// Makes `dir/made` from the directory `dir/source`. Returns whether it was made now.
fn make(dir: &Path, settings: &str, outcome: Result<(), String>) -> (bool, Result<(), String>) {
    let (output, source, made_now) = (dir.join("made"), dir.join("source"), Cell::new(false));
    let result = build_if_changed(&output, &[source.to_str().expect("UTF-8")], settings, || {
        made_now.set(true);
        fs::write(&output, "")?;
        outcome.map_err(|why| anyhow!(why))
    });
    (made_now.get(), result.map_err(|error| format!("{error:#}")))
}

#[test]
fn it_is_rebuilt_only_when_an_input_has_changed() {
    let dir = tempfile::tempdir().expect("a directory");
    let inner = dir.path().join("source/inner");
    let (file, pycache) = (inner.join("file"), inner.join("__pycache__"));
    fs::create_dir_all(&pycache).expect("made");
    fs::write(&file, "1").expect("written");
    let made_now = |settings| make(dir.path(), settings, Ok(())).0;
    assert!(made_now("here"));
    assert!(!made_now("here"));
    // Writing the same content is not a change, and neither are files that a Python import creates.
    fs::write(&file, "1").expect("written");
    fs::write(pycache.join("file.pyc"), "").expect("written");
    assert!(!made_now("here"));

    fs::write(&file, "2").expect("written");
    assert!(made_now("here"), "another content");
    fs::rename(&file, inner.join("other")).expect("renamed");
    assert!(made_now("here"), "another name");
    assert!(made_now("there"), "other settings");
    fs::remove_file(dir.path().join("made")).expect("removed");
    assert!(made_now("there"), "it was deleted");
    assert!(!made_now("there"));
}

#[test]
fn the_result_of_a_failed_build_is_not_reused() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::create_dir(dir.path().join("source")).expect("made");
    assert_eq!(make(dir.path(), "", Ok(())), (true, Ok(())));
    let failed = Err("the disk is full".to_owned());
    assert_eq!(make(dir.path(), "other", failed.clone()), (true, failed));
    assert_eq!(make(dir.path(), "", Ok(())), (true, Ok(())));
}

#[test]
fn the_error_names_a_missing_source() {
    let dir = tempfile::tempdir().expect("a directory");
    let (made_now, result) = make(dir.path(), "", Ok(()));
    assert!(!made_now && result.is_err_and(|why| why.contains("/source: ")));
}
