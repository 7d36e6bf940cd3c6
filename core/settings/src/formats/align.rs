//! Matches the items of an old list with those of the new one, so that comments stay with their items.

use crate::tree::list_items::{guess_origins, in_order};
use crate::tree::raw_value::RawValue;

/// What happens to the items of a list, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// The item at the first position becomes the one at the second. They may be equal.
    Change(usize, usize),
    Remove(usize),
    Insert(usize),
}

/// Keeps as many items as possible in their lines. Between those, items are matched by position.
pub(super) fn steps(old: &[RawValue], new: &[RawValue]) -> Vec<Step> {
    let (mut steps, mut at, mut to) = (Vec::new(), 0, 0);
    let origins = guess_origins(new, old, RawValue::value, /* finds_copies */ false);
    for (old_end, new_end) in in_order(&origins).into_iter().chain([(old.len(), new.len())]) {
        let common = (old_end - at).min(new_end - to);
        steps.extend((0..common).map(|n| Step::Change(at + n, to + n)));
        steps.extend((at + common..old_end).map(Step::Remove).chain((to + common..new_end).map(Step::Insert)));
        steps.extend((old_end < old.len()).then_some(Step::Change(old_end, new_end)));
        (at, to) = (old_end + 1, new_end + 1);
    }
    steps
}
