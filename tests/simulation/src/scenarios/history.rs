//! Clients that save a configuration and record its history, and one client that saves without recording.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use etcd_client::proto::PbEvent;
use gocore_etcd_core::config::{HistoryOptions, Map, Value};
use gocore_etcd_core::{Document, EtcdSource, Result};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::checks::timeouts::assert_returns_within;
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const CONFIG: &str = "/go-core/config/app/";
const HISTORY: &str = "/go-core/.gocore-history/app/";
const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_VERSIONS: usize = 5;
/// The name of the client that saves without recording. Each value in its documents begins with this.
const NON_RECORDING: &str = "plain";

/// The changes of all keys by revision; None for a deletion.
type Changes = BTreeMap<i64, Vec<(String, Option<String>)>>;

/// Each save by a recording client that changed something has exactly one history entry, in order, until the entry is
/// pruned.
pub(super) async fn run(world: World) {
    let changes = Arc::new(Mutex::new(Changes::new()));
    let observed = Arc::clone(&changes);
    world.cluster.observe(Box::new(move |event: &PbEvent| {
        let Some(kv) = &event.kv else { return };
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        let change = (text(&kv.key), (kv.version > 0).then(|| text(&kv.value)));
        observed.lock().expect("no panic").entry(kv.mod_revision).or_default().push(change);
    }));
    let mut clients: Vec<_> = (0..random::number(2..4)).map(|number| format!("client{number}")).collect();
    clients.push(NON_RECORDING.to_owned());
    // Some documents are so large that their copy for the history is written in a separate request before the save.
    let (value_count, padding) =
        if random::happens(0.05) { (2, 140_000) } else { (random::millis(1..120).as_millis() as usize, 0) };
    let fault_duration = random::millis(5_000..if padding > 0 { 12_000 } else { 40_000 });
    let mut running = JoinSet::new();
    for name in &clients {
        let saving = save(world.clone(), name.clone(), (value_count, padding), Instant::now() + fault_duration);
        running.spawn(world.process(name).run(saving));
    }
    faults::inject(&world, &clients, fault_duration).await;
    let confirmed = running.join_all().await.concat();
    sleep(Duration::from_secs(13)).await;
    let changes = changes.lock().expect("no panic").clone();
    check(&changes, &confirmed);
    world.cluster.delete_all();
    leftovers::assert_none_after_ttl(&world).await;
}

/// Returns the revisions and messages of the saves that were confirmed. No two saves have the same message or document.
async fn save(world: World, name: String, (value_count, padding): (usize, usize), end: Instant) -> Vec<(i64, String)> {
    let client = world.client(&name).await;
    let mut source = client.config_source("app").expect("the client is open").with_timeout(TIMEOUT);
    if name != NON_RECORDING {
        source = source.with_history(HistoryOptions::default().max_versions(MAX_VERSIONS)).expect("a valid limit");
    }
    let mut confirmed = Vec::new();
    for number in 0.. {
        if Instant::now() >= end {
            break;
        }
        sleep(random::millis(1..if name == NON_RECORDING { 8000 } else { 2000 })).await;
        let message = format!("{name}-{number}");
        let value = Value::Text(message.clone() + &"_".repeat(padding));
        let document = Document::new((0..value_count).map(|at| (format!("v{at:03}"), value.clone())).collect::<Map>());
        let saved = match name == NON_RECORDING {
            true => source.save(&document).await.map(|_| None),
            false => change_with_history(&source.clone().with_message(&message), &document).await,
        };
        trace!("{message}: {:?}", saved.as_ref().map_err(ToString::to_string));
        confirmed.extend(saved.ok().flatten().map(|revision| (revision, message)));
    }
    logins::assert_possible(&world, [&client]).await;
    assert_returns_within(Duration::from_secs(6), "close", client.close()).await.ok();
    confirmed
}

