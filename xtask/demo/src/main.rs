//! `cargo xtask demo`: demonstrates the library's guarantees with processes in every language, against a real etcd.
//!
//! - [`environment`]: the etcd server, private or the user's own, and the cleanup afterwards
//! - [`build`]: builds the agents: one program per language that executes commands from its stdin
//! - [`setup`]: `cargo xtask setup`, which builds the same and exits
//! - [`workers`]: the agents, each in its own OS process
//! - [`lock`], [`election`], [`services`], [`configuration`], [`restart`]: the five parts of the demo
//! - [`shell`]: a last step, which shows the command line program
//! - [`contest`]: the names and messages in which the lock and the election differ
//! - [`scenario`], [`fault`]: the steps that lock and election share
//! - [`output`]: formats the output
//! - [`verdict`]: lists the promises (the guarantees that a part demonstrates) and whether they held

mod build;
mod configuration;
mod contest;
mod election;
mod environment;
mod fault;
mod lock;
mod output;
mod restart;
mod scenario;
mod services;
mod setup;
mod shell;
mod verdict;
mod workers;

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Result, anyhow, bail};
use clap::Parser;
use gocore_etcd_release::dev_build::DevBuild;
use gocore_etcd_tests::agents::Programs;
use tokio::runtime::Builder;
use tokio::signal::unix::{Signal, SignalKind, signal};

use environment::Environment;
use output::Output;
use workers::Workers;

const INTERRUPTED: &str = "interrupted; nothing is left behind";

fn main() -> ExitCode {
    match run(&Options::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("xtask demo: {why:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(options: &Options) -> Result<()> {
    if options.setup {
        return setup::run();
    }
    // Download etcd before listening for signals, because it may take long and Ctrl-C must still interrupt it.
    let programs = if options.endpoints.is_empty() { build::etcd_and_programs()?.1 } else { build::programs()? };
    let runtime = Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(demonstrate(options, programs, &DevBuild::get()?.cli))
}

/// Shows locks, elections, services and configuration in every language, on a private etcd or on yours.
#[derive(Parser)]
#[command(bin_name = "cargo xtask demo")]
struct Options {
    /// Your etcd as host:port, with plain http and without a user [default: a private one]
    #[arg(long, value_delimiter = ',', value_parser = endpoint)]
    endpoints: Vec<String>,
    /// The prefix below which the demo creates its own prefix
    #[arg(long, default_value = "", value_parser = |prefix: &str| Ok::<_, String>(prefix.trim_end_matches('/').to_owned()))]
    prefix: String,
    /// Only install and build what the demo needs
    #[arg(long, hide = true)]
    setup: bool,
}

fn endpoint(argument: &str) -> Result<String, &'static str> {
    match argument.trim().trim_start_matches("http://") {
        "" => Err("an endpoint is empty"),
        endpoint if endpoint.contains("://") => Err("the demo supports plain http only"),
        endpoint => Ok(endpoint.to_owned()),
    }
}

/// Runs the demo. A signal interrupts it at any time. Everything it has created is removed in any case.
async fn demonstrate(options: &Options, programs: Programs, cli_program: &Path) -> Result<()> {
    let mut signals = Signals::listen()?;
    let mut environment = tokio::select! {
        environment = Environment::start(options) => environment?,
        () = signals.any() => bail!(INTERRUPTED),
    };
    let missing_languages = programs.missing();
    let mut workers = Workers::of(programs.available);
    let output = Output::start(workers.names());
    let outcome = tokio::select! {
        outcome = run_parts(&mut environment, &mut workers, &missing_languages, cli_program, &output) => outcome,
        () = signals.any() => {
            output.interrupted();
            Err(anyhow!(INTERRUPTED))
        }
    };
    let cleared = environment.clear(workers).await;
    outcome.and(cleared)?;
    output.end("Every promise held; nothing is left behind.");
    Ok(())
}

/// Runs all parts, one after the other, each with new workers. Fails if a part could not finish or a promise did not
/// hold.
async fn run_parts(
    environment: &mut Environment,
    workers: &mut Workers,
    missing_languages: &str,
    cli_program: &Path,
    output: &Output,
) -> Result<()> {
    let mut broken_promises = lock::run(environment, workers, missing_languages, output).await?.print(output);
    broken_promises += election::run(environment, workers, output).await?.print(output);
    broken_promises += services::run(environment, workers, output).await?.print(output);
    broken_promises += configuration::run(environment, workers, cli_program, output).await?.print(output);
    broken_promises += restart::run(environment, workers, output).await?.print(output);
    shell::run(environment, cli_program, output).await?;
    verdict::fail_if_broken(broken_promises)
}

/// SIGINT (Ctrl-C), SIGTERM and SIGHUP.
struct Signals([Signal; 3]);

impl Signals {
    fn listen() -> Result<Signals> {
        let kinds = [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()];
        let [interrupt, terminate, hangup] = kinds.map(signal);
        Ok(Signals([interrupt?, terminate?, hangup?]))
    }

    async fn any(&mut self) {
        let Signals([interrupt, terminate, hangup]) = self;
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
            _ = hangup.recv() => {}
        }
    }
}
