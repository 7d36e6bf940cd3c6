//! The instances of a service, sorted by id. No I/O.
//!
//! A list is stored in chunks, and never changes. The next list shares all chunks but the changed ones. So a change
//! copies one chunk, and whatever was derived from the others stays valid.

use std::sync::Arc;

use super::listed_instance::ListedInstance;

/// A change copies the pointers of one chunk, and a pointer for each chunk. At 10,000 instances both are about 100.
pub(super) const MAX_CHUNK_LEN: usize = 256;
/// A shorter chunk is joined with its neighbour.
const MIN_CHUNK_LEN: usize = MAX_CHUNK_LEN / 4;

/// Consecutive instances of a list. Never empty.
pub(super) type Chunk = Vec<Arc<ListedInstance>>;

/// The instances of a service at one moment, sorted by id.
#[derive(Debug, Default)]
pub(crate) struct InstanceList {
    chunks: Vec<Arc<Chunk>>,
    /// For each chunk, the number of instances before it.
    starts: Vec<usize>,
    /// The chunks of the instances 0, [`MIN_CHUNK_LEN`], twice that, and so on. It spares a plain pick a search.
    chunk_of_block: Vec<usize>,
    len: usize,
}

/// How two lists differ. A changed instance is both removed and added. Both are sorted by id.
#[derive(Debug)]
pub(super) struct Differences<'a, T> {
    pub(super) removed: Vec<&'a Arc<T>>,
    pub(super) added: Vec<&'a Arc<T>>,
}

impl InstanceList {
    fn of_chunks(chunks: Vec<Arc<Chunk>>) -> Self {
        let mut starts = Vec::with_capacity(chunks.len());
        let mut chunk_of_block = Vec::new();
        let mut len = 0;
        for (at, chunk) in chunks.iter().enumerate() {
            starts.push(len);
            len += chunk.len();
            chunk_of_block.resize(len.div_ceil(MIN_CHUNK_LEN), at);
        }
        Self { chunks, starts, chunk_of_block, len }
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(super) fn chunks(&self) -> &[Arc<Chunk>] {
        &self.chunks
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Arc<ListedInstance>> {
        self.chunks.iter().flat_map(|chunk| chunk.iter())
    }

    pub(crate) fn map<T>(&self, mut convert: impl FnMut(&Arc<ListedInstance>) -> T) -> Vec<T> {
        let mut converted = Vec::with_capacity(self.len);
        self.chunks.iter().for_each(|chunk| converted.extend(chunk.iter().map(&mut convert)));
        converted
    }

    #[inline]
    pub(super) fn get(&self, index: usize) -> Option<&Arc<ListedInstance>> {
        let at = *self.chunk_of_block.get(index / MIN_CHUNK_LEN)?;
        let offset = index - self.starts[at];
        // A block is in at most two chunks, because only the last chunk can be shorter than a block.
        self.chunks[at].get(offset).or_else(|| self.chunks.get(at + 1)?.get(offset - self.chunks[at].len()))
    }

    pub(super) fn find(&self, id: &str) -> Option<&Arc<ListedInstance>> {
        let chunk = self.chunks.get(chunk_for(&self.chunks, id))?;
        offset_in(chunk, id).ok().map(|offset| &chunk[offset])
    }

    /// How `newer` differs from this list. It does not look into the chunks that they share.
    pub(super) fn differences<'a>(&'a self, newer: &'a Self) -> Differences<'a, ListedInstance> {
        let chunks = differences(&self.chunks, &newer.chunks, |chunk| &chunk[0].id);
        let instances = |chunks: Vec<&'a Arc<Chunk>>| chunks.into_iter().flat_map(|chunk| chunk.iter());
        differences(instances(chunks.removed), instances(chunks.added), |instance| &instance.id)
    }
}

/// The instances must be sorted by id.
impl FromIterator<Arc<ListedInstance>> for InstanceList {
    fn from_iter<I: IntoIterator<Item = Arc<ListedInstance>>>(instances: I) -> Self {
        let instances = Vec::from_iter(instances);
        Self::of_chunks(instances.chunks(MAX_CHUNK_LEN).map(|chunk| Arc::new(chunk.to_vec())).collect())
    }
}

/// Takes the changes of a service, and makes lists of them.
#[derive(Debug, Default)]
pub(super) struct ListBuilder {
    chunks: Vec<Arc<Chunk>>,
}

impl ListBuilder {
    pub(super) fn list(&self) -> InstanceList {
        InstanceList::of_chunks(self.chunks.clone())
    }

    /// Adds an instance, or replaces the one that has its id.
    pub(super) fn insert(&mut self, instance: Arc<ListedInstance>) {
        let at = chunk_for(&self.chunks, &instance.id);
        let Some(chunk) = self.chunks.get_mut(at).map(Arc::make_mut) else {
            return self.chunks.push(Arc::new(vec![instance]));
        };
        match offset_in(chunk, &instance.id) {
            Ok(offset) => chunk[offset] = instance,
            Err(offset) => chunk.insert(offset, instance),
        }
        self.split_if_long(at);
    }

    pub(super) fn remove(&mut self, id: &str) {
        let at = chunk_for(&self.chunks, id);
        let Some(offset) = self.chunks.get(at).and_then(|chunk| offset_in(chunk, id).ok()) else { return };
        Arc::make_mut(&mut self.chunks[at]).remove(offset);
        if self.chunks[at].is_empty() {
            self.chunks.remove(at);
        } else if self.chunks[at].len() < MIN_CHUNK_LEN && self.chunks.len() > 1 {
            let first = at.saturating_sub(1);
            let second = Arc::unwrap_or_clone(self.chunks.remove(first + 1));
            Arc::make_mut(&mut self.chunks[first]).extend(second);
            self.split_if_long(first);
        }
    }

    fn split_if_long(&mut self, at: usize) {
        let len = self.chunks[at].len();
        if len > MAX_CHUNK_LEN {
            let second_half = Arc::make_mut(&mut self.chunks[at]).split_off(len / 2);
            self.chunks.insert(at + 1, Arc::new(second_half));
        }
    }
}

/// The index of the chunk that has this id, or would get it. 0 if there are no chunks.
fn chunk_for(chunks: &[Arc<Chunk>], id: &str) -> usize {
    chunks.partition_point(|chunk| chunk[0].id.as_str() <= id).saturating_sub(1)
}

fn offset_in(chunk: &Chunk, id: &str) -> Result<usize, usize> {
    chunk.binary_search_by(|instance| instance.id.as_str().cmp(id))
}

/// Compares two sequences that are sorted by `id`, and share the items that have not changed.
fn differences<'a, T>(
    before: impl IntoIterator<Item = &'a Arc<T>>,
    after: impl IntoIterator<Item = &'a Arc<T>>,
    id: impl Fn(&'a T) -> &'a str,
) -> Differences<'a, T> {
    let (mut before, mut after) = (before.into_iter().peekable(), after.into_iter().peekable());
    let (mut removed, mut added) = (Vec::new(), Vec::new());
    while let (Some(&old), Some(&new)) = (before.peek(), after.peek()) {
        if Arc::ptr_eq(old, new) {
            before.next();
            after.next();
        } else if id(old) <= id(new) {
            removed.extend(before.next());
        } else {
            added.extend(after.next());
        }
    }
    removed.extend(before);
    added.extend(after);
    Differences { removed, added }
}

#[cfg(test)]
mod tests;
