use proptest::prelude::*;

use super::*;

fn identity() -> CacheIdentity {
    let (cluster, prefix) = ("http://127.0.0.1:2379".to_owned(), "/a/config/b/".to_owned());
    CacheIdentity { cluster, prefix, manager: None }
}

fn snapshot(values: &[(String, Vec<u8>, i64)]) -> Snapshot {
    let kvs = values.iter().map(|(key, value, revision)| KeyValue {
        key: format!("/a/config/b/{key}").into_bytes(),
        value: value.clone(),
        create_revision: *revision,
        mod_revision: *revision,
        version: 1,
        lease: 0,
    });
    Snapshot { revision: 7, kvs: kvs.collect() }
}

proptest! {
    #[test]
    fn a_file_round_trips_and_a_damaged_one_is_refused(
        values in prop::collection::vec((".{0,8}", prop::collection::vec(any::<u8>(), 0..8), any::<i64>()), 0..4),
        at in any::<prop::sample::Index>(),
        change in 1..=u8::MAX,
    ) {
        let snapshot = snapshot(&values);
        let file = encode(&identity(), snapshot.clone());
        prop_assert_eq!(decode(&identity(), &file), Ok(snapshot));
        let at = at.index(file.len());
        prop_assert!(decode(&identity(), &file[..at]).is_err());
        let mut damaged = file;
        damaged[at] ^= change;
        prop_assert!(decode(&identity(), &damaged).is_err());
    }

    #[test]
    fn arbitrary_bytes_with_a_valid_checksum_cause_no_panic(content in prop::collection::vec(any::<u8>(), 0..64)) {
        let file = [VERSION, &checksum(&content).to_le_bytes(), &content].concat();
        prop_assert!(decode(&identity(), &file).is_err());
    }
}

#[test]
fn a_file_of_another_cluster_range_or_version_is_refused_with_the_reason() {
    let file = encode(&identity(), snapshot(&[]));
    let error_after = |change: fn(&mut CacheIdentity)| {
        let mut identity = identity();
        change(&mut identity);
        decode(&identity, &file).unwrap_err()
    };
    assert!(error_after(|identity| identity.cluster.push('1')).contains("other endpoints"));
    assert!(error_after(|identity| identity.prefix.push('1')).contains("other keys"));
    assert!(error_after(|identity| identity.manager = Some(String::new())).contains("other keys"));
    assert!(decode(&identity(), b"gocore_etcd cache 2\n...").unwrap_err().contains("another version"));
}
