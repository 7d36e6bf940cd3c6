//! What runs in the simulated world: one file per scenario, which describes it at its top.

use std::time::Duration;

use crate::cluster::Settings;
use crate::world::{Options, Report, run};

mod addresses;
mod backlog;
mod backup;
mod calls;
mod closing;
mod config;
mod discovery;
mod election;
mod failover;
mod fleet;
mod gets;
mod guards;
mod healthy;
mod history;
mod job;
mod kv;
mod late;
mod leading;
mod links;
mod lock;
mod logins;
mod loss;
mod lossless;
mod member;
mod ordinary;
mod outage;
mod packets;
mod pages;
mod paused;
mod progress;
mod proxy;
mod quiet;
mod recovery;
mod restore;
mod resumed;
mod schedule;
mod services;
mod shared;
mod spread;
mod status;
mod steering;
mod succession;
mod transient;
mod watch;

/// A scenario with a name, by which it can be repeated.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// The name for `--scenario`, such as `lock`.
    pub name: &'static str,
    run: fn(&Options, Settings) -> Report,
}

/// etcd's default.
const TOKEN_TTL: Duration = Duration::from_secs(300);

/// All scenarios.
pub const ALL: &[Scenario] = &[
    Scenario { name: "lock", run: |options, settings| run(options, settings, lock::run) },
    Scenario { name: "shared", run: |options, settings| run(options, settings, shared::run) },
    Scenario { name: "job", run: |options, settings| run(options, settings, job::run) },
    Scenario { name: "schedule", run: |options, settings| run(options, settings, schedule::run) },
    Scenario { name: "steering", run: |options, settings| run(options, settings, steering::run) },
    Scenario { name: "healthy", run: |options, settings| run(options, settings, healthy::run) },
    Scenario {
        name: "progress",
        // Without users, because a new token takes further round trips.
        run: |options, settings| run(options, Settings { auth_token_ttl: None, ..settings }, progress::run),
    },
    Scenario { name: "loss", run: |options, settings| run(options, settings, loss::run) },
    Scenario { name: "late", run: |options, settings| run(options, settings, late::run) },
    Scenario { name: "kv", run: |options, settings| run(options, settings, kv::run) },
    Scenario { name: "gets", run: |options, settings| run(options, settings, gets::run) },
    Scenario { name: "watch", run: |options, settings| run(options, settings, watch::run) },
    Scenario { name: "lossless", run: |options, settings| run(options, settings, lossless::run) },
    Scenario { name: "quiet", run: |options, settings| run(options, settings, quiet::run) },
    Scenario { name: "election", run: |options, settings| run(options, settings, election::run) },
    Scenario { name: "services", run: |options, settings| run(options, settings, services::run) },
    Scenario {
        name: "member",
        run: |options, settings| run(options, Settings { members: 3, ..settings }, member::run),
    },
    Scenario {
        name: "addresses",
        run: |options, settings| run(options, Settings { members: 3, ..settings }, addresses::run),
    },
    Scenario {
        name: "restore",
        run: |options, settings| run(options, Settings { auth_token_ttl: Some(TOKEN_TTL), ..settings }, restore::run),
    },
    Scenario { name: "backup", run: |options, settings| run(options, settings, backup::run) },
    Scenario { name: "discovery", run: |options, settings| run(options, settings, discovery::run) },
    Scenario { name: "pages", run: |options, settings| run(options, settings, pages::run) },
    Scenario { name: "status", run: |options, settings| run(options, settings, status::run) },
    Scenario { name: "config", run: |options, settings| run(options, settings, config::run) },
    Scenario { name: "history", run: |options, settings| run(options, settings, history::run) },
    Scenario {
        name: "fleet",
        run: |options, settings| run(options, Settings { auth_token_ttl: Some(TOKEN_TTL), ..settings }, fleet::run),
    },
    Scenario {
        name: "links",
        // A login and a new stream would take more round trips than a lease has time for.
        run: |options, settings| {
            run(
                options,
                Settings { auth_token_ttl: settings.auth_token_ttl.and(Some(TOKEN_TTL)), ..settings },
                links::run,
            )
        },
    },
    Scenario {
        name: "packets",
        run: |options, settings| {
            let auth_token_ttl = settings.auth_token_ttl.and(Some(TOKEN_TTL));
            // An old version does not show whether a watch has caught up.
            let version = if options.seed.is_multiple_of(2) { "3.5.12" } else { settings.version };
            run(options, Settings { auth_token_ttl, version, ..settings }, packets::run)
        },
    },
    Scenario {
        name: "failover",
        run: |options, settings| {
            let auth_token_ttl = settings.auth_token_ttl.and(Some(TOKEN_TTL));
            run(options, Settings { members: 3, auth_token_ttl, ..settings }, failover::run)
        },
    },
    Scenario {
        name: "calls",
        run: |options, settings| {
            let auth_token_ttl = settings.auth_token_ttl.and(Some(TOKEN_TTL));
            run(options, Settings { members: 3, auth_token_ttl, ..settings }, calls::run)
        },
    },
    Scenario {
        name: "spread",
        run: |options, settings| {
            let auth_token_ttl = settings.auth_token_ttl.and(Some(TOKEN_TTL));
            run(options, Settings { members: 3, auth_token_ttl, ..settings }, spread::run)
        },
    },
    Scenario {
        name: "recovery",
        run: |options, settings| {
            let auth_token_ttl = settings.auth_token_ttl.or(Some(TOKEN_TTL));
            run(options, Settings { auth_token_ttl, ..settings }, recovery::run)
        },
    },
    Scenario {
        name: "ordinary",
        run: |options, settings| {
            let auth_token_ttl = settings.auth_token_ttl.and(Some(TOKEN_TTL));
            let permitted_prefix = if options.seed.is_multiple_of(3) { ordinary::SERVICES } else { "" };
            run(options, Settings { auth_token_ttl, permitted_prefix, ..settings }, ordinary::run)
        },
    },
    Scenario { name: "paused", run: |options, settings| run(options, settings, paused::run) },
    Scenario {
        name: "logins",
        run: |options, settings| run(options, Settings { auth_token_ttl: Some(TOKEN_TTL), ..settings }, logins::run),
    },
    Scenario {
        name: "transient",
        run: |options, settings| {
            let auth_token_ttl = settings.auth_token_ttl.and(Some(TOKEN_TTL));
            run(options, Settings { members: 3, auth_token_ttl, ..settings }, transient::run)
        },
    },
    Scenario { name: "closing", run: |options, settings| run(options, settings, closing::run) },
    Scenario { name: "leading", run: |options, settings| run(options, settings, leading::run) },
    Scenario {
        name: "guards",
        // A request overtakes another only at another member.
        run: |options, settings| run(options, Settings { members: 3, ..settings }, guards::run),
    },
    Scenario { name: "succession", run: |options, settings| run(options, settings, succession::run) },
    Scenario { name: "backlog", run: |options, settings| run(options, settings, backlog::run) },
    Scenario {
        name: "outage",
        run: |options, settings| {
            let auth_token_ttl = settings.auth_token_ttl.and(Some(TOKEN_TTL));
            run(options, Settings { members: 3, auth_token_ttl, ..settings }, outage::run)
        },
    },
    Scenario {
        name: "resumed",
        run: |options, settings| {
            let auth_token_ttl = settings.auth_token_ttl.and(Some(TOKEN_TTL));
            run(options, Settings { auth_token_ttl, ..settings }, resumed::run)
        },
    },
    Scenario {
        name: "proxy",
        run: |options, settings| {
            let settings = Settings { members: 1, auth_token_ttl: None, is_behind_grpc_proxy: true, ..settings };
            run(options, settings, proxy::run)
        },
    },
];

