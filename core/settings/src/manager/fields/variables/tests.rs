#![expect(dead_code)]

use std::collections::HashMap;

use serde::Deserialize;

use super::*;

#[derive(Deserialize)]
struct Settings {
    database: Option<Database>,
    database_url: String,
    log: HashMap<String, String>,
    log_level: String,
    upstreams: HashMap<String, Database>,
    store: Store,
    stores: HashMap<String, Store>,
    mode: Mode,
    port: Port,
    flat: Flat,
    deep: Deep,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Database {
    url: String,
    #[serde(alias = "pool")]
    max_connections: u16,
}

#[derive(Deserialize)]
#[serde(tag = "kind")]
enum Store {
    Disk { max_size: u8 },
}

#[derive(Deserialize)]
enum Mode {
    ReadOnly { until: u8 },
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Port {
    Number(u16),
    Name(String),
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Flat {
    own_section: Database,
    own_store: Store,
    #[serde(flatten)]
    rest: Database,
}

#[derive(Deserialize)]
struct Deep(HashMap<String, Deep>);

/// The path that a variable sets. Empty if it sets none.
fn path_of(name: &str) -> String {
    let (found, _) = read::<Settings>("app", vec![(name.to_owned(), "1".into())]).unwrap_or_default();
    let (mut keys, mut map) = (Vec::new(), Some(&found.values));
    while let Some((key, value)) = map.and_then(|map| map.entries.iter().next()) {
        keys.push(key.as_str());
        map = if let RawValue::Map(map) = value { Some(map) } else { None };
    }
    keys.join(".")
}

#[test]
fn the_type_decides_where_the_name_of_a_variable_is_split() {
    for (name, path) in [
        ("APP_DATABASE_MAX_CONNECTIONS", "database.maxConnections"),
        ("APP_DATABASE__MAXCONNECTIONS", "database.maxConnections"),
        ("APP_DATABASE_POOL", "database.pool"),
        ("APP_DATABASE_URL", "database_url"),
        ("APP_DATABASE__URL", "database.url"),
        ("APP_LOG_LEVEL", "log_level"),
        ("APP_LOG_HTTP_CLIENT", "log.http_client"),
        ("APP_UPSTREAMS_EU_WEST_URL", "upstreams.eu_west.url"),
        ("APP_STORE_MAX_SIZE", "store.max_size"),
        ("APP_STORE_LOGIN__USER_NAME", "store.login.user_name"),
        ("APP_MODE_READ_ONLY_UNTIL", "mode.ReadOnly.until"),
        ("APP_FLAT_OWN_SECTION_URL", "flat.own-section.url"),
        ("APP_FLAT_OWN_STORE_MAX_SIZE", "flat.own-store.max_size"),
        ("APP_STORES_EU_MAX_SIZE", "stores.eu.max_size"),
        ("APP_STORES_EU_WEST__KIND", "stores.eu_west.kind"),
        ("APP_FLAT_URL", "flat.url"),
    ] {
        assert_eq!(path_of(name), path, "{name}");
    }
}

#[test]
fn a_variable_without_a_field_sets_nothing() {
    let long = format!("APP_DEEP{}_", "_A".repeat(100));
    for name in
        ["APP_", "APP___", "APP_LOG_", "APP_DATABASE_ULR", "APP_UPSTREAMS_EU_ULR", "APP_PORT_80_TCP", "X", &long]
    {
        assert_eq!(path_of(name), "", "{name}");
    }
    let names = ["APP_TYPO", "APP_SERVICE_HOST", "OTHER"].map(|name| (name.to_owned(), "1".into()));
    assert_eq!(read::<Settings>("app", names.into()).unwrap().1, ["APP_TYPO"]);
}
