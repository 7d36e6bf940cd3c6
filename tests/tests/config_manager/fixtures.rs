//! The settings, files and handlers that these tests share.

use std::fs;
use std::path::PathBuf;
use std::sync::mpsc;

use gocore_etcd_core::config::{FileSource, Manager};
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

pub(crate) use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Settings {
    pub(crate) host: String,
    pub(crate) max_connections: u32,
    pub(crate) server: Server,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Server {
    pub(crate) port: u16,
}

pub(crate) fn settings(host: &str, port: u16) -> Settings {
    Settings { host: host.to_owned(), max_connections: 10, server: Server { port } }
}

/// A manager that refuses port 0.
pub(crate) fn manager(defaults: Settings) -> Manager<Settings> {
    Manager::new("app", defaults).validate(|settings: &Settings| match settings.server.port {
        0 => Err("server.port: must not be 0"),
        _ => Ok(()),
    })
}

/// A directory for `app.yaml`.
pub(crate) struct Directory(TempDir);

impl Directory {
    pub(crate) fn empty() -> Self {
        Self(tempfile::tempdir().expect("a directory"))
    }

    pub(crate) fn with(content: &str) -> Self {
        let directory = Self::empty();
        directory.write(content);
        directory
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.0.path().to_path_buf()
    }

    /// The file, for a manager that starts without it.
    pub(crate) fn optional_file(&self) -> FileSource {
        FileSource::new(self.0.path(), "app").expect("a source").optional(true)
    }

    pub(crate) fn write(&self, content: &str) {
        fs::write(self.0.path().join("app.yaml"), content).expect("written");
    }

    pub(crate) fn read(&self) -> String {
        fs::read_to_string(self.0.path().join("app.yaml")).expect("read")
    }
}

/// The calls of a manager's handlers.
pub(crate) struct HandlerCalls(mpsc::Receiver<String>);

impl HandlerCalls {
    /// Records each change as `old port -> new port`, and each error.
    pub(crate) fn of(manager: &Manager<Settings>) -> Self {
        let (sender, reported) = mpsc::channel();
        let error_sender = sender.clone();
        manager.on_change(move |old, new| {
            let _ = sender.send(format!("{} -> {}", old.server.port, new.server.port));
        });
        manager.on_error(move |error| {
            let _ = error_sender.send(error.to_string());
        });
        Self(reported)
    }

    pub(crate) async fn next(&self) -> String {
        gocore_etcd_tests::eventually(WAIT_TIMEOUT, "a handler is called", async || self.0.try_recv().ok()).await
    }

    pub(crate) fn assert_no_more(&self) {
        assert_eq!(self.0.try_recv().ok(), None);
    }
}
