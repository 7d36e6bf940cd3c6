//! The copy of a configuration that its history keeps for a version: its keys and values in one string of bytes,
//! exactly as they are stored.
//!
//! Each key is a line `{length of the key} {length of the value} {key} {value}`. Nothing is escaped, so any bytes fit,
//! and a copy is hardly larger than its content.

pub(super) use crate::config::etcd::leaves::encode;
use crate::config::etcd::leaves::{Leaf, Leaves, expand_within_limits};
pub(super) use settings::report::digest;

/// None if the bytes are not a copy.
pub(super) fn decode(mut bytes: &[u8]) -> Option<Leaves> {
    let mut leaves = Leaves::new();
    while !bytes.is_empty() {
        let mut words = bytes.splitn(3, |byte| *byte == b' ');
        let mut length = || std::str::from_utf8(words.next()?).ok()?.parse::<usize>().ok();
        let (key_length, text_length) = (length()?, length()?);
        let (key, rest) = words.next()?.split_at_checked(key_length)?;
        let (text, rest) = rest.strip_prefix(b" ")?.split_at_checked(text_length)?;
        leaves.insert(key.to_vec(), Leaf::new(key, text, /* mod_revision */ 0));
        bytes = rest.strip_prefix(b"\n")?;
    }
    expand_within_limits(&mut leaves);
    Some(leaves)
}

/// The fuzz target: a copy that was read is the same after it was written again, and any keys make a document.
#[cfg(any(test, feature = "fuzz"))]
pub(crate) fn fuzz(input: &[u8]) {
    let Some(leaves) = decode(input) else { return };
    assert_eq!(decode(&encode(&leaves)).map(|again| encode(&again)), Some(encode(&leaves)));
    crate::config::etcd::leaves::StoredState { revision: 1, leaves: leaves.into() }.readable_document("/").to_yaml();
}

#[cfg(test)]
mod tests;
