//! Selects keys (one key, a prefix, an interval) and how they are read. Invalid ranges are refused before anything is
//! sent.

use super::Listing;
use crate::error::{Error, Result};
use crate::keyspace::prefix_end;
use crate::wire::{DeleteRangeRequest, RangeRequest, SortOrder, SortTarget};

/// Which keys to read or delete, and how to read them.
///
/// A large range is read in pages, all at the same revision:
///
/// ```
/// # use gocore_etcd_core::{Kv, Range, Result};
/// # async fn example(kv: Kv) -> Result<()> {
/// let mut next = Some(Range::prefix("/jobs/").limit(1000));
/// while let Some(range) = next {
///     let page = kv.list(range.clone()).await?;
///     println!("{} jobs", page.kvs.len());
///     next = range.next_page(&page)?;
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Range {
    pub(crate) key: Vec<u8>,
    pub(crate) end: Vec<u8>,
    limit: u32,
    revision: i64,
    keys_only: bool,
    count_only: bool,
    order: Order,
    descending: bool,
    max_create_revision: i64,
    serializable: bool,
}

/// The order of the keys in a response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Order {
    /// By key, ascending.
    #[default]
    Key,
    /// Oldest creation first.
    OldestCreated,
    /// Newest creation first.
    NewestCreated,
}

impl Range {
    /// A single key.
    pub fn key(key: impl Into<Vec<u8>>) -> Self {
        Self::between(key, Vec::new())
    }

    /// Every key that begins with `prefix`. An empty prefix selects all keys.
    pub fn prefix(prefix: impl Into<Vec<u8>>) -> Self {
        let prefix = prefix.into();
        if prefix.is_empty() {
            return Self::between([0], [0]);
        }
        let end = prefix_end(&prefix);
        Self::between(prefix, end)
    }

    /// The keys from `first` up to but not including `end`. As in etcd, an empty `end` selects only the key `first`,
    /// and the `end` `[0]` selects all keys from `first` on.
    pub fn between(first: impl Into<Vec<u8>>, end: impl Into<Vec<u8>>) -> Self {
        Self {
            key: first.into(),
            end: end.into(),
            limit: 0,
            revision: 0,
            keys_only: false,
            count_only: false,
            order: Order::Key,
            descending: false,
            max_create_revision: 0,
            serializable: false,
        }
    }

    /// Returns at most this many keys; 0 is no limit. [`Listing::more`] says whether there are more, and
    /// [`Range::next_page`] selects them.
    pub fn limit(mut self, limit: u32) -> Self {
        self.limit = limit;
        self
    }

    /// Reads the state at this revision; 0 is the current one.
    pub fn at_revision(mut self, revision: i64) -> Self {
        self.revision = revision;
        self
    }

    /// Reads the keys without their values.
    pub fn keys_only(mut self) -> Self {
        self.keys_only = true;
        self
    }

    /// Reads only the number of keys.
    pub fn count_only(mut self) -> Self {
        self.count_only = true;
        self
    }

    /// Sorts the keys in this order.
    pub fn order(mut self, order: Order) -> Self {
        (self.order, self.descending) = (order, false);
        self
    }

    /// Sorts by key, descending. Replaces an [`order`](Range::order) that was set before, and is replaced by one that
    /// is set later.
    pub fn descending(mut self) -> Self {
        (self.order, self.descending) = (Order::Key, true);
        self
    }

    /// Only keys created at or before this revision.
    pub fn created_until(mut self, revision: i64) -> Self {
        self.max_create_revision = revision;
        self
    }

    /// Lets any member answer from its own data, without consulting the others (a serializable read). This also works
    /// while the cluster has no quorum. The response may be older than the last write: it shows the store as it was at
    /// [`Listing::revision`]. In a transaction, this has an effect only if the transaction consists of such reads.
    pub fn serializable(mut self) -> Self {
        self.serializable = true;
        self
    }

