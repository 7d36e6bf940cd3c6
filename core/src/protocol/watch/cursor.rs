//! The position of a watch: what it has seen, what a response of the server means, and where to resume. No I/O.

use super::seen_changes::digest_of;
use super::{Change, ResyncCause};
use crate::protocol::kv_client::StoreRevision;
use crate::transport::ServerFeatures;
use crate::transport::wire::WatchResponse;

/// A response of the server to one watch, decoded.
#[derive(Clone, Debug, Default)]
pub(super) struct Message {
    /// The cluster id. 0 if unknown, as is the term: etcd's gRPC proxy omits both from some responses.
    pub(super) cluster: u64,
    /// The raft term. It decreases only when the store is restored from a backup.
    pub(super) term: u64,
    pub(super) revision: i64,
    pub(super) canceled: bool,
    pub(super) compact_revision: i64,
    pub(super) created: bool,
    pub(super) events: Vec<Change>,
    /// Whether this is the answer to a progress request, which is for the whole stream.
    pub(super) is_stream_progress: bool,
}

impl From<WatchResponse> for Message {
    /// Ignores events of an unknown type or without a key.
    fn from(response: WatchResponse) -> Self {
        let is_stream_progress = response.is_stream_progress();
        let WatchResponse { header, created, canceled, compact_revision, events, .. } = response;
        let (cluster, term, revision) =
            header.map_or((0, 0, 0), |header| (header.cluster_id, header.raft_term, header.revision));
        let events = events.into_iter().filter_map(|event| {
            let prev_kv = event.prev_kv.map(|kv| Box::new(kv.into()));
            match (event.kind, event.kv?) {
                (0, kv) => Some(Change::Put { kv: kv.into(), prev_kv }),
                (1, kv) => Some(Change::Delete { key: kv.key.to_vec(), revision: kv.mod_revision, prev_kv }),
                _ => None,
            }
        });
        Self {
            cluster,
            term,
            revision,
            canceled,
            compact_revision,
            created,
            events: events.collect(),
            is_stream_progress,
        }
    }
}

/// What to do about a message.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// New changes, in revision order; may be empty.
    Deliver(Vec<Change>),
    /// The watch started at the current revision, and the store has changed since the revision that the consumer knows.
    /// Read a snapshot once, then continue.
    ChangedBeforeStart,
    /// The next changes are not available any more.
    Gone(ResyncCause),
    /// The start revision is compacted, but no change that is still to come. Create the watch again.
    StartLater,
    /// The store has not reached the user's start revision. Create the watch again, at the store's revision: etcd reports
    /// no progress for a stream with a watch that starts in the future.
    StartInFuture,
    /// The member lacks something that was seen. It lags, or the store was restored: [`Cursor::confirm`] tells.
    MemberBehind,
    /// The server ended this watch for another reason: resume it.
    CanceledByServer,
}

/// What a message shows of the store's changes at the revisions that were seen.
#[derive(PartialEq, Eq)]
enum History {
    /// Nothing in the message contradicts what was seen.
    Consistent,
    /// The store has other changes there. So it was restored from a backup, and has passed these revisions again.
    Diverged,
}

#[derive(Clone, Debug)]
pub(super) struct Cursor {
    /// The first revision that was not seen yet. For a watch that starts at the current revision, it has no meaning
    /// until the watch has started.
    next: i64,
    /// From this revision until `next`, only the stream's progress has shown that the range has not changed.
    quiet_from: i64,
    /// Whether to resume at the revision before `quiet_from`.
    starts_early: bool,
    /// Whether the user chose `next` and nothing has arrived since. The store may not have reached that revision yet.
    may_be_in_future: bool,
    /// The store's revision, while the server's watch starts there because `next` is in the future.
    waits_from: Option<i64>,
    /// For a watch that starts at the current revision, until it has started: the revision up to which the consumer
    /// knows the state.
    known_before_start: Option<i64>,
    /// Whether a member whose revision is below the start revision may merely be lagging.
    may_lag: bool,
    /// The id of the cluster, or 0 if unknown. Revisions of different clusters cannot be compared.
    cluster: u64,
    /// The highest raft term seen.
    term: u64,
    /// The digest of a put at the revision before `quiet_from`, if one was seen. etcd repeats it when the watch resumes.
    last_put: Option<u64>,
    /// Whether the watch has resumed, and etcd has yet to repeat that put.
    awaits_last_put: bool,
    /// Whether to ask for fragments, see `fragments.rs`.
    pub(super) wants_fragments: bool,
}

