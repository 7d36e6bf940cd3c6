//! The command line: selects the schedules to run, and prints the one that fails.
//!
//! A schedule is one run of a scenario, with the faults and the order of tasks that its seed gives.

use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use crate::log::Detail;
use crate::mutations;
use crate::network::locked;
use crate::scenarios::{self, Scenario};
use crate::world::{Options, Report};

const USAGE: &str = "usage: cargo xtask simulate [--scenario NAME] [--mutation NAME] [--minutes N] [--runs N] \
                     [--first-seed S] [--seed S] [--messages] [--checksums]\n       \
                     cargo xtask simulate --test [FILTER]";

/// How long to search if neither the time nor the number of schedules is given.
const DEFAULT_DURATION: Duration = Duration::from_secs(60);

/// What to run.
#[derive(Clone, Copy, Debug, Default)]
struct Plan {
    scenario: Option<Scenario>,
    /// A deliberate bug to switch on in the library.
    mutation: Option<&'static str>,
    /// Runs only this seed, and prints its events.
    seed: Option<u64>,
    /// The seed at which a search starts. Random by default.
    first_seed: Option<u64>,
    duration: Option<Duration>,
    runs: Option<u64>,
    /// Whether to print the simulated network messages too.
    prints_messages: bool,
    /// Whether a search prints the number and the checksum of each schedule's messages.
    prints_checksums: bool,
}

/// Runs the command.
pub fn run(args: impl Iterator<Item = String>) -> ExitCode {
    let plan = match Plan::parse(args) {
        Ok(plan) => plan,
        Err(error) => {
            eprintln!("{error}\n{USAGE}");
            return ExitCode::FAILURE;
        }
    };
    let failed = match plan.seed {
        Some(seed) => plan.scenarios().iter().any(|scenario| !replay(*scenario, &plan.options(seed))),
        None => search(plan).is_some_and(|(scenario, seed)| !replay(scenario, &plan.options(seed))),
    };
    if failed { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}

/// Runs a schedule and prints its events. Returns whether all guarantees held.
fn replay(scenario: Scenario, options: &Options) -> bool {
    let Report { log, violation, duration } = scenario.run(options);
    log.lines.iter().for_each(|line| println!("{line}"));
    let (name, seed) = (scenario.name, options.seed);
    println!("{name}, seed {seed}: {} messages in {duration:.1?} of simulated time", log.messages);
    match &violation {
        None => println!("all guarantees held"),
        Some(violation) => {
            let mutation = options.mutation.map(|name| format!(" --mutation {name}")).unwrap_or_default();
            println!("VIOLATION: {violation}");
            println!("to reproduce: cargo xtask simulate --scenario {name} --seed {seed}{mutation}");
        }
    }
    violation.is_none()
}

/// Runs schedules on every core until one fails or a limit is reached. Each schedule has the next seed and the next
/// scenario.
fn search(plan: Plan) -> Option<(Scenario, u64)> {
    let (max_runs, max_duration) = match plan.runs {
        Some(runs) => (runs, plan.duration.unwrap_or(Duration::MAX)),
        None => (u64::MAX, plan.duration.unwrap_or(DEFAULT_DURATION)),
    };
    let first = plan.first_seed.unwrap_or_else(|| fastrand::u32(..).into());
    let (start, scenarios) = (Instant::now(), plan.scenarios());
    let (next, simulated, failed) = (AtomicU64::new(0), AtomicU64::new(0), Mutex::new(None));
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                while start.elapsed() < max_duration && locked(&failed).is_none() {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if number >= max_runs {
                        break;
                    }
                    let (scenario, seed) = (scenarios[number as usize % scenarios.len()], first.wrapping_add(number));
                    let report = scenario.run(&Options { detail: Detail::Checksum, ..plan.options(seed) });
                    simulated.fetch_add(report.duration.as_secs(), Ordering::Relaxed);
                    if plan.prints_checksums {
                        let (name, log) = (scenario.name, &report.log);
                        println!("{name}, seed {seed}: {} messages, checksum {:x}", log.messages, log.checksum);
                    }
                    if report.violation.is_some() {
                        locked(&failed).get_or_insert((scenario, seed));
                    }
                }
            });
        }
    });
    let (runs, hours) = (next.into_inner().min(max_runs), simulated.into_inner() as f64 / 3600.0);
    println!("{runs} schedules from seed {first}, {hours:.1} simulated hours, in {:.1?}", start.elapsed());
    failed.into_inner().ok().flatten()
}

impl Plan {
    fn parse(mut args: impl Iterator<Item = String>) -> Result<Self, String> {
        let mut plan = Self::default();
        while let Some(name) = args.next() {
            if name == "--messages" {
                plan.prints_messages = true;
                continue;
            }
            if name == "--checksums" {
                plan.prints_checksums = true;
                continue;
            }
            let value = args.next().ok_or_else(|| format!("{name} needs a value"))?;
            let invalid = || format!("{name}: {value} is not a valid number");
            let integer = || value.parse().map_err(|_| invalid());
            match name.as_str() {
                "--seed" => plan.seed = Some(integer()?),
                "--first-seed" => plan.first_seed = Some(integer()?),
                "--runs" => plan.runs = Some(integer()?),
                "--minutes" => {
                    let minutes: f64 = value.parse().map_err(|_| invalid())?;
                    plan.duration = Some(Duration::try_from_secs_f64(60.0 * minutes).map_err(|_| invalid())?);
                }
                "--mutation" => {
                    let names = mutations::unique_by_name().map(|mutation| mutation.name);
                    plan.mutation = Some(one_of("mutation", names, &value)?);
                }
                "--scenario" => {
                    let names = scenarios::ALL.iter().map(|scenario| scenario.name);
                    plan.scenario = Scenario::named(one_of("scenario", names, &value)?);
                }
                _ => return Err(format!("unknown option {name}")),
            }
        }
        Ok(plan)
    }

    fn options(&self, seed: u64) -> Options {
        let detail = if self.prints_messages { Detail::Messages } else { Detail::Events };
        Options { seed, mutation: self.mutation, detail }
    }

    fn scenarios(&self) -> Vec<Scenario> {
        self.scenario.map_or_else(|| scenarios::ALL.to_vec(), |scenario| vec![scenario])
    }
}

/// Finds `value` in `names`. The error lists them.
fn one_of(kind: &str, names: impl Iterator<Item = &'static str>, value: &str) -> Result<&'static str, String> {
    let names: Vec<_> = names.collect();
    let found = names.iter().copied().find(|name| *name == value);
    found.ok_or_else(|| format!("unknown {kind} {value}; choose one of: {}", names.join(", ")))
}
