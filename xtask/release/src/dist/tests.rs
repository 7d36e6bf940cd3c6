use std::fs;
use std::path::Path;

use anyhow::{Result, anyhow};

use super::{CHECKSUMS_FILE, build_into_directory};

fn build(staging_dir: &Path) -> Result<()> {
    Ok(fs::write(staging_dir.join("gocore_etcd.tar.gz"), "new")?)
}

#[test]
fn other_files_in_the_directory_stay_and_get_no_checksum() {
    let out = tempfile::tempdir().expect("a directory");
    let read = |name: &str| fs::read_to_string(out.path().join(name)).expect("a file");
    fs::write(out.path().join("notes.txt"), "mine").expect("written");
    for _ in 0..2 {
        let files = build_into_directory(out.path(), build).expect("built");
        assert_eq!(files, ["gocore_etcd.tar.gz", CHECKSUMS_FILE].map(|name| out.path().join(name)));
    }
    build_into_directory(out.path(), |_| Err(anyhow!("no compiler"))).expect_err("the build fails");
    assert_eq!([read("notes.txt"), read("gocore_etcd.tar.gz")], ["mine", "new"]);
    assert_eq!(read(CHECKSUMS_FILE).lines().count(), 1);
    assert_eq!(fs::read_dir(out.path()).expect("the directory").count(), 3);
}

#[test]
fn the_checksums_of_other_files_are_not_replaced() {
    let out = tempfile::tempdir().expect("a directory");
    fs::write(out.path().join(CHECKSUMS_FILE), "0123  notes.txt\n").expect("written");
    let error = build_into_directory(out.path(), build).expect_err("refused");
    assert!(error.to_string().contains(CHECKSUMS_FILE), "{error}");
    assert_eq!(fs::read_to_string(out.path().join(CHECKSUMS_FILE)).expect("a file"), "0123  notes.txt\n");
}
