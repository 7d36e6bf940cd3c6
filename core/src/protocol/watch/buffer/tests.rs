use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::base::monitoring::WatchMetrics;
use crate::protocol::kv_client::Range;
use crate::protocol::watch::Staleness;

const QUEUE_MAX_CHANGES: usize = 10;
const QUEUE_MAX_BYTES: usize = 1_000_000;

impl Queue {
    /// Pushes for a slow consumer, with these limits.
    fn push_within(&mut self, changes: Vec<Change>, max_changes: usize, max_bytes: usize) -> bool {
        self.push(changes);
        self.exceeds(max_changes, max_bytes) && self.shrink(max_changes, max_bytes)
    }
}

fn change(key: u8, revision: i64) -> Change {
    Change::delete(vec![key], revision)
}

#[test]
fn changes_come_out_a_revision_at_a_time() {
    let mut queue = Queue::default();
    queue.push_within(vec![change(1, 5), change(2, 5), change(1, 6)], QUEUE_MAX_CHANGES, 10_000);
    let first = BufferItem::Events {
        revision: 5,
        changes: vec![change(1, 5), change(2, 5)],
        coalesced: false,
        is_consistent: true,
    };
    assert_eq!(queue.take(), Some(first));
    assert_eq!(
        queue.take(),
        Some(BufferItem::Events { revision: 6, changes: vec![change(1, 6)], coalesced: false, is_consistent: true })
    );
    assert_eq!(queue.take(), None);
    assert_eq!(queue.bytes, 0);
}

#[test]
fn a_slow_consumer_gets_the_newest_state_of_each_key_marked_as_coalesced() {
    let mut queue = Queue::default();
    for revision in 1..=11 {
        queue.push_within(vec![change(revision as u8 % 2, revision)], QUEUE_MAX_CHANGES, QUEUE_MAX_BYTES);
    }
    assert_eq!(
        queue.take(),
        Some(BufferItem::Events { revision: 10, changes: vec![change(0, 10)], coalesced: true, is_consistent: false })
    );
    assert_eq!(
        queue.take(),
        Some(BufferItem::Events { revision: 11, changes: vec![change(1, 11)], coalesced: true, is_consistent: true })
    );
    queue.push_within(vec![change(1, 12)], QUEUE_MAX_CHANGES, QUEUE_MAX_BYTES);
    assert_eq!(
        queue.take(),
        Some(BufferItem::Events { revision: 12, changes: vec![change(1, 12)], coalesced: false, is_consistent: true })
    );
}

#[test]
fn an_overflow_requires_a_snapshot_and_frees_the_buffer() {
    let mut queue = Queue::default();
    for revision in 1..=100 {
        queue.push_within(vec![change(revision as u8, revision)], QUEUE_MAX_CHANGES, QUEUE_MAX_BYTES);
    }
    assert_eq!(queue.take(), Some(BufferItem::Discarded));
    assert_eq!((queue.bytes, queue.changes.len()), (0, 0));
}

#[test]
fn a_slow_consumer_is_reported_once_until_it_has_caught_up() {
    let mut queue = Queue::default();
    // Pushes these revisions, and returns those at which the consumer is reported as slow.
    let slow_reports = |queue: &mut Queue, revisions: std::ops::RangeInclusive<i64>| {
        revisions
            .filter(|revision| queue.push_within(vec![change(0, *revision)], QUEUE_MAX_CHANGES, QUEUE_MAX_BYTES))
            .collect::<Vec<_>>()
    };
    assert_eq!(slow_reports(&mut queue, 1..=10), [0i64; 0]);
    assert_eq!(slow_reports(&mut queue, 11..=100), [11]);
    while queue.take().is_some() {}
    assert_eq!(slow_reports(&mut queue, 101..=120), [111]);
}

