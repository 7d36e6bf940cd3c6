//! Matches the items of an old list with those of the new one, so that comments stay with their items.

use crate::config::value::{Map, Value};

/// What happens to the items of a list, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// The item at the first position becomes the one at the second. They may be equal.
    Change(usize, usize),
    Remove(usize),
    Insert(usize),
}

/// How many pairs of items are compared. In longer lists, items are matched by position.
const MAX_PAIRS: usize = 40_000;

/// The cost of a removal or an insertion.
const INSERT_OR_REMOVE_COST: u32 = 4;

pub(super) fn steps(old: &[Value], new: &[Value]) -> Vec<Step> {
    let start = old.iter().zip(new).take_while(|(old, new)| old == new).count();
    let rest = old[start..].iter().rev().zip(new[start..].iter().rev());
    let equal_suffix = rest.take_while(|(old, new)| old == new).count();
    let (old_end, new_end) = (old.len() - equal_suffix, new.len() - equal_suffix);
    let mut steps: Vec<Step> = (0..start).map(|at| Step::Change(at, at)).collect();
    steps.extend(cheapest_steps(&old[start..old_end], &new[start..new_end]).into_iter().map(|step| match step {
        Step::Change(old, new) => Step::Change(start + old, start + new),
        Step::Remove(old) => Step::Remove(start + old),
        Step::Insert(new) => Step::Insert(start + new),
    }));
    steps.extend((0..equal_suffix).map(|at| Step::Change(old_end + at, new_end + at)));
    steps
}

fn cheapest_steps(old: &[Value], new: &[Value]) -> Vec<Step> {
    let common = old.len().min(new.len());
    if common == 0 || old.len() * new.len() > MAX_PAIRS {
        let changed = (0..common).map(|at| Step::Change(at, at));
        return changed
            .chain((common..old.len()).map(Step::Remove))
            .chain((common..new.len()).map(Step::Insert))
            .collect();
    }
    // Edit distance: the cost of turning `old[at..]` into `new[to..]`, for each pair of positions.
    let width = new.len() + 1;
    let mut costs = vec![0; (old.len() + 1) * width];
    let mut pair_costs = vec![0; old.len() * new.len()];
    for at in (0..=old.len()).rev() {
        for to in (0..=new.len()).rev() {
            let remaining = (old.len() - at) + (new.len() - to);
            costs[at * width + to] = if at == old.len() || to == new.len() {
                remaining as u32 * INSERT_OR_REMOVE_COST
            } else {
                let pair = change_cost(&old[at], &new[to]);
                pair_costs[at * new.len() + to] = pair;
                let change = costs[(at + 1) * width + to + 1] + pair;
                change
                    .min(costs[(at + 1) * width + to] + INSERT_OR_REMOVE_COST)
                    .min(costs[at * width + to + 1] + INSERT_OR_REMOVE_COST)
            };
        }
    }
    let (mut at, mut to, mut steps) = (0, 0, Vec::new());
    while at < old.len() || to < new.len() {
        let cost = costs[at * width + to];
        let is_pair = at < old.len()
            && to < new.len()
            && cost == costs[(at + 1) * width + to + 1] + pair_costs[at * new.len() + to];
        if is_pair {
            steps.push(Step::Change(at, to));
            (at, to) = (at + 1, to + 1);
        } else if at < old.len() && cost == costs[(at + 1) * width + to] + INSERT_OR_REMOVE_COST {
            steps.push(Step::Remove(at));
            at += 1;
        } else {
            steps.push(Step::Insert(to));
            to += 1;
        }
    }
    steps
}

/// The cost of changing one item into another; lower for more similar items. It is always below that of a removal plus
/// an insertion.
fn change_cost(old: &Value, new: &Value) -> u32 {
    match (old, new) {
        _ if old == new => 0,
        (Value::Map(old), Value::Map(new)) => match same_name(old, new) {
            Some(true) => 1,
            Some(false) => 7,
            None if old.iter().any(|(key, value)| new.get(key) == Some(value)) => 2,
            None => 6,
        },
        (Value::List(_), Value::List(_)) => 5,
        _ => 6,
    }
}

/// Whether two maps have the same `name`, `id` or `key`. None if they share none of these fields.
fn same_name(old: &Map, new: &Map) -> Option<bool> {
    ["name", "id", "key"].iter().find_map(|key| Some(old.get(*key)? == new.get(*key)?))
}
