use std::os::unix::fs::PermissionsExt;

use super::*;
use crate::protocol::kv_client::KeyValue;

fn file(directory: &Path, endpoint: &str) -> CacheFile {
    let (cluster, prefix) = (endpoint.to_owned(), "/a/services/b c/".to_owned());
    CacheFile::new(directory, CacheIdentity { cluster, prefix, manager: None })
}

fn snapshot(size: usize) -> Snapshot {
    let key = b"/a/services/b c/1".to_vec();
    let kv = KeyValue { key, value: vec![b'x'; size], create_revision: 3, mod_revision: 3, version: 1, lease: 0 };
    Snapshot { revision: 5, kvs: vec![kv] }
}

#[test]
fn only_the_owner_can_read_a_file_and_each_cluster_has_its_own() {
    let directory = tempfile::tempdir().unwrap();
    let subdirectory = directory.path().join("new");
    let (one, other) = (file(&subdirectory, "one"), file(&subdirectory, "other"));
    assert_eq!(one.read(), Ok(None));
    assert!(!one.touch(Duration::ZERO).unwrap());
    one.write(snapshot(1), Duration::ZERO).unwrap();
    let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!((mode(&subdirectory), mode(&one.path())), (0o700, 0o600));
    assert_eq!(one.read().unwrap().unwrap().0, snapshot(1));
    assert_eq!(other.read(), Ok(None));
    fs::copy(one.path(), other.path()).unwrap();
    assert!(other.read().unwrap_err().contains("other endpoints"));
    one.remove().unwrap();
    one.remove().unwrap();
    assert_eq!(one.read(), Ok(None));
}

#[test]
fn a_snapshot_that_is_too_large_is_not_written_and_removes_the_previous_one() {
    let directory = tempfile::tempdir().unwrap();
    let file = file(directory.path(), "one");
    file.write(snapshot(1), Duration::ZERO).unwrap();
    assert!(file.write(snapshot(MAX_BYTES), Duration::ZERO).unwrap_err().to_string().contains("more than the limit"));
    assert_eq!(file.read(), Ok(None));
}

#[test]
fn the_age_counts_from_when_the_content_was_last_the_newest() {
    let directory = tempfile::tempdir().unwrap();
    let file = file(directory.path(), "one");
    file.write(snapshot(1), Duration::ZERO).unwrap();
    let day = Duration::from_secs(24 * 60 * 60);
    let yesterday = wall_clock() - day;
    File::open(file.path()).unwrap().set_modified(yesterday).unwrap();
    assert!(file.read().unwrap().unwrap().1 >= day);
    assert!(file.touch(Duration::ZERO).unwrap());
    assert!(file.read().unwrap().unwrap().1 < day);
    // The temporary file of a killed program is removed, but not that of a running one.
    for (name, time) in [("old", yesterday), ("new", wall_clock())] {
        let path = directory.path().join(format!(".{}{name}.tmp", file.name));
        File::create(path).unwrap().set_modified(time).unwrap();
    }
    file.remove_stale_temp_files().unwrap();
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 2);
}
