//! Compares two sequences, such as the items of lists or the lines of texts.

use std::hash::Hash;
use std::time::{Duration, Instant};

use similar::udiff::UnifiedHunkHeader;
use similar::{Algorithm, DiffOp, capture_diff_slices_deadline, group_diff_ops};

/// Finding the shortest difference takes a time that grows with the square of its length. After this time, the rest
/// counts as replaced. Each comparison has its own limit: with a shared one, a single large list would make all
/// later lists, and the lines of the whole document, count as replaced.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(1);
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
    let found = capture_diff_slices_deadline(Algorithm::Myers, old, new, Some(Instant::now() + SEARCH_TIMEOUT));
    // similar 2.7 moves insertions and removals without correcting their indexes, so its own unified format can have
    // headers that `patch` refuses. Only the lengths are reliable.
    let (mut old_index, mut new_index) = (0, 0);
    let renumber = |step: DiffOp| {
        let (old_len, new_len) = (step.old_range().len(), step.new_range().len());
        let renumbered = match step {
            DiffOp::Equal { len, .. } => DiffOp::Equal { old_index, new_index, len },
            _ => DiffOp::Replace { old_index, old_len, new_index, new_len },
        };
        (old_index, new_index) = (old_index + old_len, new_index + new_len);
        renumbered
    };
    found.into_iter().map(renumber).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Applies a difference as `patch` does, and checks the numbers in each hunk's header.
    fn patch(old: &str, difference: &str) -> String {
        let old: Vec<_> = old.lines().collect();
        let (mut new, mut used) = (Vec::new(), 0);
        for hunk in difference.split("\n@@ -").skip(1) {
            let (header, lines) = hunk.split_once(" @@\n").unwrap();
            let [old_range, new_range] = <[&str; 2]>::from(header.split_once(" +").unwrap()).map(|range| {
                let (first, length) = range.split_once(',').unwrap_or((range, "1"));
                let [first, length] = [first, length].map(|number| number.parse::<usize>().unwrap());
                let start = first - usize::from(length > 0);
                start..start + length
            });
            let without = |sign| lines.lines().filter(move |line| !line.starts_with(sign)).map(|line| &line[1..]);
            assert!(without('+').eq(old[old_range.clone()].iter().copied()), "{difference}");
            new.extend(&old[used..old_range.start]);
            assert_eq!(new.len()..new.len() + without('-').count(), new_range, "{difference}");
            new.extend(without('-'));
            used = old_range.end;
        }
        new.iter().chain(&old[used..]).map(|line| format!("{line}\n")).collect()
    }

    #[test]
    fn the_difference_of_a_large_reordered_list_is_right() {
        let [old, new] = [1, 7919].map(|step| (0..20_000).map(|at| format!("{}\n", at * step % 20_000)).collect());
        let [old, new]: [&String; 2] = [&old, &new];
        assert!(patch(old, &unified([old, new], ["old", "new"])) == *new);
    }

    #[test]
    fn the_difference_of_any_two_short_texts_is_right() {
        let text = |number: u32| format!("{number:b}").chars().skip(1).map(|digit| format!("{digit}\n")).collect();
        let texts: Vec<String> = (1..64).map(text).collect();
        for (old, new) in texts.iter().flat_map(|old| texts.iter().map(move |new| (old, new))) {
            assert_eq!(patch(old, &unified([old, new], ["old", "new"])), *new);
        }
    }
}