    /// The range of the next page, after `page` was read with this range and a [`limit`](Range::limit). None after the
    /// last page. All pages are of the revision of the first one.
    ///
    /// [`Listing::count`] of a later page counts the keys from that page on.
    ///
    /// # Errors
    /// InvalidArgument if the range is sorted by creation, because etcd can only continue after a key; or if `page` was
    /// read with another range.
    pub fn next_page(&self, page: &Listing) -> Result<Option<Self>> {
        const OP: &str = "range.next_page";
        let Some(last) = page.kvs.last().filter(|_| page.more) else { return Ok(None) };
        if self.order != Order::Key {
            return Err(Error::invalid(OP, "order", "only a range that is sorted by key has pages"));
        }
        // Each page shortens the range, so that reading in pages ends, whatever the server answers.
        if !self.contains(&last.key) {
            return Err(Error::invalid(OP, "page", "is not a page of this range"));
        }
        let mut next = self.clone();
        match self.descending {
            true => next.end.clone_from(&last.key),
            false => next.key = [last.key.as_slice(), &[0]].concat(),
        }
        // Keep a revision that the range names: the listing always has the store's current revision.
        if next.revision == 0 {
            next.revision = page.revision;
        }
        Ok(Some(next))
    }

    fn contains(&self, key: &[u8]) -> bool {
        let is_before_end = self.end == [0] || key < self.end.as_slice();
        if self.end.is_empty() { key == self.key } else { key >= self.key.as_slice() && is_before_end }
    }

    pub(crate) fn revision(&self) -> i64 {
        self.revision
    }

    pub(crate) fn check(&self, op: &'static str) -> Result<()> {
        check_key(op, &self.key)?;
        if self.revision < 0 {
            return Err(Error::invalid(op, "revision", "must not be negative"));
        }
        check_end(op, &self.key, &self.end)
    }

    /// As [`Range::check`], for a delete, which etcd can only do for all keys of a range as they are now.
    pub(crate) fn check_delete(&self, op: &'static str) -> Result<()> {
        self.check(op)?;
        let given = [
            ("limit", self.limit > 0),
            ("revision", self.revision > 0),
            ("created_until", self.max_create_revision > 0),
            ("count_only", self.count_only),
        ];
        match given.into_iter().find(|(_, given)| *given) {
            Some((name, _)) => Err(Error::invalid(op, name, "cannot restrict a delete")),
            None => Ok(()),
        }
    }

    /// As [`Range::check`], for a read in a transaction, whose result has keys but no count.
    pub(crate) fn check_in_txn(&self, op: &'static str) -> Result<()> {
        if self.count_only {
            return Err(Error::invalid(op, "count_only", "cannot be used in a transaction"));
        }
        self.check(op)
    }

    pub(crate) fn to_get(&self) -> RangeRequest {
        let (sort_order, sort_target) = match self.order {
            Order::Key if self.descending => (SortOrder::Descend, SortTarget::Key),
            Order::Key => (SortOrder::None, SortTarget::Key),
            Order::OldestCreated => (SortOrder::Ascend, SortTarget::Create),
            Order::NewestCreated => (SortOrder::Descend, SortTarget::Create),
        };
        RangeRequest {
            key: self.key.clone(),
            range_end: self.end.clone(),
            limit: i64::from(self.limit),
            revision: self.revision,
            sort_order: sort_order as i32,
            sort_target: sort_target as i32,
            serializable: self.serializable,
            keys_only: self.keys_only,
            count_only: self.count_only,
            max_create_revision: self.max_create_revision,
        }
    }

    /// `prev_kv`: whether the response contains the deleted keys with their values.
    pub(crate) fn to_delete(&self, prev_kv: bool) -> DeleteRangeRequest {
        DeleteRangeRequest { key: self.key.clone(), range_end: self.end.clone(), prev_kv }
    }
}

impl From<&str> for Range {
    fn from(key: &str) -> Self {
        Self::key(key)
    }
}

impl From<String> for Range {
    fn from(key: String) -> Self {
        Self::key(key)
    }
}

impl From<Vec<u8>> for Range {
    fn from(key: Vec<u8>) -> Self {
        Self::key(key)
    }
}

/// Checks the end of the range that begins with `key`.
pub(crate) fn check_end(op: &'static str, key: &[u8], end: &[u8]) -> Result<()> {
    let is_after = end.is_empty() || end == [0] || end > key;
    if is_after { Ok(()) } else { Err(Error::invalid(op, "end", "must lie after the first key")) }
}

pub(crate) fn check_key(op: &'static str, key: &[u8]) -> Result<()> {
    if key.is_empty() { Err(Error::invalid(op, "key", "must not be empty")) } else { Ok(()) }
}

pub(crate) fn check_lease(op: &'static str, lease: i64) -> Result<()> {
    if lease < 0 { Err(Error::invalid(op, "lease", "must not be negative")) } else { Ok(()) }
}
