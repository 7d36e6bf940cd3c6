//! The operations that are measured with this library and with the Go package.

/// An operation, with its lines in the table.
pub(super) struct Row {
    /// The command for the players, and the name for `--rows`.
    pub(super) operation: &'static str,
    /// A command for the players that runs once before the measurement.
    pub(super) before: Option<&'static str>,
    /// How many times it runs in each round.
    pub(super) count: usize,
    pub(super) kind: Kind,
    pub(super) lines: &'static [Figure],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// How long each operation takes.
    Times,
    /// A burst of events for a watch.
    Events,
    /// Many registrations at the same time.
    Registrations,
}

/// A line of the table.
pub(super) struct Figure {
    pub(super) name: &'static str,
    pub(super) unit: Unit,
    /// The targets for the ratio ours ÷ Go's: of the median and of the 99th percentile.
    pub(super) aims: [Option<f64>; 2],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unit {
    Milliseconds,
    Microseconds,
    Seconds,
    Megabytes,
}

pub(super) const ROWS: &[Row] = &[
    times("get", 600, &[aim("get", 0.95)]),
    times("put", 300, &[aim("put", 0.95)]),
    times("gets", 3200, &[none("get, 32 at once")]),
    times("lock", 100, &[aim("lock + unlock", 0.35)]),
    times("try_lock", 100, &[aim("`try_lock` of a held lock", 0.1)]),
    times(
        "hand_over",
        160,
        &[Figure { name: "hand-over among 16", unit: Unit::Milliseconds, aims: [Some(0.4), Some(0.5)] }],
    ),
    times("campaign", 100, &[aim("campaign + resign", 0.35)]),
    times("register", 100, &[aim("register + deregister", 0.8)]),
    times("discover", 5, &[aim("discover 10,000", 0.4)]),
    Row {
        operation: "events",
        before: Some("watch"),
        count: 2000,
        kind: Kind::Events,
        lines: &[
            Figure { name: "watch, time per event", unit: Unit::Microseconds, aims: [None, None] },
            Figure { name: "watch, CPU per event", unit: Unit::Microseconds, aims: [Some(0.5), None] },
        ],
    },
    times("save_100", 100, &[aim("save 100 values", 0.6)]),
    times("save_recorded", 100, &[aim("save 100 values with history (Go: without)", 1.0)]),
    times("save_10", 100, &[aim("save 10 values", 0.7)]),
    times("save_one", 100, &[aim("save 1 changed of 100", 0.33)]),
    Row { before: Some("save_100"), ..times("load_100", 150, &[aim("load 100 values", 0.6)]) },
    Row { before: Some("save_10"), ..times("load_10", 300, &[aim("load 10 values", 0.85)]) },
    Row {
        operation: "registrations",
        before: None,
        count: 1,
        kind: Kind::Registrations,
        lines: &[
            Figure { name: "10,000 registrations, time", unit: Unit::Seconds, aims: [None, None] },
            Figure { name: "…, memory", unit: Unit::Megabytes, aims: [Some(0.25), None] },
            Figure { name: "…, CPU in 10 s", unit: Unit::Milliseconds, aims: [Some(0.5), None] },
        ],
    },
];

/// A third of the rounds, because they take long. An even number, so that each side is first equally often.
pub(super) fn registration_rounds(rounds: usize) -> usize {
    rounds.div_ceil(6) * 2
}

const fn times(operation: &'static str, count: usize, lines: &'static [Figure]) -> Row {
    Row { operation, before: None, count, kind: Kind::Times, lines }
}

const fn aim(name: &'static str, share: f64) -> Figure {
    Figure { name, unit: Unit::Milliseconds, aims: [Some(share), None] }
}

const fn none(name: &'static str) -> Figure {
    Figure { name, unit: Unit::Milliseconds, aims: [None, None] }
}