/// Rolls back, saves or saves conditionally, at random. Returns the revision of a save, but not that of a rollback,
/// which may have changed nothing.
async fn change_with_history(source: &EtcdSource, document: &Document) -> Result<Option<i64>> {
    // A pause between two attempts may end after the timeout.
    let call_timeout = TIMEOUT + Duration::from_secs(1);
    if random::happens(0.2) {
        assert_returns_within(call_timeout, "rollback", source.rollback(None)).await.map(|_| None)
    } else if random::happens(0.5) {
        assert_returns_within(call_timeout, "save", source.save(document)).await.map(Some)
    } else {
        let revision = source.load().await?.revision();
        assert_returns_within(call_timeout, "save_if", source.save_if(document, revision)).await.map(Some)
    }
}

/// Replays all changes, and compares each new entry with the document before and after its revision.
fn check(changes: &Changes, confirmed: &[(i64, String)]) {
    let mut keys = BTreeMap::new();
    // `recorded` is the document that the history stores for the `newest` version.
    let (mut newest, mut recorded, mut messages, mut saves) = (0, String::new(), BTreeSet::new(), BTreeSet::new());
    for (revision, changed) in changes {
        let before = encode_document(&keys);
        for (key, value) in changed {
            match value {
                Some(value) => keys.insert(key.as_str(), value.as_str()),
                None => keys.remove(key.as_str()),
            };
        }
        let (after, log) = (encode_document(&keys), format!("{HISTORY}log/"));
        let mut entries: Vec<_> =
            changed.iter().filter_map(|(key, value)| Some((key.strip_prefix(&log)?, value.as_ref()?))).collect();
        entries.sort_unstable();
        let mut has_save_entry = false;
        for (version, entry) in &entries {
            let entry: serde_json::Value = serde_json::from_str(entry).expect("JSON");
            newest += 1;
            if version.parse() != Ok(newest) {
                report_violation(format!("revision {revision} records version {version} in place of {newest}"));
            }
            // An entry with `others_revision` records, afterwards, a change that was made without recording.
            let is_save_entry = entry.get("others_revision").is_none();
            if is_save_entry && (has_save_entry || recorded != before || !messages.insert(entry["message"].to_string()))
            {
                report_violation(format!("version {newest} repeats a save, or the state before it was not recorded"));
            }
            let parts = format!("{HISTORY}doc/{version}/{}/", entry["digest"].as_str().unwrap_or_default());
            let copy: String = below(&keys, &parts).map(|(_, part)| part).collect();
            if copy == recorded || copy != *if is_save_entry { &after } else { &before } {
                report_violation(format!("the copy of version {newest} is not the new state of revision {revision}"));
            }
            (recorded, has_save_entry) = (copy, is_save_entry);
            saves.extend(entry["message"].as_str().map(|message| (*revision, message.to_owned())));
        }
        if after != before && !has_save_entry && !after.contains(NON_RECORDING) {
            report_violation(format!("the recording save at revision {revision} has no entry"));
        }
        let kept: Vec<i64> = below(&keys, &log).filter_map(|(version, _)| version.parse().ok()).collect();
        if !kept.iter().copied().eq((newest - MAX_VERSIONS as i64).max(0) + 1..=newest) {
            report_violation(format!("at revision {revision} the versions are {kept:?}, and the newest is {newest}"));
        }
        let copies = format!("{HISTORY}doc/");
        let copies: BTreeSet<_> = below(&keys, &copies).filter_map(|(key, _)| Some(key.rsplit_once('/')?.0)).collect();
        if !entries.is_empty() && copies.len() != kept.len() {
            report_violation(format!("at revision {revision} the versions {kept:?} have the copies {copies:?}"));
        }
    }
    if let Some((revision, message)) = confirmed.iter().find(|save| !saves.contains(save)) {
        report_violation(format!("{message} was saved at revision {revision}, which has no such entry"));
    }
}

fn below<'a>(keys: &BTreeMap<&'a str, &'a str>, prefix: &str) -> impl Iterator<Item = (&'a str, &'a str)> {
    keys.iter().filter_map(move |(key, value)| Some((key.strip_prefix(prefix)?, *value)))
}

/// The stored document in the format in which the history stores a version's content.
fn encode_document(keys: &BTreeMap<&str, &str>) -> String {
    below(keys, CONFIG).map(|(key, value)| format!("{} {} {key} {value}\n", key.len(), value.len())).collect()
}
