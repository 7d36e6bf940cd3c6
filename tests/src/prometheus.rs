//! Debian's Prometheus, which scrapes the metrics of one client and evaluates rules.

use std::collections::BTreeSet;
use std::fs;
use std::process::{Command, Stdio};

use anyhow::Result;
use gocore_etcd_core::Client;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::child::ChildGuard;
use crate::debian::unpack_package;
use crate::fixtures::WAIT_TIMEOUT;
use crate::http;
use crate::port::Port;

const PROGRAM: &str = "./usr/bin/prometheus";

/// A running Prometheus on a free local port.
pub struct Prometheus {
    _process: ChildGuard,
    port: Port,
    _exporter: JoinSet<()>,
    _directory: TempDir,
}

impl Prometheus {
    /// Starts it with this file of rules. It scrapes and evaluates twice a second.
    ///
    /// # Errors
    /// If the package cannot be unpacked, or its program cannot be run.
    pub async fn start(rules: &str, client: Client) -> Result<Self> {
        let mut command = Command::new(unpack_package("prometheus", PROGRAM)?.join(PROGRAM));
        let (directory, port, listener) = (TempDir::new()?, Port::reserve()?, TcpListener::bind("127.0.0.1:0").await?);
        let settings = json!({
            "global": {"scrape_interval": "500ms", "evaluation_interval": "500ms"},
            "rule_files": ["rules.yml"],
            "scrape_configs": [{"job_name": "program", "static_configs": [{"targets": [listener.local_addr()?]}]}],
        });
        fs::write(directory.path().join("prometheus.yml"), settings.to_string())?;
        fs::write(directory.path().join("rules.yml"), rules)?;
        let mut exporter = JoinSet::new();
        exporter.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                answer(stream, &client).await.unwrap_or_else(|error| eprintln!("a scrape has failed: {error}"));
            }
        });
        command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=data", "--log.level=warn"]);
        command.arg(format!("--web.listen-address={}", port.address())).current_dir(&directory).stdin(Stdio::null());
        Ok(Self { _process: ChildGuard::spawn(command)?, port, _exporter: exporter, _directory: directory })
    }

    /// The names of the alerts that fire. None unless the last scrape has succeeded.
    pub async fn firing(&self) -> Option<BTreeSet<String>> {
        self.data("query?query=up").await.filter(|up| up["result"][0]["value"][1] == "1")?;
        let data = self.data("alerts").await?;
        let firing = data["alerts"].as_array()?.iter().filter(|alert| alert["state"] == "firing");
        firing.map(|alert| alert["labels"]["alertname"].as_str().map(str::to_owned)).collect()
    }

    async fn data(&self, path: &str) -> Option<Value> {
        let body = http::get(self.port.number(), &format!("/api/v1/{path}"), WAIT_TIMEOUT).await.ok()?;
        Some(serde_json::from_str::<Value>(&body).ok()?["data"].take())
    }
}

async fn answer(mut stream: TcpStream, client: &Client) -> std::io::Result<()> {
    let mut request = BufReader::new(&mut stream).lines();
    while request.next_line().await?.is_some_and(|line| !line.is_empty()) {}
    let response = format!("HTTP/1.0 200 OK\r\nContent-Type: text/plain; version=0.0.4\r\n\r\n{}", client.metrics());
    stream.write_all(response.as_bytes()).await
}