/// None for a delete, which old servers do not repeat if its revision is compacted.
fn digest_of_put(change: &Change) -> Option<u64> {
    let Change::Put { kv, .. } = change else { return None };
    Some(digest_of(kv))
}

impl Cursor {
    /// Starts at `revision`, inclusive.
    pub(super) fn new(revision: i64) -> Self {
        // To the server, zero means the current revision, which would leave a gap.
        Self {
            next: revision.max(1),
            quiet_from: revision.max(1),
            starts_early: false,
            may_be_in_future: false,
            waits_from: None,
            known_before_start: None,
            may_lag: true,
            cluster: 0,
            term: 0,
            last_put: None,
            awaits_last_put: false,
            wants_fragments: false,
        }
    }

    /// Starts after a read. Detects if the read came from another cluster.
    pub(super) fn after(read: StoreRevision) -> Self {
        Self { cluster: read.cluster, ..Self::new(read.revision.saturating_add(1)) }
    }

    /// As [`Cursor::new`], for a revision chosen by the user, which the store may not have reached yet.
    pub(super) fn at_user_revision(revision: i64) -> Self {
        Self { may_be_in_future: true, ..Self::new(revision) }
    }

    /// Starts at the current revision. `known` is the revision up to which the consumer knows the state.
    ///
    /// This avoids a delay. If a watch starts at a past revision, etcd sends its missed events in a loop that runs
    /// every 100 ms, and no newer events until then. A watch from the current revision gets its events at once. If the
    /// store changed after `known`, that costs one read.
    pub(super) fn at_current_revision(known: i64) -> Self {
        Self { known_before_start: Some(known), ..Self::new(1) }
    }

    /// The revision to start or resume from. None means the current revision.
    ///
    /// A watch resumes at the last revision that etcd has sent to it, and ignores the events of that revision. What etcd
    /// sends until `next` then shows whether the store was restored. It also avoids a start at a revision that is
    /// compacted later, whose delete old servers drop.
    pub(super) fn start_revision(&self) -> Option<i64> {
        let start = (self.quiet_from - i64::from(self.starts_early)).max(1);
        self.known_before_start.is_none().then_some(self.waits_from.unwrap_or(start))
    }

    /// Whether no change up to `revision` is still to come.
    pub(super) fn has_seen(&self, revision: i64) -> bool {
        revision < self.next
    }

    /// After [`Step::Deliver`] with changes: the digest of their last put, if that is at their last revision.
    pub(super) fn last_put(&self) -> Option<u64> {
        self.last_put
    }

    /// Records that the start revision was read so long ago that every member has reached it, unless the store was
    /// restored.
    pub(super) fn expect_no_lag(&mut self) {
        self.may_lag = false;
    }

    /// Whether the store has everything that was seen, as a linearizable read shows. If so, a member that is behind it
    /// only lags.
    pub(super) fn confirm(&mut self, read: StoreRevision) -> bool {
        self.may_lag = !self.is_other_cluster(read.cluster) && !self.is_ahead_of(read.revision, read.term);
        self.may_lag
    }

    fn is_other_cluster(&self, cluster: u64) -> bool {
        self.cluster != 0 && cluster != 0 && self.cluster != cluster
    }

    /// Whether a store at this revision and term lacks something that was seen.
    fn is_ahead_of(&self, revision: i64, term: u64) -> bool {
        let lacks_what_was_seen = revision.saturating_add(1) < self.next && !self.may_be_in_future;
        lacks_what_was_seen || (1..self.term).contains(&term)
    }

    /// Compares the message with what was seen, and updates `awaits_last_put`. After each creation, etcd must repeat
    /// the last put, and must report no change at the revisions that were quiet.
    fn check_history(&mut self, message: &Message) -> History {
        if message.created {
            self.awaits_last_put = self.last_put.is_some();
            return History::Consistent;
        }
        let seen = self.quiet_from - 1;
        let quiet = self.quiet_from..self.next;
        let has_reached_it = message.events.last().map_or(message.revision, Change::revision) >= seen;
        let mut repeated = message.events.iter().filter(|change| change.revision() == seen);
        // Only the first message that reaches that revision must have the put, so only it clears the flag.
        let lacks_last_put = has_reached_it
            && std::mem::take(&mut self.awaits_last_put)
            && !repeated.any(|change| digest_of_put(change) == self.last_put);
        let has_unseen_change = message.events.iter().any(|change| quiet.contains(&change.revision()));
        if lacks_last_put || has_unseen_change { History::Diverged } else { History::Consistent }
    }

