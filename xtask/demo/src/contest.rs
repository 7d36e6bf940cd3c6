//! The names and texts in which the acts of lock and election differ. Both run the same steps.

/// A lock or an election. One worker at a time owns or leads it.
pub(crate) struct Contest {
    /// The part of its key after the prefix.
    pub(crate) room: &'static str,
    /// The key that is passed to the agents.
    pub(crate) key: &'static str,
    /// The key that the owners write, below the prefix.
    pub(crate) result: &'static str,
    /// Whether contenders have an identity for observers.
    pub(crate) identified: bool,
    pub(crate) agent: Protocol,
    pub(crate) words: Words,
    pub(crate) promises: Promises,
}

/// The commands to an agent and the events that answer them, see `tests/src/bin/agent/main.rs`.
pub(crate) struct Protocol {
    pub(crate) contend: &'static str,
    pub(crate) contends: &'static str,
    pub(crate) won: &'static str,
    pub(crate) ask: &'static str,
    /// Also the name of the event's field.
    pub(crate) answer: &'static str,
    pub(crate) write: &'static str,
    pub(crate) give_back: &'static str,
    pub(crate) given_back: &'static str,
}

/// Phrases for the output, whose subject is a worker.
pub(crate) struct Words {
    pub(crate) has_it: &'static str,
    pub(crate) gives_it_back: &'static str,
    /// What the worker has.
    pub(crate) its: &'static str,
}

/// The promises in the verdict.
pub(crate) struct Promises {
    pub(crate) expiry: &'static str,
    pub(crate) loss: &'static str,
    pub(crate) order: &'static str,
    pub(crate) tokens: &'static str,
}

pub(crate) const LOCK: Contest = Contest {
    room: "locks",
    key: "report",
    result: "result",
    identified: false,
    agent: Protocol {
        contend: "lock",
        contends: "waiting",
        won: "acquired",
        ask: "is_held",
        answer: "held",
        write: "put",
        give_back: "unlock",
        given_back: "unlocked",
    },
    words: Words { has_it: "holds the lock", gives_it_back: "unlocks", its: "its lock" },
    promises: Promises {
        expiry: "a killed owner's lock is free after its TTL",
        loss: "a loss is reported before the next one owns it",
        order: "the lock is given in order of arrival",
        tokens: "each owner's fencing token is higher",
    },
};

pub(crate) const ELECTION: Contest = Contest {
    room: "elections",
    key: "/leader/scheduler",
    result: "schedule",
    identified: true,
    agent: Protocol {
        contend: "campaign",
        contends: "campaigning",
        won: "leading",
        ask: "is_leader",
        answer: "leads",
        write: "lead_put",
        give_back: "resign",
        given_back: "resigned",
    },
    words: Words { has_it: "leads", gives_it_back: "resigns", its: "its leadership" },
    promises: Promises {
        expiry: "a killed leader is replaced after its TTL",
        loss: "a loss is reported before the next one leads",
        order: "candidates lead in order of arrival",
        tokens: "each leader's fencing token is higher",
    },
};
