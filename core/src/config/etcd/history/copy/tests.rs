//! The encoding of a configuration version's content in the history. A leaf is one stored value of the configuration.

use proptest::collection::{btree_map, vec};
use proptest::prelude::*;

use super::*;

proptest! {
    #[test]
    fn any_keys_and_values_round_trip(stored in btree_map(vec(any::<u8>(), 0..4), "[ \n0-9a\\[é]{0,6}", 0..5)) {
        let leaves = stored.iter().map(|(key, text)| (key.clone(), Leaf::new(key, text.as_bytes(), 0))).collect();
        prop_assert_eq!(decode(&encode(&leaves)), Some(leaves));
    }

    #[test]
    fn any_bytes_are_read_or_refused(bytes in "[ \n0-2a]{0,16}|18446744073709551615 1 a b\n") {
        if let Some(leaves) = decode(bytes.as_bytes()) {
            prop_assert!(encode(&leaves).len() <= bytes.len());
        }
    }
}

#[test]
fn the_format_is_stable() {
    let leaves = [(b"port".to_vec(), Leaf::new(b"port", b"80", 0))].into();
    assert_eq!(encode(&leaves), b"4 2 port 80\n");
    // SipHash-1-3 with 128 bits and a key of zeros.
    assert_eq!(digest(&encode(&leaves)), "089e3cc5a9e742e7aae0c8f13f46527d");
}
