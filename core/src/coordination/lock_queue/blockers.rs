//! Watches the predecessors that a contender waits for: its blockers.
//!
//! A contender is a holder of a lock or leadership, or a waiter for it. It has one key in the queue.

use std::collections::HashMap;

use futures_util::future::{BoxFuture, FutureExt, select_all};

use crate::base::keyspace::direct_child_name;
use crate::protocol::kv_client::{KeyValue, Range};
use crate::protocol::watch::{Change, Update, Watches};

/// Up to this many predecessors get a watch each, so that a release wakes only those who wait for that key. For more,
/// one watch of the whole queue is cheaper.
const MAX_WATCHED_KEYS: usize = 32;

/// The watches of one waiting contender. They stay open between two reads of the queue, because a new watch may cost a
/// request.
pub(super) struct BlockerWatches<'a> {
    watches: &'a Watches,
    /// The key prefix of the queue.
    queue: &'a str,
    /// The create revision of the contender's own key.
    own_revision: i64,
    /// Each future completes when its key is gone.
    open: Vec<(KeyValue, BoxFuture<'a, ()>)>,
}

impl<'a> BlockerWatches<'a> {
    pub(super) fn new(watches: &'a Watches, queue: &'a str, own_revision: i64) -> Self {
        Self { watches, queue, own_revision, open: Vec::new() }
    }

    /// Waits until a blocker may have left, so that the queue must be read again. `blockers` is not empty, and was read
    /// at `read_revision`.
    pub(super) async fn wait(&mut self, blockers: Vec<KeyValue>, read_revision: i64) {
        if blockers.len() > MAX_WATCHED_KEYS {
            self.open.clear();
            let limit = blockers.len();
            drop(blockers);
            return Box::pin(self.wait_for_fewer_predecessors(limit)).await;
        }
        self.open.retain(|(watched, _)| blockers.contains(watched));
        for blocker in blockers {
            if self.open.iter().all(|(watched, _)| *watched != blocker) {
                let (watches, key, created) = (self.watches, blocker.key.clone(), blocker.create_revision);
                // "From now": the watch starts at the current revision, so etcd need not bring it up to date first.
                self.open.push((
                    blocker,
                    async move { watches.wait_until_gone_from_now(&key, read_revision, Some(created)).await }.boxed(),
                ));
            }
        }
        let ((), gone, _) = select_all(self.open.iter_mut().map(|(_, gone)| gone)).await;
        drop(self.open.swap_remove(gone));
    }

    /// Watches the whole queue until fewer than `limit` predecessors are left. 1 request for its snapshot.
    async fn wait_for_fewer_predecessors(&mut self, limit: usize) {
        let mut watch = self.watches.snapshot_and_watch(Range::prefix(self.queue));
        let (queue, own_revision) = (self.queue, self.own_revision);
        let is_predecessor =
            |kv: &KeyValue| kv.create_revision < own_revision && direct_child_name(queue.as_bytes(), &kv.key).is_some();
        let mut predecessors = HashMap::new();
        loop {
            match watch.next().await {
                Update::Resync(snapshot) => {
                    let kvs = snapshot.kvs.into_iter().filter(is_predecessor);
                    predecessors = kvs.map(|kv| (kv.key, kv.create_revision)).collect();
                }
                Update::Events { changes, .. } => {
                    for change in changes {
                        // A put with another create revision means that the key was deleted: the watch has
                        // merged the deletion and the put into one change.
                        let created = predecessors.get(change.key());
                        if !matches!(&change, Change::Put { kv, .. } if created == Some(&kv.create_revision)) {
                            predecessors.remove(change.key());
                        }
                    }
                }
                Update::Connected(_) => continue,
            }
            if predecessors.len() < limit {
                return;
            }
        }
    }
}
