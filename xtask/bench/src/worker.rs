//! A worker is a process that runs the measured operations, usually in another language. It reads commands from its
//! standard input.
//!
//! The programs are in `xtask/bench/clients`; `worker.c` describes the protocol.

use std::fmt::Display;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use etcd_client::{Client as PlainClient, Txn, TxnOp};
use tokio::task::JoinSet;

use super::measure::{RoundDurations, Work};
use super::work::VALUE;

/// The number of events in one round. It is less than a watch buffers for a slow consumer.
const EVENTS: usize = 2000;
/// The number of events in one transaction.
const EVENTS_PER_TXN: usize = 100;

pub(crate) struct Worker {
    name: &'static str,
    child: Child,
    commands: Option<ChildStdin>,
    responses: BufReader<ChildStdout>,
    /// Forwards the standard error, and returns the line that explains a failure.
    errors: Option<JoinHandle<String>>,
}

impl Worker {
    pub(crate) fn start(name: &'static str, mut command: Command) -> Result<Worker> {
        let spawned = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let mut child = spawned.with_context(|| name.to_string())?;
        let (commands, responses) = (child.stdin.take(), child.stdout.take());
        let responses = BufReader::new(responses.context("no pipe")?);
        let errors = BufReader::new(child.stderr.take().context("no pipe")?);
        let errors = Some(thread::spawn(move || forward_stderr(errors)));
        Ok(Worker { name, child, commands, responses, errors })
    }

    pub(crate) fn name(&self) -> &'static str {
        self.name
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Sends a command and waits for the answer.
    pub(crate) fn request(&mut self, command: &str, number: usize) -> RoundDurations {
        self.send(command, number)?;
        self.read_response()
    }

    pub(crate) fn send(&mut self, command: &str, number: impl Display) -> Result<()> {
        let Some(commands) = &mut self.commands else { bail!("{}: it has exited", self.name) };
        writeln!(commands, "{command} {number}").with_context(|| format!("{}: {command}", self.name))
    }

    pub(crate) fn read_response(&mut self) -> RoundDurations {
        let mut line = String::new();
        if self.responses.read_line(&mut line).context(self.name)? == 0 {
            let why = self.exit_reason();
            bail!("{}: {why}", self.name);
        }
        let nanos: Vec<u64> = serde_json::from_str(&line).context(self.name)?;
        Ok(nanos.into_iter().map(Duration::from_nanos).collect())
    }

    /// Why the process has exited. Called when it has closed its standard output.
    fn exit_reason(&mut self) -> String {
        self.commands = None;
        let status = self.child.wait().map_or_else(|error| error.to_string(), |status| status.to_string());
        let reason = self.errors.take().and_then(|errors| errors.join().ok()).unwrap_or_default();
        format!("{reason} ({status})")
    }

    /// Repeats `get`, `gets` (concurrent gets) or `lock` in each round.
    pub(crate) fn work(&mut self, command: &'static str) -> impl Work + '_ {
        async move |until: Instant| {
            self.send(command, until.saturating_duration_since(Instant::now()).as_millis())?;
            self.read_response()
        }
    }

    /// Measures the processor time per event, in a burst of events that `writer` writes. Each worker watches its own
    /// prefix, so that it is idle while other workers are measured.
    pub(crate) fn events<'a>(&'a mut self, writer: &'a PlainClient) -> Result<impl Work + 'a> {
        let pid = self.child.id();
        self.send("watch", pid)?;
        self.read_response()?;
        Ok(async move |_| {
            self.send("events", EVENTS)?;
            write_event_burst(writer, pid).await?;
            let took = self.read_response()?;
            Ok(took.into_iter().map(|took| took / EVENTS as u32).collect())
        })
    }
}

/// Prints the standard error of the process. Returns the message of a panic in Go, else the last line.
fn forward_stderr(errors: impl BufRead) -> String {
    let mut reason = String::new();
    for line in errors.lines().map_while(Result::ok) {
        eprintln!("{line}");
        if !reason.starts_with("panic: ") && !line.trim().is_empty() {
            reason = line;
        }
    }
    reason
}

impl Drop for Worker {
    fn drop(&mut self) {
        // The process exits when its standard input is closed.
        self.commands = None;
        let _ = self.child.wait();
    }
}

/// Writes the events of one round, as fast as etcd accepts them.
async fn write_event_burst(writer: &PlainClient, pid: u32) -> Result<()> {
    let mut writes = JoinSet::new();
    for number in 0..EVENTS / EVENTS_PER_TXN {
        let mut kv = writer.kv_client();
        let puts = (0..EVENTS_PER_TXN)
            .map(|event| TxnOp::put(format!("/bench/events/{pid}/{}", number * EVENTS_PER_TXN + event), VALUE, None));
        let txn = Txn::new().and_then(puts.collect::<Vec<_>>());
        writes.spawn(async move { kv.txn(txn).await });
    }
    while let Some(write) = writes.join_next().await {
        write??;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
