#![expect(dead_code)]

use std::collections::HashMap;

use serde::Deserialize;

use super::*;
use crate::manager::fields::search::probe;
use crate::manager::merge::tests::map;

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

fn without_defaults() -> Finder {
    Finder::new([].into(), Some(Type::Rust(probe::<Settings>)), false)
}

fn with_defaults(defaults: &str, of_type: Option<Type>) -> Finder {
    Finder::new(Field::of_defaults(&map(defaults)).into(), of_type, true)
}

/// The paths, each with `?` if it only fills an entry. Empty if there are none.
fn shown(found: Found) -> String {
    let path = |setting: &Setting| setting.keys.join(".") + if setting.needs_entry.is_some() { "?" } else { "" };
    match found {
        Found::Settings(settings) => Vec::from_iter(settings.iter().map(path)).join(" "),
        Found::MaybeEntry(keys) => format!("maybe {}", keys.join(".")),
        Found::Nothing => String::new(),
    }
}

fn path_of(name: &str) -> String {
    name.strip_prefix("APP_").map(|name| shown(without_defaults().variable(name, true, false))).unwrap_or_default()
}

#[test]
fn the_type_decides_where_the_name_of_a_variable_is_split() {
    for (name, path) in [
        ("APP_DATABASE_MAX_CONNECTIONS", "database.maxConnections"),
        ("APP_DATABASE__MAXCONNECTIONS", "database.maxConnections"),
        ("APP__DATABASE__URL", "database.url"),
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
    let deep = format!("APP_STORE{}", "__A".repeat(100));
    for name in ["APP_", "APP___", "APP_DATABASE_ULR", "APP_UPSTREAMS_EU_ULR", "APP_PORT_80_TCP", &long, &deep] {
        assert_eq!(path_of(name), "", "{name}");
    }
}

#[test]
fn a_name_that_fits_two_fields_of_the_defaults_sets_both_unless_two_underscores_choose() {
    let finder = with_defaults("{db: {host: a, max_conns: 1}, db_host: a, a__b: 1}", None);
    for (name, paths) in [
        ("DB_HOST", "db.host db_host"),
        ("DB__HOST", "db.host"),
        ("DB_MAX__CONNS", ""),
        ("A__B", "a__b"),
        ("DB_PORT", ""),
    ] {
        assert_eq!(shown(finder.variable(name, true, false)), paths, "{name}");
    }
}

#[test]
fn a_file_without_the_prefix_adds_an_entry_only_if_it_marks_the_key() {
    let finders = [without_defaults(), with_defaults("{database: null, log: {}}", Some(Type::Rust(probe::<Settings>)))];
    for (file, path) in [
        ("database.url", "database.url"),
        ("appDatabaseMaxConnections.TXT", "database.maxConnections"),
        ("app/database/url", "database.url"),
        ("upstreams_eu-west_url", "upstreams.eu-west.url?"),
        ("upstreams.eu.url", "upstreams.eu.url?"),
        ("upstreams_eu/url", "upstreams.eu.url?"),
        ("upstreams/eu-west/url.txt", "upstreams.eu-west.url"),
        ("upstreams__eu__url", "upstreams.eu.url"),
        ("app-upstreams-eu-url", "upstreams.eu.url"),
        ("log/example.com", "log.example.com"),
        ("log__http", "log.http"),
        ("APP_LOG_HTTP", "log.http"),
        ("log_http", "maybe log.http"),
        ("log.json", "maybe log.json"),
        ("flat_own_store_kind", "flat.own-store.kind"),
        ("_database_url", ""),
        ("database_url.bak", ""),
        ("apple_database_url", ""),
    ] {
        finders.iter().for_each(|finder| assert_eq!(shown(finder.file(file, "app")), path, "{file}"));
    }
}

#[test]
fn only_a_folder_whose_files_can_name_settings_is_entered() {
    let finder = with_defaults("{mail_password: a}", Some(Type::Rust(probe::<Settings>)));
    for folder in ["app", "database", "app_database", "mail", "upstreams", "upstreams/eu", "upstreams-eu"] {
        assert!(finder.is_folder_of_settings(folder, "app"), "{folder}");
    }
    for folder in ["kubernetes.io", "mai", "log_level", "log/http", "app/app"] {
        assert!(!finder.is_folder_of_settings(folder, "app"), "{folder}");
    }
}

#[test]
fn with_defaults_a_type_that_hides_its_fields_takes_no_foreign_file() {
    let finder = with_defaults("{store: null, flat: {url: a}}", Some(Type::Rust(probe::<Settings>)));
    for (file, path) in [("store.jks", ""), ("flat.pem", ""), ("flat_other", ""), ("flat__other", "flat.other")] {
        assert_eq!(shown(finder.file(file, "app")), path, "{file}");
    }
}

#[test]
fn settings_that_are_a_map_take_each_file_only_without_defaults() {
    for (has_defaults, path) in [(false, "api_key"), (true, "")] {
        let finder = Finder::new([].into(), Some(Type::Rust(probe::<HashMap<String, String>>)), has_defaults);
        assert_eq!(shown(finder.file("api_key", "app")), path);
    }
}