/// Runs that once failed: the scenario, its seed, and what was wrong. Each test run repeats them. A change of a
/// scenario or of the faults changes what a seed means, so only the last few are worth keeping.
pub const REGRESSIONS: &[(&str, u64, &str)] = &[
    ("addresses", 7710, "the token expired while a load balancer kept choosing a member without a quorum"),
    ("watch", 145_900, "the age did not include changes that were discarded before the consumer took them"),
    ("services", 1_800_141, "all watches followed the renewals that had borrowed a connection at another member"),
    ("services", 5_100_273, "the bound lacked the progress requests of watches that had followed the renewals"),
    ("loss", 11_948, "the check took a lock that was acquired before a suspend for one that was acquired after it"),
    ("loss", 17_197, "logins were checked on a path whose round trip was longer than the life of a token"),
    ("outage", 1099, "a stream from the last moments of an outage was awaited until the lease had expired"),
];

impl Scenario {
    /// The scenario with this name.
    pub fn named(name: &str) -> Option<Scenario> {
        ALL.iter().find(|scenario| scenario.name == name).copied()
    }

    /// Runs it once.
    pub fn run(self, options: &Options) -> Report {
        let mut rng = fastrand::Rng::with_seed(options.seed);
        let mut settings = Settings { members: if rng.bool() { 3 } else { 1 }, ..Settings::default() };
        if rng.bool() {
            // etcd's clocks may be a little faster: this is how long their second takes in simulated time.
            settings.server_second = Duration::from_millis(985);
        }
        if rng.bool() {
            settings.auth_token_ttl = Some(Duration::from_secs(rng.u64(2..20)));
        }
        settings.renewals_need_token = rng.bool();
        (self.run)(options, settings)
    }
}
