//! One simulated world: a thread with its own time, random numbers, etcd and network.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::Future;
use std::panic;
use std::sync::{Arc, Mutex, Once};
use std::thread;
use std::time::Duration;

use gocore_etcd_core::simulation::{self, Process, Stream};
use gocore_etcd_core::{Client, ClientConfig};
use tokio::runtime::{Builder, RngSeed};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::balancer::Balancers;
use crate::cluster::{Cluster, Settings};
use crate::log::{self, Detail, Log};
use crate::network::locked;
use crate::{machine, random, server, trace, users};

/// The timeout of a scenario in simulated time. One that takes longer is considered to hang.
const MAX_DURATION: Duration = Duration::from_secs(2 * 3600);

/// What a run depends on.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// All random numbers follow from it.
    pub seed: u64,
    /// The name of the mutation (a deliberate bug in the library) that is switched on.
    pub mutation: Option<&'static str>,
    /// How much the log records.
    pub detail: Detail,
}

/// The result of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// What happened.
    pub log: Log,
    /// The first violation of a guarantee, if any.
    pub violation: Option<String>,
    /// How long it took in simulated time.
    pub duration: Duration,
}

thread_local! {
    static VIOLATION: RefCell<watch::Sender<Option<String>>> = RefCell::new(watch::Sender::new(None));
}

/// Ends the run: the library has violated a guarantee.
pub fn report_violation(violation: String) {
    trace!("VIOLATION: {violation}");
    VIOLATION.with_borrow(|sender| {
        sender.send_if_modified(|first| first.is_none() && first.replace(violation).is_none());
    });
}

/// The simulated world. Clones share it.
#[derive(Clone)]
pub struct World {
    pub(crate) cluster: Cluster,
    pub(crate) balancers: Balancers,
    /// Each client runs in a process of its own.
    processes: Arc<Mutex<BTreeMap<String, Process>>>,
}

impl World {
    /// The settings of the client `name`. The log and the network faults refer to it by this name.
    pub fn config(&self, name: &str) -> ClientConfig {
        self.with_user(self.config_without_user(name))
    }

    /// Adds the user, if etcd has users.
    pub fn with_user(&self, config: ClientConfig) -> ClientConfig {
        if self.cluster.has_users() { config.user(users::NAME, users::PASSWORD) } else { config }
    }

    /// As [`config`](Self::config), but etcd does not know who the client is.
    pub fn config_without_user(&self, name: &str) -> ClientConfig {
        ClientConfig::new((0..self.cluster.member_count()).map(|member| format!("m{member}.{name}:2379")))
    }

    /// Connects the client `name`, and tries again until it succeeds.
    pub async fn client(&self, name: &str) -> Client {
        let connecting = async {
            loop {
                match Client::connect(self.config(name)).await {
                    Ok(client) => return client,
                    Err(error) => trace!("{name} cannot connect: {error}"),
                }
            }
        };
        self.process(name).run(connecting).await
    }

    /// The simulated process of the client `name`. Tasks that use the client should run in it, so that they are frozen
    /// with it.
    pub fn process(&self, name: &str) -> Process {
        locked(&self.processes).entry(name.to_owned()).or_default().clone()
    }
}

/// Runs a scenario in a new world.
///
/// # Panics
/// If the thread cannot be started.
pub fn run<F: Future<Output = ()> + Send + 'static>(
    options: &Options,
    settings: Settings,
    scenario: impl FnOnce(World) -> F + Send + 'static,
) -> Report {
    catch_panics();
    let options = options.clone();
    // A new thread, because the standard library's hash maps get their random numbers once per thread.
    let run = thread::Builder::new().name("simulation".to_owned()).spawn(move || {
        machine::replace_clock_and_random(options.seed);
        fastrand::seed(options.seed);
        random::reseed(!options.seed);
        log::start(options.detail);
        simulation::set_mutation(options.mutation);
        run_on_this_thread(options.seed, settings, scenario)
    });
    run.expect("a thread").join().expect("panics are caught")
}

fn run_on_this_thread<F: Future<Output = ()> + Send + 'static>(
    seed: u64,
    settings: Settings,
    scenario: impl FnOnce(World) -> F,
) -> Report {
    // The runtime has timers but no I/O driver, so any use of a real socket panics.
    let runtime = Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .rng_seed(RngSeed::from_bytes(&seed.to_le_bytes()))
        .build()
        .expect("a runtime");
    runtime.block_on(async {
        machine::start_clock();
        let cluster = Cluster::start(settings);
        let balancers = Balancers::default();
        simulation::set_dial(Some(dial(cluster.clone(), balancers.clone())));
        let mut violation = VIOLATION.with_borrow(watch::Sender::subscribe);
        // A task of its own: if it panics, its values are dropped while everything else still runs.
        let scenario = tokio::spawn(scenario(World { cluster, balancers, processes: Arc::default() }));
        tokio::select! {
            biased;
            _ = violation.wait_for(Option::is_some) => {}
            ended = timeout(MAX_DURATION, scenario) => {
                if ended.is_err() {
                    report_violation(format!("the scenario has not ended after {MAX_DURATION:?}"));
                }
            }
        }
    });
    let duration = Duration::from_nanos(machine::elapsed_nanos());
    let log = log::take();
    let violation = VIOLATION.with_borrow(|sender| sender.borrow().clone());
    // The tasks end here. What they still log is not part of the run.
    drop(runtime);
    simulation::set_dial(None);
    Report { log, violation, duration }
}

/// Records the message of a panic in a simulated world as a violation.
fn catch_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let default_hook = panic::take_hook();
        panic::set_hook(Box::new(move |info| match machine::is_simulation_thread() {
            true => report_violation(format!("panic: {info}")),
            false => default_hook(info),
        }));
    });
}

/// Returns the function with which clients connect. The address `m0.client:2379` leads to member 0, over the network
/// path of `client`. If the host has a load balancer, the connection goes there instead.
fn dial(cluster: Cluster, balancers: Balancers) -> simulation::Dial {
    Arc::new(move |address| {
        let (cluster, balancers, address) = (cluster.clone(), balancers.clone(), address.to_owned());
        Box::pin(async move {
            let parts = address.trim_end_matches(":2379").split_once('.');
            if let Some(stream) = parts.and_then(|(host, client)| balancers.connect(host, client)) {
                return Ok(Box::new(stream?) as Box<dyn Stream>);
            }
            let member = parts.and_then(|(member, _)| member.strip_prefix('m')?.parse().ok());
            let (member, (_, client)) = member.zip(parts).ok_or(std::io::ErrorKind::AddrNotAvailable)?;
            let (client_end, member_end) = cluster.connect(client, member).await?;
            tokio::spawn(server::serve(cluster, member, member_end));
            Ok(Box::new(client_end) as Box<dyn Stream>)
        })
    })
}
