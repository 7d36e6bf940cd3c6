//! Limits the length of all paths of a document together.
//!
//! Each path repeats the names of its parents, so those of a small document can fill the memory. Keys of etcd, the
//! reports of a watch and the errors of a program's type all write paths out.

use super::key_map::KeyMap;
use super::path::Node;

/// How deep maps and lists may be nested, in a document and in a YAML text.
pub const MAX_DEPTH: usize = 64;

/// How long the paths of a document may be together. etcd recommends requests of at most 10 MiB.
pub const MAX_PATH_BYTES: usize = 16 << 20;

/// How much of the path of a value in a list does not count. A list is stored under one key, however long it is.
const FREE_BYTES_IN_LIST: usize = 256;

/// How much the paths in a value count, if its own path has this length. Builds none of them.
pub fn path_bytes_in<N: Node>(value: &N, path_length: usize) -> usize {
    bytes_below(value, path_length + 1, 0, 0)
}

/// # Errors
/// Why the document is too large.
pub(crate) fn check_paths<N: Node>(root: &impl KeyMap<Value = N>) -> Result<(), String> {
    match bytes_of_entries(root, 0, 0, 0) {
        0..=MAX_PATH_BYTES => Ok(()),
        size => Err(format!(
            "the document is too large: its paths would have {size} bytes, because each repeats the names of its \
             parents; the limit is {} MiB",
            MAX_PATH_BYTES >> 20
        )),
    }
}

/// `length` is that of the path of the map, with a dot. `free` bytes of each path do not count.
fn bytes_of_entries<N: Node>(map: &impl KeyMap<Value = N>, length: usize, free: usize, depth: usize) -> usize {
    let sizes = map.pairs_from("").map(|(key, value)| bytes_of(value, length + key.len() + 1, free, depth + 1));
    sizes.fold(0, usize::saturating_add)
}

fn bytes_of<N: Node>(value: &N, length: usize, free: usize, depth: usize) -> usize {
    let is_leaf = value.entries().is_none_or(|entries| entries.pairs_from("").next().is_none());
    let own = if is_leaf { length.saturating_sub(free) } else { 0 };
    own.saturating_add(bytes_below(value, length, free, depth))
}

fn bytes_below<N: Node>(value: &N, length: usize, free: usize, depth: usize) -> usize {
    let of_item = |(at, item): (usize, &N)| {
        let digits = at.checked_ilog10().unwrap_or(0) as usize + 1;
        bytes_of(item, length + digits + 1, FREE_BYTES_IN_LIST, depth + 1)
    };
    match (value.entries(), value.items()) {
        // Such a document is refused for its depth.
        _ if depth > 2 * MAX_DEPTH => 0,
        (Some(entries), _) => bytes_of_entries(entries, length, free, depth),
        (_, items) => items.unwrap_or_default().iter().enumerate().map(of_item).fold(0, usize::saturating_add),
    }
}
