//! Remembers where others have changed the active configuration since the program has read it. No I/O.
//!
//! `write` gets a whole configuration, and cannot tell how old that copy is. If it differs from the active one at such
//! a path, it may only have missed the change. Paths are kept instead of values, because a value can change back.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::config::edit::leaf_edits;
use crate::config::tree::path::value_at;
use crate::config::tree::value::Map;

/// With more paths than this, all count as changed.
const MAX_PATHS: usize = 10_000;

/// Why a configuration becomes active.
#[derive(Clone, Default)]
pub(crate) enum Trigger {
    /// The program has called `read` or `start_watch`.
    Read,
    /// A watch, or the read with which an update starts.
    #[default]
    Refresh,
    /// A write of this manager.
    Write {
        /// Where it was asked to change something.
        paths: Vec<Vec<String>>,
        /// The active configuration, if the write brings no change of others with it. Then the values that the
        /// program's type derives from the written ones are its own too.
        only_changes: Option<Arc<Map>>,
    },
}

/// The paths that have changed other than by the manager's own writes, in the spelling of the program.
#[derive(Clone, Default)]
pub(crate) struct ForeignChanges {
    /// The active configuration. None until one is about to be accepted.
    active: Option<Arc<Map>>,
    paths: BTreeSet<Vec<String>>,
    has_overflowed: bool,
}

impl ForeignChanges {
    /// Call this before a configuration is activated.
    pub(crate) fn start_with(&mut self, defaults: &Map) {
        self.active.get_or_insert_with(|| Arc::new(defaults.clone()));
    }

    /// Records that `accepted` is active now.
    pub(crate) fn on_activation(&mut self, trigger: &Trigger, accepted: &Arc<Map>) {
        let before = self.active.replace(Arc::clone(accepted));
        if let Some(before) = before.filter(|_| !matches!(trigger, Trigger::Read)) {
            self.paths.extend(changed_paths(&before, accepted));
        }
        self.forget_known(trigger, accepted);
    }

    /// Forgets the changes that the program has read or made itself. The watch may have activated `accepted` first, and
    /// a later change by somebody else too.
    pub(crate) fn forget_known(&mut self, trigger: &Trigger, accepted: &Map) {
        let Some(active) = self.active.clone() else { return };
        match trigger {
            Trigger::Refresh => {}
            Trigger::Read => (self.paths, self.has_overflowed) = (changed_paths(accepted, &active).collect(), false),
            Trigger::Write { paths, only_changes } => {
                let derived = only_changes.iter().flat_map(|before| changed_paths(before, accepted));
                for own in paths.iter().cloned().chain(derived) {
                    let is_current = |path: &&Vec<String>| value_at(&*active, path) == value_at(accepted, path);
                    for path in self.at_or_below(&own).filter(is_current).cloned().collect::<Vec<_>>() {
                        self.paths.remove(&path);
                    }
                }
            }
        }
        if self.paths.len() > MAX_PATHS {
            (self.paths, self.has_overflowed) = (BTreeSet::new(), true);
        }
    }

    /// Whether others have changed the value at `path`, a part of it, or a map around it as a whole.
    pub(crate) fn affects(&self, path: &[String]) -> bool {
        self.has_overflowed
            || self.at_or_below(path).next().is_some()
            || (1..path.len()).any(|length| self.paths.contains(&path[..length]))
    }

    fn at_or_below<'a>(&'a self, outer: &'a [String]) -> impl Iterator<Item = &'a Vec<String>> {
        self.paths.range(outer.to_vec()..).take_while(move |path| path.starts_with(outer))
    }
}

fn changed_paths(old: &Map, new: &Map) -> impl Iterator<Item = Vec<String>> + use<> {
    leaf_edits(old, new).into_iter().map(|leaf| leaf.change.path)
}