    /// etcd has ended the watch, because it only has the changes from `first` on.
    fn compacted(&mut self, first: i64, server: ServerFeatures) -> Step {
        let loses_nothing = first < self.next || (first == self.next && server.keeps_compacted_delete);
        match self.start_revision() {
            // This cannot be about our start, and the same creation could get the same answer at once.
            Some(start) if first <= start => Step::CanceledByServer,
            Some(_) if loses_nothing => {
                self.waits_from = (first < self.quiet_from).then_some(first);
                self.quiet_from = first.max(self.quiet_from);
                self.starts_early = false;
                self.last_put = None;
                Step::StartLater
            }
            _ => Step::Gone(ResyncCause::Compacted),
        }
    }

    /// Everything up to `revision` was seen, and the watch resumes there.
    fn move_to(&mut self, revision: i64, last_put: Option<u64>) {
        self.next = revision.saturating_add(1);
        self.quiet_from = self.next;
        self.starts_early = true;
        self.last_put = last_put;
        self.may_be_in_future = false;
        self.waits_from = None;
    }

    /// Handles a cancellation first. Any other message moves the position only if it continues what was seen.
    pub(super) fn step(&mut self, message: Message, server: ServerFeatures) -> Step {
        if message.canceled {
            return match message.compact_revision {
                ..=0 => Step::CanceledByServer,
                first => self.compacted(first, server),
            };
        }
        if self.is_other_cluster(message.cluster) {
            return Step::Gone(ResyncCause::OtherCluster);
        }
        // If the member is behind and no lag is expected, the store may have been restored. A read must decide.
        if !self.may_lag && message.created && self.is_ahead_of(message.revision, message.term) {
            return Step::MemberBehind;
        }
        if self.check_history(&message) == History::Diverged {
            return Step::Gone(ResyncCause::Restored);
        }
        self.may_lag = false;
        // The start is no longer in the future once the store has reached the revision before it.
        self.may_be_in_future &= message.revision.saturating_add(1) < self.next;
        if message.cluster != 0 {
            self.cluster = message.cluster;
        }
        self.term = self.term.max(message.term);
        if message.created {
            return self.on_created(message.revision);
        }
        if message.events.is_empty() {
            self.on_progress(&message);
        }
        Step::Deliver(self.take_new_events(message.events))
    }

    /// The server has created the watch, while its store was at `revision`.
    fn on_created(&mut self, revision: i64) -> Step {
        // A watch from the current revision learns here where it starts.
        if let Some(known) = self.known_before_start.take() {
            self.move_to(revision, None);
            let has_gap = revision > known;
            return if has_gap { Step::ChangedBeforeStart } else { Step::Deliver(Vec::new()) };
        }
        if self.may_be_in_future && self.waits_from.is_none() {
            self.waits_from = Some(revision.max(1));
            return Step::StartInFuture;
        }
        // If the store has reached the start, that may be the compacted revision itself.
        self.starts_early |= revision < self.quiet_from;
        Step::Deliver(Vec::new())
    }

    /// A progress notification says that everything up to its revision was seen. The stream's notifications move only
    /// `next`. The watch's own are rare, and also move the revision at which it resumes, which limits how much history
    /// etcd reads then.
    fn on_progress(&mut self, message: &Message) {
        if message.is_stream_progress {
            self.next = self.next.max(message.revision.saturating_add(1));
        } else if message.revision >= self.quiet_from.max(self.next - 1) {
            self.move_to(message.revision, None);
        }
    }

    /// Returns the events that were not seen yet, in revision order, and moves past them.
    fn take_new_events(&mut self, mut events: Vec<Change>) -> Vec<Change> {
        events.retain(|change| change.revision() >= self.next);
        events.sort_by_key(Change::revision);
        if let Some(last) = events.last() {
            let mut newest = events.iter().rev().take_while(|change| change.revision() == last.revision());
            self.move_to(last.revision(), newest.find_map(digest_of_put));
        }
        events
    }
}

#[cfg(test)]
mod tests;
