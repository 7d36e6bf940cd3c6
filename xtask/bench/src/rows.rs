//! The operations that are measured with this library and with another one in turns: with the Go package
//! go-core/etcd, and with etcd-cpp-apiv3.

/// An operation of the comparison with Go, with its lines in the table.
pub(crate) struct Row {
    /// The name for `--rows`: the operation, after `c_` if our side is the C library.
    pub(crate) name: &'static str,
    /// A command for the workers that runs once before the measurement.
    pub(crate) setup_command: Option<&'static str>,
    /// How many times the operation runs in each round.
    pub(crate) count: usize,
    pub(crate) kind: Kind,
    pub(crate) lines: &'static [Metric],
}

impl Row {
    /// The command for the worker processes that run the benchmark.
    pub(crate) fn operation(&self) -> &'static str {
        self.name.trim_start_matches("c_")
    }

    pub(crate) fn is_in_c(&self) -> bool {
        self.name != self.operation()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// How long each operation takes.
    Times,
    /// A burst of events for a watch.
    Events,
    /// Many registrations at the same time.
    Registrations,
    /// Many programs that only keep what they have.
    IdleFleet,
    /// Many programs with passwords, whose etcd restarts.
    Restart,
    /// Single calls after pauses, over a link with a delay.
    Pauses,
}