#[test]
fn only_a_change_of_the_connection_state_is_reported() {
    let target =
        Target::new(Range::key("k"), false, Delivery::NewestState, Staleness::new(false), WatchMetrics::default());
    let last_reported_connected = Some(false);
    let buffer = Buffer::new(last_reported_connected, Arc::new(target));
    buffer.set_connected(false);
    assert_eq!(buffer.queue.lock().expect("not poisoned").take(), None);
    buffer.set_connected(true);
    assert_eq!(buffer.queue.lock().expect("not poisoned").take(), Some(BufferItem::Connected(true)));
}

#[tokio::test]
async fn the_watch_of_a_view_pauses_only_if_the_buffer_was_full_before_a_message() {
    let target = Target::new(Range::key("k"), false, Delivery::Batches, Staleness::new(false), WatchMetrics::default());
    let buffer = Buffer::new(None, Arc::new(target));
    let large = |revision| vec![Change::delete(vec![0; MAX_BYTES + 1], revision)];
    assert!(buffer.push(vec![change(0, 1)]).is_continue());
    assert!(buffer.push(large(2)).is_continue());
    assert!(matches!(buffer.take().await, BufferItem::Events { revision: 2, .. }));
    assert!(buffer.push(large(3)).is_continue());
    assert!(buffer.push(vec![change(0, 4)]).is_break());
    assert!(matches!(buffer.take().await, BufferItem::Events { revision: 4, changes, .. } if changes.len() == 2));
}

#[tokio::test]
async fn a_view_that_has_caught_up_is_current_when_it_has_applied_the_missed_changes() {
    let target = Target::new(Range::key("k"), false, Delivery::Batches, Staleness::new(false), WatchMetrics::default());
    target.is_stale_until_applied.store(true, Ordering::Relaxed);
    let buffer = Buffer::new(None, Arc::new(target));
    assert!(buffer.push(vec![change(0, 1)]).is_continue());
    buffer.mark_caught_up();
    buffer.set_disconnected_since(None);
    assert!(matches!(buffer.take().await, BufferItem::Events { revision: 1, .. }));
    assert!(!buffer.target.staleness.is_current());
    assert!(buffer.push(vec![change(0, 2)]).is_continue());
    assert!(matches!(buffer.take().await, BufferItem::Events { revision: 2, .. }));
    assert!(buffer.target.staleness.is_current());
}

proptest! {
    /// However slow the consumer is, it gets the newest state of every key, or a request to read a snapshot.
    #[test]
    fn the_newest_state_is_never_lost(keys in proptest::collection::vec((0u8..12, any::<bool>()), 1..200)) {
        let mut queue = Queue::default();
        let mut newest = BTreeMap::new();
        let mut seen = BTreeMap::new();
        let mut history = vec![BTreeMap::new()];
        let mut last = 0;
        let mut invalidated = false;
        for (revision, (key, takes)) in (1..).zip(keys) {
            newest.insert(vec![key], revision);
            history.push(newest.clone());
            queue.push_within(vec![change(key, revision)], 8, QUEUE_MAX_BYTES);
            prop_assert!(queue.changes.len() <= 8);
            while takes && !invalidated {
                match queue.take() {
                    Some(BufferItem::Events { revision, changes, is_consistent, .. }) => {
                        prop_assert!(revision > last);
                        last = revision;
                        seen.extend(changes.into_iter().map(|change| (change.key().to_vec(), change.revision())));
                        // The state is then the same as if each change had been received separately.
                        prop_assert!(!is_consistent || seen == history[revision as usize]);
                    }
                    Some(_) => invalidated = true,
                    None => break,
                }
            }
        }
        while let Some(taken) = queue.take() {
            match taken {
                BufferItem::Events { changes, .. } => {
                    seen.extend(changes.into_iter().map(|change| (change.key().to_vec(), change.revision())));
                }
                _ => {
                    invalidated = true;
                    break;
                }
            }
        }
        prop_assert!(invalidated || seen == newest);
    }
}
