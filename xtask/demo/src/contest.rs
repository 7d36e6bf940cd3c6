//! The names and messages in which the demo's lock part and election part differ. Both run the same steps.

/// A lock or an election. One worker at a time owns or leads it.
pub(crate) struct Contest {
    /// The segment that follows the client's prefix in the contenders' keys.
    pub(crate) segment: &'static str,
    /// The key that is passed to the agents, the test programs that run as workers.
    pub(crate) key: &'static str,
    /// The key that the owners write, below the prefix.
    pub(crate) result: &'static str,
    /// Whether contenders have an identity for observers.
    pub(crate) has_identity: bool,
    pub(crate) protocol: Protocol,
    pub(crate) phrases: Phrases,
    pub(crate) promises: Promises,
}

/// The commands to an agent and the events that answer them, see `tests/src/bin/agent/main.rs`.
pub(crate) struct Protocol {
    pub(crate) contend: &'static str,
    /// The event that confirms `contend`.
    pub(crate) contend_event: &'static str,
    pub(crate) won: &'static str,
    pub(crate) query: &'static str,
    /// The event that answers `query`, and the name of that event's field.
    pub(crate) answer: &'static str,
    pub(crate) write: &'static str,
    pub(crate) release: &'static str,
    pub(crate) released: &'static str,
}

/// Phrases for the output, whose subject is a worker.
pub(crate) struct Phrases {
    pub(crate) holds: &'static str,
    pub(crate) releases: &'static str,
    /// What the worker holds.
    pub(crate) held_thing: &'static str,
}

/// The guarantees that the demo checks, as it prints them at the end.
pub(crate) struct Promises {
    pub(crate) expiry: &'static str,
    pub(crate) loss: &'static str,
    pub(crate) order: &'static str,
    pub(crate) tokens: &'static str,
}

pub(crate) const LOCK: Contest = Contest {
    segment: "locks",
    key: "report",
    result: "result",
    has_identity: false,
    protocol: Protocol {
        contend: "lock",
        contend_event: "waiting",
        won: "acquired",
        query: "is_held",
        answer: "held",
        write: "put",
        release: "unlock",
        released: "unlocked",
    },
    phrases: Phrases { holds: "holds the lock", releases: "unlocks", held_thing: "its lock" },
    promises: Promises {
        expiry: "a killed owner's lock ends with its lease",
        loss: "a loss is reported before the next one owns it",
        order: "the lock is given in order of arrival",
        tokens: "each owner's fencing token is higher",
    },
};

pub(crate) const ELECTION: Contest = Contest {
    segment: "elections",
    key: "/leader/scheduler",
    result: "schedule",
    has_identity: true,
    protocol: Protocol {
        contend: "campaign",
        contend_event: "campaigning",
        won: "leading",
        query: "is_leader",
        answer: "leads",
        write: "lead_put",
        release: "resign",
        released: "resigned",
    },
    phrases: Phrases { holds: "leads", releases: "resigns", held_thing: "its leadership" },
    promises: Promises {
        expiry: "a killed leader is replaced when its lease ends",
        loss: "a loss is reported before the next one leads",
        order: "candidates lead in order of arrival",
        tokens: "each leader's fencing token is higher",
    },
};
