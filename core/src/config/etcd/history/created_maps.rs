//! Tells from the history whether `set` has created a map.

use super::copy;
use super::log::Entry;
use super::record::MAX_MESSAGE_BYTES;
use crate::config::etcd::EtcdSource;
use crate::config::etcd::leaves::{Leaves, StoredState};
use crate::protocol::kv_client::KvClient;
use settings::created_map::{CreatedMap, list_around};
use settings::tree::letter_case::lower;
use settings::tree::path::Path;

impl EtcdSource {
    /// The map of `stored` at `keys`, if `set`s below it have created it. `own` is what the caller remembers. It holds
    /// unless a later recorded save may have written the map on purpose.
    pub(in crate::config::etcd) async fn map_created_by_set(
        &self,
        kv: &KvClient,
        stored: &StoredState,
        keys: Vec<String>,
        own: Option<CreatedMap>,
    ) -> Option<CreatedMap> {
        // A user need not be allowed to read the history. Any other cause also fails the save that follows.
        let Ok(log) = self.read_log(kv).await else { return own };
        let document = stored.readable_document(&self.prefix).raw();
        let list = list_around(&document, &keys);
        let mut writes = log.entries.iter().filter(|entry| may_have_written(entry, &keys, list));
        if let Some(own) = own {
            // The caller's own `set` may be among the changes by others.
            let is_by_others = |entry: &Entry| entry.record.as_ref().is_some_and(|it| it.others_revision.is_some());
            return writes.all(|entry| entry.revision <= own.revision || is_by_others(entry)).then_some(own);
        }
        if !log.is_newest(&copy::encode(&stored.leaves)) {
            return None;
        }
        let oldest_after_pruning = log.entries.first().filter(|oldest| oldest.version > 1);
        let leaves = match writes.next_back().or(oldest_after_pruning) {
            Some(entry) => self.read_version(kv, &log, entry.version).await.ok()?.leaves,
            None => Leaves::new(),
        };
        let former = StoredState { revision: 0, leaves: leaves.into() }.readable_document(&self.prefix).raw();
        CreatedMap::since(&former, &document, &keys, stored.revision)
    }
}

/// Whether a version may have written the map at `keys` on purpose, or moved it within `list`. That is any save but a
/// `set` or `unset` beside or below it.
fn may_have_written(entry: &Entry, keys: &[String], list: Option<&[String]>) -> bool {
    let action = entry.record.as_ref().map_or("", |record| record.action.as_str());
    // A longer action was cut off.
    let paths =
        action.strip_prefix("set ").or(action.strip_prefix("unset ")).filter(|_| action.len() < MAX_MESSAGE_BYTES);
    let with_dot = |names: String| lower(&names) + ".";
    let (map, list) = (with_dot(keys.join(".")), list.map(|list| with_dot(list.join("."))));
    let touches_map = |path: &str| {
        let path = with_dot(Path::parse(path).flat());
        map.starts_with(&path) || list.as_ref().is_some_and(|list| path.starts_with(list) && !path.starts_with(&map))
    };
    // A name may contain the separator.
    paths.is_none_or(|paths| touches_map(paths) || paths.split(", ").any(touches_map))
}
