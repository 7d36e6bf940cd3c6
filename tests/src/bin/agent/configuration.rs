//! The configuration commands of the agent, the program that tests control (see `main.rs`).

use std::sync::Arc;

use gocore_etcd_core::config::{ConfigWatch, Document, Manager, Map};
use gocore_etcd_core::{Client, ErrorKind, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{emit, emit_failure, now};

#[derive(Serialize, Deserialize)]
struct Settings {
    greeting: String,
    port: u16,
}

/// The configuration that the agent watches.
#[derive(Default)]
pub(crate) struct Configuration {
    settings: Option<Arc<Manager<Settings>>>,
}

impl Configuration {
    /// Executes a command about configuration. Returns false if `command_name` is another command.
    pub(crate) async fn execute(&mut self, client: &Client, command_name: &str, command: &Value) -> Result<bool> {
        let text = |field: &str| command[field].as_str().unwrap_or_default();
        match command_name {
            "configure" => {
                let settings = Manager::new(text("name"), Settings { greeting: "hello".to_owned(), port: 80 })
                    .path(text("path"))
                    .overlay(client.config_source(text("name"))?)
                    .report(command["report"] == 1);
                let fatal_port = command["fatal_port"].clone();
                settings.on_change(move |old, new| {
                    if fatal_port == new.port {
                        std::process::exit(3);
                    }
                    let (was, is) = (describe(old), describe(new));
                    emit(json!({"event": "changed", "old": was, "new": is, "at_ns": now()}));
                });
                settings
                    .on_error(|error| emit(json!({"event": "refused", "message": error.to_string(), "at_ns": now()})));
                settings.start_watch().await?;
                emit(json!({"event": "configured", "settings": describe(&settings.get()), "at_ns": now()}));
                self.settings = Some(Arc::new(settings));
            }
            "save_config" => {
                let mut document = match text("document") {
                    "" => Map::new(),
                    json => Document::from_json(json)?.nested().clone(),
                };
                if !text("greeting").is_empty() {
                    document.insert("greeting".to_owned(), text("greeting").into());
                }
                if let Some(port) = command["port"].as_i64() {
                    document.insert("port".to_owned(), port.into());
                }
                let revision = client.config_source(text("name"))?.save(&Document::new(document)).await?;
                emit(json!({"event": "saved", "revision": revision, "at_ns": now()}));
            }
            "load_config" => emit_document(Some(&client.config_source(text("name"))?.load().await?)),
            "watch_config" => drop(tokio::spawn(emit_changes(client.config_source(text("name"))?.watch()?))),
            _ => return Ok(false),
        }
        Ok(true)
    }
}

async fn emit_changes(mut watch: ConfigWatch) {
    loop {
        match watch.next().await {
            Ok(change) => emit_document(change.document.as_ref()),
            Err(error) if error.kind() == ErrorKind::Closed => return,
            Err(error) => emit_failure("watch_config", &error),
        }
    }
}

fn emit_document(document: Option<&Document>) {
    emit(json!({"event": "config", "document": document.map(Document::to_json), "at_ns": now()}));
}

fn describe(settings: &Settings) -> String {
    format!("greeting {}, port {}", settings.greeting, settings.port)
}
