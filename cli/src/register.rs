//! `gocore-etcd register`: a service instance that is registered while a command runs.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::ffi::OsString;
use std::future::pending;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use gocore_etcd_core::{Client, Descriptor, ErrorKind, RegisterOptions, Registration, RegistrationState};
use http::Uri;

use crate::failure::{Outcome, say};
use crate::guardian::{Options, Program};
use crate::http::get;
use crate::settings::{Connect, RETRY_INTERVAL, duration};
use crate::supervisor::{Held, Supervisor};

/// How often a check is repeated while the instance is not registered, so that a service is found soon after its start.
const SOON: Duration = Duration::from_millis(500);
/// How many checks in a row must fail before the instance is deregistered. One may fail because the machine is busy.
const FAILURES: u32 = 2;

/// Register an instance of a service while a command runs
#[derive(Args)]
#[command(
    after_help = "Before SIGINT and SIGTERM are passed on, the instance is deregistered.\n\nExample: gocore-etcd register \
                        billing billing-1 10.0.0.5:8080 --check http://127.0.0.1:8080/health -- ./billing"
)]
pub(crate) struct Arguments {
    /// The name of the service
    name: String,
    /// The id of the instance. If it is registered already, this instance takes it over
    id: String,
    /// Where other programs reach the instance, such as 10.0.0.5:8080
    address: String,
    /// Further information for clients of the instance; may be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = pair)]
    metadata: Vec<(String, String)>,
    /// Register only while this URL (http) answers with a status of 200 to 299
    #[arg(long, value_name = "URL", value_parser = url)]
    check: Option<Uri>,
    /// The time between two checks
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "5s")]
    check_interval: Duration,
    /// How long after a crash or a lost network others still see the instance
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "15s")]
    ttl: Duration,
    /// How long processes that the command leaves behind get between SIGTERM and SIGKILL
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10s")]
    grace: Duration,
    /// If etcd is unavailable at the start, wait for it instead of exiting with 69
    #[arg(long)]
    wait_for_etcd: bool,
    /// Start the command at once, and register the instance as soon as etcd answers
    #[arg(long, conflicts_with = "wait_for_etcd")]
    lazy: bool,
    /// The command and its arguments
    #[arg(last = true, required = true)]
    command: Vec<OsString>,
}

fn pair(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').filter(|(key, _)| !key.is_empty());
    pair.map(|(key, value)| (key.to_owned(), value.to_owned())).ok_or("write it as key=value".to_owned())
}

fn url(text: &str) -> Result<Uri, String> {
    let uri: Uri = text.parse().map_err(|error| format!("{error}"))?;
    match (uri.scheme_str(), uri.host()) {
        (Some("http"), Some(_)) => Ok(uri),
        _ => Err("only http://host:port/path can be checked".to_owned()),
    }
}

impl Arguments {
    pub(crate) fn options(&self) -> Options {
        Options { grace: self.grace, remove: None }
    }

    pub(crate) fn connect(&self) -> Connect {
        match (self.lazy, self.wait_for_etcd) {
            (true, _) => Connect::Lazy,
            (_, true) => Connect::Wait(None),
            _ => Connect::Now,
        }
    }

    pub(crate) async fn run(self, client: &Client, supervisor: &mut Supervisor) -> Outcome<ExitCode> {
        let metadata: BTreeMap<_, _> = self.metadata.into_iter().collect();
        let instance = Descriptor { name: self.name, id: self.id, address: self.address, metadata };
        let id = instance.id.clone();
        let registering = async {
            if self.check.is_none() && !self.lazy {
                return register(client, instance, self.ttl, self.wait_for_etcd).await;
            }
            let registration = client.register_in_background(instance, self.ttl, RegisterOptions::default())?;
            if self.check.is_some() {
                // It has not begun yet, so nothing is sent before the first check has passed.
                registration.pause().await?;
            }
            Ok(registration)
        };
        let registration = supervisor.limit(registering).await?;
        tokio::spawn(tell_conflict(registration.changes(), id.clone()));
        let checks = async {
            match self.check {
                Some(uri) => follow_checks(&uri, self.check_interval, &registration, &id).await,
                None => pending().await,
            }
        };
        let program = Program { command: self.command, ..Program::default() };
        tokio::select! {
            verdict = supervisor.run(program, &registration) => Ok(verdict?.exit_code()),
            never = checks => match never {},
        }
    }
}

impl Held for Registration {
    async fn withdraw(&self) {
        // If it fails, closing the client reports that.
        let _ = self.deregister().await;
    }
}

/// Registers the instance. With `wait_for_etcd`, tries again while etcd is unavailable.
async fn register(client: &Client, instance: Descriptor, ttl: Duration, wait_for_etcd: bool) -> Outcome<Registration> {
    loop {
        match client.register(instance.clone(), ttl).await {
            Err(error) if wait_for_etcd && error.is_retryable() => say(&format!("trying again: {error}")),
            result => return Ok(result?),
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

/// Repeats the check, and keeps the instance registered while it passes. What etcd refuses or does not answer is tried again
/// in the background, so the command goes on.
async fn follow_checks(uri: &Uri, interval: Duration, registration: &Registration, id: &str) -> Infallible {
    let (mut failures, mut is_paused) = (0, true);
    loop {
        let result = check(uri).await;
        if registration.state() == RegistrationState::Deregistered {
            return pending().await;
        }
        failures = if result.is_ok() { 0 } else { failures + 1 };
        let changed = match result {
            Ok(()) if is_paused => {
                is_paused = false;
                registration.resume().await
            }
            Err(why) if !is_paused && failures >= FAILURES => {
                say(&format!("{id} is deregistered, because its check failed: {why}"));
                is_paused = true;
                registration.pause().await
            }
            _ => Ok(()),
        };
        match changed {
            // `tell_conflict` says so.
            Err(error) if error.kind() == ErrorKind::Conflict => {}
            Err(error) if error.kind() == ErrorKind::Closed => return pending().await,
            Err(error) => say(&format!("trying again: {error}")),
            Ok(()) => {}
        }
        tokio::time::sleep(if failures == 0 { interval } else { interval.min(SOON) }).await;
    }
}

async fn check(uri: &Uri) -> Result<(), String> {
    match get(uri.clone()).await {
        Ok(response) if response.status().is_success() => Ok(()),
        Ok(response) => Err(format!("{uri} answered {}", response.status())),
        Err(why) => Err(format!("{uri}: {why}")),
    }
}

/// Says when another program takes over the id.
async fn tell_conflict(mut changes: gocore_etcd_core::RegistrationChanges, id: String) {
    while let Some(state) = changes.next().await {
        if state == RegistrationState::Conflict {
            say(&format!("{id} was registered by another program, which now has this id"));
        }
    }
}
