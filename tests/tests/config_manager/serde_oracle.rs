//! Compares a manager without defaults with serde_json, for random values in random layers.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;
use futures_util::future::{BoxFuture, FutureExt};
use gocore_etcd_core::config::{Document, Manager, Source};
use gocore_etcd_tests::seed;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::process::has_variables;

#[derive(Debug, PartialEq, Deserialize)]
struct Settings {
    #[serde(alias = "address")]
    bind: String,
    #[serde(default)]
    origins: BTreeSet<String>,
    #[serde(alias = "db")]
    database: Option<Database>,
    #[serde(default)]
    limits: BTreeMap<String, u8>,
    store: Option<Store>,
    listen: Option<Listen>,
    level: Option<Level>,
    #[serde(flatten)]
    common: Common,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Database {
    password: String,
    #[serde(default = "ten")]
    max_connections: u8,
}

fn ten() -> u8 {
    10
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
enum Store {
    Disk { path: String },
    Memory { max_size: Option<u8> },
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(untagged, expecting = "an address")]
enum Listen {
    Tcp { port: u8 },
    Unix { socket: String },
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Level {
    Info,
    Debug,
}

#[derive(Debug, PartialEq, Deserialize)]
struct Common {
    #[serde(alias = "title")]
    name: Option<String>,
    workers: Option<u8>,
    #[serde(default)]
    verbose: bool,
}

/// Each value that a layer may set: its path, its variable, and how to make a value. A few values are wrong.
#[expect(clippy::type_complexity)]
const LEAVES: [(&str, &str, fn(&mut Rng) -> Value); 14] = [
    ("bind", "BIND", text),
    ("origins", "ORIGINS", |rng| json!([text(rng), text(rng)])),
    ("database.password", "DATABASE_PASSWORD", text),
    ("database.maxConnections", "DATABASE_MAX_CONNECTIONS", number),
    ("limits.per_user", "LIMITS_PER_USER", number),
    ("store.kind", "STORE_KIND", |rng| json!(rng.choice(["disk", "memory"]))),
    ("store.path", "STORE_PATH", text),
    ("store.max_size", "STORE__MAX_SIZE", number),
    ("listen.port", "LISTEN_PORT", number),
    ("listen.socket", "LISTEN_SOCKET", text),
    ("level", "LEVEL", |rng| json!(rng.choice(["info", "debug", "info", "debug", "loud"]))),
    ("name", "NAME", text),
    ("workers", "WORKERS", number),
    ("verbose", "VERBOSE", |rng| json!(rng.bool())),
];

fn text(rng: &mut Rng) -> Value {
    json!(rng.choice(["a", "b c", "1", "007", "1.10", "true", "no", "[a]", "é"]))
}

fn number(rng: &mut Rng) -> Value {
    json!(if rng.u8(..30) == 0 { 300 } else { rng.u16(..3) })
}

fn set(document: &mut Value, path: &str, value: Value) {
    *path.split('.').fold(document, |document, key| &mut document[key]) = value;
}

/// One case: two layers of documents below the variables, and all of it merged under the fields' own names.
struct Case {
    documents: [Value; 2],
    variables: Vec<(String, String)>,
    merged: Value,
}

fn case(rng: &mut Rng, prefix: &str) -> Case {
    let mut case = Case { documents: [json!({"unknown": 1}), json!({})], variables: Vec::new(), merged: json!({}) };
    for layer in 0..3 {
        let aliases = [("bind", "address"), ("database", "db"), ("name", "title")].map(|it| rng.bool().then_some(it));
        for (path, variable, value) in LEAVES {
            if rng.u8(..5) >= 2 {
                continue;
            }
            let value = value(rng);
            set(&mut case.merged, path, value.clone());
            let path = aliases.iter().flatten().fold(path.to_owned(), |path, (name, alias)| path.replace(name, alias));
            match case.documents.get_mut(layer) {
                Some(document) => set(document, &path, value),
                None => {
                    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                    case.variables.push((format!("{prefix}_{variable}"), text));
                }
            }
        }
    }
    case
}

struct Memory(Value);

impl Source for Memory {
    fn name(&self) -> &str {
        "memory"
    }

    fn load(&self) -> BoxFuture<'_, gocore_etcd_core::Result<Document>> {
        async { Document::from_json(&self.0.to_string()) }.boxed()
    }
}

#[tokio::test]
async fn a_program_gets_what_serde_makes_of_the_merged_values() {
    let seed = seed::seed().to_string();
    let mut rng = seed::rng("serde oracle");
    let cases: Vec<_> = (0..400).map(|number| case(&mut rng, &format!("CASE{number}"))).collect();
    let variables = cases.iter().flat_map(|case| &case.variables).map(|(name, value)| (&**name, &**value));
    let variables: Vec<_> = variables.chain([(seed::SEED, &*seed)]).collect();
    if !has_variables("serde_oracle::a_program_gets_what_serde_makes_of_the_merged_values", &variables) {
        return;
    }
    let mut accepted = 0;
    for (number, Case { documents, variables, merged }) in cases.into_iter().enumerate() {
        let [base, overlay] = documents.clone().map(Memory);
        let manager = Manager::<Settings>::without_defaults(&format!("case{number}")).environment(true);
        let read = manager.source(base).overlay(overlay).load().await.map(|manager| manager.get());
        let expected = Settings::deserialize(&merged);
        assert_eq!(read.as_deref().ok(), expected.as_ref().ok(), "{documents:?} {variables:?} {read:?} {expected:?}");
        accepted += usize::from(read.is_ok());
    }
    assert!((40..360).contains(&accepted), "{accepted}");
}
