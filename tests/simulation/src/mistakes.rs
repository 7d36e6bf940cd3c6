//! The mistakes that the library can make on purpose, and the scenario that finds each.
//!
//! Each is a `mistake!` in the library's source. They show that the checks can fail.

use crate::scenarios::Scenario;
use crate::world::Options;

/// The name of each mistake and of the scenario that finds it.
pub const ALL: &[(&str, &str)] = &[
    ("all-requests-at-once", "services"),
    ("any-cluster-used", "addresses"),
    ("any-incarnation-deleted", "late"),
    ("change-skipped-at-resume", "watch"),
    ("change-told-again-at-resume", "watch"),
    ("closed-without-cleanup", "calm"),
    ("current-while-disconnected", "status"),
    ("deleted-instance-not-written-again", "discovery"),
    ("document-saved-over-a-newer-one", "config"),
    ("doubt-not-reported", "kv"),
    ("entry-not-withdrawn", "calm"),
    ("fence-not-checked", "late"),
    ("fence-not-raised", "late"),
    ("gap-before-a-watch-ignored", "calm"),
    ("given-up-for-an-old-token", "calm"),
    ("history-recorded-over-a-newer-one", "history"),
    ("idle-client-not-probed", "status"),
    ("instance-not-registered-again", "services"),
    ("instance-taken-from-another", "discovery"),
    ("lease-counted-from-the-answer", "loss"),
    ("lease-held-until-a-timer-ends-it", "loss"),
    ("lease-not-revoked", "calm"),
    ("lease-of-another-adopted", "calm"),
    ("lease-renewed-late", "calm"),
    ("lease-without-margin", "loss"),
    ("misdirected-connection-kept", "addresses"),
    ("name-free-before-its-key-is-gone", "lock"),
    ("new-token-not-used", "calm"),
    ("old-identity-comes-back", "late"),
    ("one-name-for-all-contenders", "lock"),
    ("one-permit-too-many", "shared"),
    ("overwritten-instance-not-written-again", "discovery"),
    ("own-key-not-watched", "calm"),
    ("owner-without-a-lease", "loss"),
    ("page-of-a-newer-revision", "pages"),
    ("period-claimed-twice", "job"),
    ("reader-ignores-a-writer", "shared"),
    ("request-without-a-deadline", "kv"),
    ("silence-not-counted-in-the-age", "status"),
    ("silent-read-left-alone", "member"),
    ("silent-watch-stream-kept", "status"),
    ("slow-write-repeated", "services"),
    ("snapshot-changes-no-instance", "discovery"),
    ("snapshot-removes-no-instance", "discovery"),
    ("turn-not-confirmed", "calm"),
    ("unlock-without-a-delete", "calm"),
    ("watch-silent-after-a-compaction", "watch"),
    ("write-of-an-owner-not-guarded", "calm"),
    ("write-sent-again", "kv"),
];

/// How many schedules to try for each. Most are found by one of the first ten.
const SCHEDULES: u64 = 500;

/// The first seed that finds a mistake, with the broken promise.
pub fn find(mistake: &'static str, scenario: Scenario) -> Option<(u64, String)> {
    (0..SCHEDULES).find_map(|seed| {
        let run = |mistake| scenario.run(&Options { seed, mistake, ..Default::default() }).broken;
        // Without the mistake, the same schedule must hold.
        run(mistake).filter(|_| run("").is_none()).map(|promise| (seed, promise))
    })
}
