//! Compares two sequences, such as the items of lists or the lines of texts, in nearly linear time.
//!
//! Myers' algorithm finds the shortest difference, in a time that grows with the square of its length. So it only gets
//! sequences that are close. Others are cut at the most unique items that keep their order, as in a patience diff.

use std::collections::{HashMap, VecDeque};
use std::hash::Hash;

use gocore_etcd_core::config::engine::in_order;
use similar::udiff::UnifiedHunkHeader;
use similar::{Algorithm, DiffOp, capture_diff_slices, group_diff_ops};

/// Up to this many insertions and removals, a difference is the shortest one.
const MAX_DISTANCE: usize = 500;
const CONTEXT_LINES: usize = 3;

/// The difference of two texts in the unified format. Empty if they are equal.
pub(super) fn unified(texts: [&str; 2], [old_name, new_name]: [&str; 2]) -> String {
    let [old, new] = texts.map(|text| text.split_terminator('\n').collect::<Vec<_>>());
    let mut out = String::new();
    for hunk in group_diff_ops(steps(&old, &new), CONTEXT_LINES) {
        out += &format!("{}\n", UnifiedHunkHeader::new(&hunk));
        for line in hunk.iter().flat_map(|step| step.iter_changes(&old, &new)) {
            out += &format!("{}{}\n", line.tag(), line.value());
        }
    }
    if out.is_empty() { out } else { format!("--- {old_name}\n+++ {new_name}\n{out}") }
}

/// The runs of equal items, and what is replaced between them.
pub(super) fn steps<T: Ord + Hash>(old: &[T], new: &[T]) -> Vec<DiffOp> {
    let (mut steps, mut old_index, mut new_index) = (Vec::new(), 0, 0);
    for (at, to) in equal_items(old, new, true).into_iter().chain([(old.len(), new.len())]) {
        if (at, to) != (old_index, new_index) {
            steps.push(DiffOp::Replace { old_index, old_len: at - old_index, new_index, new_len: to - new_index });
        }
        match steps.last_mut() {
            _ if at == old.len() => {}
            Some(DiffOp::Equal { len, .. }) => *len += 1,
            _ => steps.push(DiffOp::Equal { old_index: at, new_index: to, len: 1 }),
        }
        (old_index, new_index) = (at + 1, to + 1);
    }
    steps
}

/// The old and new positions of the items that stay.
fn equal_items<T: Ord + Hash>(old: &[T], new: &[T], may_cut: bool) -> Vec<(usize, usize)> {
    if old.is_empty() || new.is_empty() {
        return Vec::new();
    }
    if are_close(old, new) {
        let steps = capture_diff_slices(Algorithm::Myers, old, new).into_iter();
        let equal = steps.filter(|step| matches!(step, DiffOp::Equal { .. }));
        return equal.flat_map(|step| step.old_range().zip(step.new_range())).collect();
    }
    let mut positions = HashMap::<&T, VecDeque<usize>>::new();
    old.iter().zip(0..).for_each(|(item, at)| positions.entry(item).or_default().push_back(at));
    if may_cut {
        positions.retain(|_, positions| positions.len() == 1);
    }
    let kept = in_order(&new.iter().map(|item| positions.get_mut(item)?.pop_front()).collect::<Vec<_>>());
    if !may_cut {
        return kept;
    }
    let (mut equal, mut start) = (Vec::new(), (0, 0));
    for end in kept.into_iter().chain([(old.len(), new.len())]) {
        let between = equal_items(&old[start.0..end.0], &new[start.1..end.1], false);
        equal.extend(between.into_iter().map(|(at, to)| (start.0 + at, start.1 + to)));
        equal.extend((end.0 < old.len()).then_some(end));
        start = (end.0 + 1, end.1 + 1);
    }
    equal
}

/// Whether at most [`MAX_DISTANCE`] insertions and removals turn `old` into `new`.
fn are_close<T: Eq>(old: &[T], new: &[T]) -> bool {
    if old.len() + new.len() <= MAX_DISTANCE {
        return true;
    }
    // How far into `old` the edits so far can lead, by the number of removals among them.
    let mut farthest: Vec<usize> = Vec::new();
    for edits in 0..=MAX_DISTANCE {
        let mut next = Vec::with_capacity(edits + 1);
        for removals in 0..=edits {
            let after_removal = removals.checked_sub(1).map(|before| farthest[before] + 1);
            let at = after_removal.max(farthest.get(removals).copied()).unwrap_or_default();
            let to = at + edits - 2 * removals;
            let same = old.iter().skip(at).zip(new.iter().skip(to)).take_while(|(old, new)| old == new).count();
            if at + same >= old.len() && to + same >= new.len() {
                return true;
            }
            next.push(at + same);
        }
        farthest = next;
    }
    false
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::hash::Hasher;

    use super::*;

    thread_local!(static COMPARISONS: Cell<usize> = const { Cell::new(0) });

    #[derive(Clone, Debug, Eq, PartialOrd, Ord)]
    struct Item(usize);

    impl PartialEq for Item {
        fn eq(&self, other: &Self) -> bool {
            COMPARISONS.set(COMPARISONS.get() + 1);
            self.0 == other.0
        }
    }

    impl Hash for Item {
        fn hash<H: Hasher>(&self, state: &mut H) {
            self.0.hash(state);
        }
    }

    #[test]
    fn a_reordered_list_takes_nearly_linear_work_and_its_difference_is_right() {
        for copies in [1, 2, 100] {
            let [few, many] = [2_000, 20_000].map(|length| {
                let old: Vec<_> = (0..length).map(|at| Item(at / copies)).collect();
                let new: Vec<_> = (0..length).map(|at| old[at * 7919 % length].clone()).collect();
                COMPARISONS.set(0);
                let (steps, comparisons) = (steps(&old, &new), COMPARISONS.get());
                let changes: Vec<_> = steps.iter().flat_map(|step| step.iter_changes(&old, &new)).collect();
                let without = |tag| changes.iter().filter(move |it| it.tag() != tag).map(similar::Change::value);
                assert!(without(similar::ChangeTag::Insert).eq(old) && without(similar::ChangeTag::Delete).eq(new));
                comparisons
            });
            assert!(many < 15 * few, "{copies} copies: {few} and {many} comparisons");
        }
    }

    #[test]
    fn few_changes_among_many_equal_lines_give_the_shortest_difference() {
        let old = "a\nb\n".repeat(2000);
        for new in [old.clone(), format!("c\n{}", &old[2..]), format!("{}c\n{}d\n", &old[..800], &old[804..])] {
            let shortest = similar::TextDiff::from_lines(&old, &new).unified_diff().header("old", "new").to_string();
            assert_eq!(unified([&old, &new], ["old", "new"]), shortest);
        }
    }
}
