use super::*;
use crate::base::client_config::ClientConfig;
use crate::base::tasks::Tasks;
use crate::client::cache::Cache;
use crate::protocol::kv_client::KeyValue;

const PREFIX: &str = "/a/";

/// The stored configuration after its only key, `port`, was set to `value` at `revision`.
fn stored(revision: i64, value: &str) -> StoredState {
    let (key, value) = (format!("{PREFIX}port").into_bytes(), value.as_bytes().to_vec());
    let kv = KeyValue { key, value, create_revision: 1, mod_revision: revision, version: 1, lease: 0 };
    StoredState::read(PREFIX, revision, &[kv])
}

#[tokio::test]
async fn the_cache_is_up_to_date_only_if_it_matches_etcd() {
    let directory = tempfile::tempdir().unwrap();
    let config = ClientConfig::new(["127.0.0.1:1"]).cache_dir(directory.path());
    let cache = Cache::new(&config, &[], &Tasks::new()).range(PREFIX);

    let known = KnownState::new(PREFIX.into(), cache.clone(), false);
    assert!(!known.is_cached(), "nothing is known");
    for (revision, value, is_cached) in [(2, "80", true), (3, "[", false), (4, "81", true)] {
        known.record(&stored(revision, value), SuspendAwareInstant::ZERO);
        assert_eq!(known.is_cached(), is_cached, "{value}");
    }

    // For a configuration manager, a document is cached only after the manager has accepted it and called its approval.
    let managed = KnownState::new(PREFIX.into(), cache.managed("app"), true);
    managed.record(&stored(5, "82"), SuspendAwareInstant::ZERO);
    assert!(!managed.is_cached(), "the manager has not accepted it yet");
    managed.approval(5).unwrap()();
    assert!(managed.is_cached());
    managed.record(&stored(6, "0"), SuspendAwareInstant::ZERO);
    assert!(!managed.is_cached(), "the manager has refused it");
}

#[test]
fn a_lower_revision_counts_only_if_it_was_requested_after_the_higher_one_had_arrived() {
    let known = KnownState::new(PREFIX.into(), CachedRange::default(), false);
    let revision = || known.get().unwrap().revision;
    let watch_started = SuspendAwareInstant::now();
    known.record(&stored(30, "saved"), SuspendAwareInstant::now());
    known.record(&stored(29, "from a watch that lags"), watch_started);
    assert_eq!(revision(), 30);
    known.record(&stored(3, "restored"), SuspendAwareInstant::now().plus(Duration::from_nanos(1)));
    assert_eq!(revision(), 3);
}