/// A line of the table.
pub(crate) struct Metric {
    pub(crate) name: &'static str,
    pub(crate) unit: Unit,
    /// The goals for the ratio of this library's result to the other's: of the median and of the 99th percentile.
    pub(crate) targets: [Option<f64>; 2],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unit {
    Milliseconds,
    Microseconds,
    Seconds,
    Megabytes,
    Count,
}

pub(crate) const ROWS: &[Row] = &[
    timed_row("get", 600, &[with_target("get", 0.95)]),
    timed_row("spawned_get", 600, &[with_target("…, in a spawned task", 0.8)]),
    timed_row("put", 300, &[with_target("put", 0.95)]),
    timed_row("gets", 3200, &[without_target("get, 32 at once")]),
    timed_row("lock", 100, &[with_target("lock + unlock", 0.35)]),
    timed_row("try_lock", 100, &[with_target("`try_lock` of a held lock", 0.1)]),
    timed_row(
        "hand_over",
        160,
        &[Metric { name: "hand-over among 16", unit: Unit::Milliseconds, targets: [Some(0.4), Some(0.5)] }],
    ),
    timed_row("campaign", 100, &[with_target("campaign + resign", 0.35)]),
    timed_row("register", 100, &[with_target("register + deregister", 0.8)]),
    timed_row("discover", 5, &[with_target("discover 10,000", 0.65)]),
    Row {
        name: "events",
        setup_command: Some("watch"),
        count: 2000,
        kind: Kind::Events,
        lines: &[
            Metric { name: "watch, time per event", unit: Unit::Microseconds, targets: [None, None] },
            Metric { name: "watch, CPU per event", unit: Unit::Microseconds, targets: [Some(0.5), None] },
        ],
    },
    timed_row("c_get", 600, &[without_target("C: get")]),
    timed_row("c_gets", 3200, &[with_target("C: get, 32 threads", 0.5)]),
    timed_row("c_lock", 100, &[without_target("C: lock + unlock")]),
    Row {
        name: "c_events",
        setup_command: Some("watch"),
        count: 2000,
        kind: Kind::Events,
        lines: &[
            Metric { name: "C: watch, time per event", unit: Unit::Microseconds, targets: [None, None] },
            Metric { name: "C: watch, CPU per event", unit: Unit::Microseconds, targets: [None, None] },
        ],
    },
    timed_row("save_100", 100, &[with_target("save 100 values", 0.6)]),
    timed_row("save_recorded", 100, &[with_target("save 100 values with history (Go: without)", 1.0)]),
    timed_row("save_10", 100, &[with_target("save 10 values", 0.7)]),
    timed_row("save_one", 100, &[with_target("save 1 changed of 100", 0.33)]),
    timed_row("save_one_of_1000", 20, &[with_target("save 1 changed of 1,000", 0.33)]),
    Row { setup_command: Some("save_100"), ..timed_row("load_100", 150, &[with_target("load 100 values", 0.6)]) },
    Row { setup_command: Some("save_10"), ..timed_row("load_10", 300, &[with_target("load 10 values", 0.85)]) },
    Row {
        name: "registrations",
        setup_command: None,
        count: 1,
        kind: Kind::Registrations,
        lines: &[
            Metric { name: "10,000 registrations, time", unit: Unit::Seconds, targets: [None, None] },
            Metric { name: "…, memory", unit: Unit::Megabytes, targets: [Some(0.25), None] },
            Metric { name: "…, CPU in 10 s", unit: Unit::Milliseconds, targets: [Some(0.5), None] },
        ],
    },
    Row {
        name: "pauses",
        setup_command: None,
        count: 1,
        kind: Kind::Pauses,
        lines: &[
            Metric { name: "round trips: connect, load, register", unit: Unit::Count, targets: [Some(1.0), None] },
            Metric { name: "…, without a password", unit: Unit::Count, targets: [None, None] },
            Metric { name: "…, with a password and three endpoints", unit: Unit::Count, targets: [None, None] },
            Metric { name: "…, `get` after 20 s", unit: Unit::Count, targets: [None, None] },
            Metric { name: "…, `lock` after 60 s + `unlock` after 20 s", unit: Unit::Count, targets: [None, None] },
            Metric { name: "…, `deregister` after 20 s", unit: Unit::Count, targets: [None, None] },
        ],
    },
    Row {
        name: "fleet",
        setup_command: None,
        count: 500,
        kind: Kind::IdleFleet,
        lines: &[
            with_target("500 idle programs, etcd's CPU in 1 s", 1.1),
            Metric { name: "…, etcd's memory", unit: Unit::Megabytes, targets: [Some(1.3), None] },
            Metric { name: "…, connections of each", unit: Unit::Count, targets: [None, None] },
            Metric { name: "…, messages of each in a minute", unit: Unit::Count, targets: [None, None] },
            Metric { name: "…, renewals among these", unit: Unit::Count, targets: [None, None] },
        ],
    },
    Row {
        name: "small_restart",
        setup_command: None,
        count: 150,
        kind: Kind::Restart,
        lines: &[
            Metric { name: "restart under 150 programs, logins of each", unit: Unit::Count, targets: [None, None] },
            Metric { name: "…, leases lost of 300", unit: Unit::Count, targets: [None, None] },
            Metric { name: "…, time until all are back", unit: Unit::Seconds, targets: [None, None] },
        ],
    },
    Row {
        name: "restart",
        setup_command: None,
        count: 300,
        kind: Kind::Restart,
        lines: &[
            Metric { name: "restart under 300 programs, logins of each", unit: Unit::Count, targets: [None, None] },
            Metric { name: "…, leases lost of 600", unit: Unit::Count, targets: [None, None] },
            Metric { name: "…, time until all are back", unit: Unit::Seconds, targets: [None, None] },
        ],
    },
];

/// An operation of the comparison with etcd-cpp-apiv3.
pub(crate) struct CppRow {
    /// The name for `--rows`, and the command for the workers unless they wait for events.
    pub(crate) name: &'static str,
    /// How many operations or events each round has.
    pub(crate) count: usize,
    /// None unless the workers wait for events.
    pub(crate) events_per_revision: Option<usize>,
    /// The elapsed time, and the client's processor time.
    pub(crate) lines: [Metric; 2],
}

pub(crate) const CPP_ROWS: &[CppRow] = &[
    cpp_calls("get", 1000, "get"),
    cpp_calls("put", 400, "put"),
    cpp_calls("lock", 150, "lock + unlock"),
    cpp_calls("lock_with_lease", 150, "lock + unlock, theirs with `lock_with_lease`"),
    cpp_calls("gets", 3200, "get, 32 threads"),
    cpp_events("events", 1000, 1, "watch event, 1 in a revision"),
    cpp_events("batched_events", 20_000, 100, "watch event, 100 in a revision"),
];

const CLIENT_CPU: Metric = Metric { name: "…, the client's CPU", unit: Unit::Microseconds, targets: [None, None] };

const fn cpp_calls(name: &'static str, count: usize, title: &'static str) -> CppRow {
    CppRow { name, count, events_per_revision: None, lines: [without_target(title), CLIENT_CPU] }
}

const fn cpp_events(name: &'static str, count: usize, per_revision: usize, title: &'static str) -> CppRow {
    let time = Metric { name: title, unit: Unit::Microseconds, targets: [None, None] };
    CppRow { name, count, events_per_revision: Some(per_revision), lines: [time, CLIENT_CPU] }
}

/// The number of rounds for registrations: a third of `rounds`, because they take long. It is rounded up to an even
/// number, so that each library goes first equally often.
pub(crate) fn registration_rounds(rounds: usize) -> usize {
    rounds.div_ceil(6) * 2
}

const fn timed_row(name: &'static str, count: usize, lines: &'static [Metric]) -> Row {
    Row { name, setup_command: None, count, kind: Kind::Times, lines }
}

const fn with_target(name: &'static str, median_ratio: f64) -> Metric {
    Metric { name, unit: Unit::Milliseconds, targets: [Some(median_ratio), None] }
}

const fn without_target(name: &'static str) -> Metric {
    Metric { name, unit: Unit::Milliseconds, targets: [None, None] }
}
