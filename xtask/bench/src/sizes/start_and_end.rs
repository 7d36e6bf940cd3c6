//! The start and the end of a Python program, and the operations in which other Python packages come closest to ours.

use super::{Comparison, Quantity, Side};
use crate::build::{ETCD_CLIENT_PY, ETCD3, ETCETRA};

pub(super) const COMPARISONS: &[Comparison] = &[
    Comparison {
        name: "`read` + `start_watch` with nothing stored, elapsed",
        quantity: Quantity::Call,
        ours: Side::Python("start_without_values", 0),
        baseline_name: "with a stored value",
        baseline: Side::Python("start_with_values", 0),
        max_ratio: Some(10.0),
    },
    Comparison {
        name: "`close` with 5,000 published keys, elapsed",
        quantity: Quantity::Call,
        ours: Side::Python("close_published", 5_000),
        baseline_name: "deleting them, 100 at a time",
        baseline: Side::Python("delete_keys", 5_000),
        max_ratio: None,
    },
    program("a program that connects, gets a key and exits", "program", 0.8),
    program("…, with asyncio", "program_asyncio", 1.15),
    Comparison {
        name: "a program that reads a file of 20 values",
        quantity: Quantity::Call,
        ours: Side::Program(None, "program_file", 20),
        baseline_name: "PyYAML's C loader",
        baseline: Side::Program(None, "program_pyyaml", 20),
        max_ratio: Some(1.3),
    },
    Comparison {
        name: "an event for a handler of asyncio",
        quantity: Quantity::Change,
        ours: Side::Program(None, "events_asyncio", 1_000),
        baseline_name: ETCETRA.name,
        baseline: Side::Program(Some(ETCETRA), "events_etcetra", 1_000),
        max_ratio: Some(0.9),
    },
    Comparison {
        name: "`get` of 1 MB with asyncio",
        quantity: Quantity::Call,
        ours: Side::Program(None, "get_asyncio", 0),
        baseline_name: ETCETRA.name,
        baseline: Side::Program(Some(ETCETRA), "get_etcetra", 0),
        max_ratio: Some(1.0),
    },
    Comparison {
        name: "an event among 200 watches of the module `etcd3`",
        quantity: Quantity::Change,
        ours: Side::Program(None, "events_our_etcd3", 1_000),
        baseline_name: "python-etcd3",
        baseline: Side::Program(Some(ETCD3), "events_etcd3", 1_000),
        max_ratio: Some(1.0),
    },
];

const fn program(name: &'static str, operation: &'static str, max_ratio: f64) -> Comparison {
    Comparison {
        name,
        quantity: Quantity::Call,
        ours: Side::Program(None, operation, 0),
        baseline_name: ETCD_CLIENT_PY.name,
        baseline: Side::Program(Some(ETCD_CLIENT_PY), "program_etcd_client", 0),
        max_ratio: Some(max_ratio),
    }
}
