//! The benchmark process that uses this library. It runs the same operations as `tests/interop/go/bench.go` does with
//! the Go package go-core/etcd.

use std::collections::{BTreeMap, HashMap};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use gocore_etcd_core::{
    Client, ClientConfig, Descriptor, Document, EtcdSource, Lock, Registration, ServiceView, ServiceWatch,
};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

use crate::hand_over::LastRelease;
use crate::measure::RoundDurations;
use crate::work::{TTL, VALUE, in_parallel};

const SERVICE_TTL: Duration = Duration::from_secs(15);
const CONCURRENT_READERS: usize = 32;
const CONTENDERS: usize = 16;
const REGISTRARS: usize = 50;

struct Bench {
    config: ClientConfig,
    client: Client,
    programs: Vec<(Registration, Lock, ServiceView)>,
    registered: Vec<Registration>,
    held: Option<Lock>,
    watch: Option<ServiceWatch>,
    /// The configuration sources are kept, because a source remembers what is stored. A program that keeps running has
    /// the same advantage.
    sources: HashMap<String, EtcdSource>,
    saves: usize,
}

/// For each line `OPERATION N` on the standard input, runs the operation N times and prints how many nanoseconds each
/// call took, as a JSON array.
pub(super) async fn run(config: ClientConfig) -> Result<()> {
    let client = Client::connect(config.clone()).await?;
    let mut bench = Bench {
        config,
        programs: Vec::new(),
        client,
        registered: Vec::new(),
        held: None,
        watch: None,
        sources: HashMap::new(),
        saves: 0,
    };
    // Do not block while reading, because leases are renewed in the meantime.
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let (operation, count) = line.split_once(' ').context("no number")?;
        let took = bench.measure(operation, count.parse()?).await?;
        println!("{}", Value::from_iter(took.iter().map(|took| took.as_nanos() as u64)));
    }
    Ok(())
}

impl Bench {
    async fn measure(&mut self, operation: &str, count: usize) -> RoundDurations {
        let client = &self.client;
        let (kv, key) = (client.kv(), client.key(["key"]));
        match operation {
            "get" => time_each(count, async || kv.get(&*key).await).await,
            "put" => time_each(count, async || kv.put(&*key, VALUE).await).await,
            "spawned_get" => self.get_in_tasks(1, count).await,
            "gets" => self.get_in_tasks(CONCURRENT_READERS, count).await,
            "lock" => time_each(count, async || client.lock("free", TTL).await?.unlock().await).await,
            "try_lock" => {
                let attempt = async || match client.try_lock("held", TTL).await {
                    Ok(None) => Ok(()),
                    Ok(Some(_)) => Err(anyhow!("a held lock was acquired")),
                    Err(error) => Err(error.into()),
                };
                time_each(count, attempt).await
            }
            "hand_over" => self.hand_over(count).await,
            "campaign" => time_each(count, async || client.campaign("free", VALUE, TTL).await?.resign().await).await,
            "register" => {
                let cycle = async || client.register(instance("one", 0), SERVICE_TTL).await?.deregister().await;
                time_each(count, cycle).await
            }
            "discover" => {
                let discover = async || match client.discover("many").await {
                    Ok(found) if found.instances.len() == 10_000 => Ok(()),
                    Ok(found) => Err(anyhow!("{} instances", found.instances.len())),
                    Err(error) => Err(error.into()),
                };
                time_each(count, discover).await
            }
            "watch" => {
                let mut watch = client.watch_service("events")?;
                // The first event is the existing instance. From then on, each event is a change.
                watch.next().await?;
                self.watch = Some(watch);
                Ok(Vec::new())
            }
            "events" => {
                let watch = self.watch.as_mut().context("no watch")?;
                let start = Instant::now();
                for _ in 0..count {
                    watch.next().await?;
                }
                Ok(vec![start.elapsed()])
            }
            "save_10" | "save_100" | "save_one" | "save_one_of_1000" | "save_recorded" => {
                self.save(operation, count).await
            }
            "load_10" | "load_100" => {
                let source = self.source(&operation.replace("load", "save"))?;
                time_each(count, async || source.load().await).await
            }
            "start" => time_each(1, async || self.start_program().await).await,
            "acquire" => time_each(1, async || client.lock("rare", TTL).await.map(|lock| self.held = Some(lock))).await,
            "release" => time_each(1, async || anyhow::Ok(self.held.take().context("no lock")?.unlock().await?)).await,
            "deregister" => time_each(1, async || self.deregister_all().await).await,
            "fleet" => self.start_fleet(count).await,
            "join_fleet" => self.join_fleet(client.clone(), count).await.map(|()| Vec::new()),
            "register_all" => self.register_all(count).await,
            "deregister_all" => self.deregister_all().await,
            _ => Err(anyhow!("no such operation: {operation}")),
        }
    }

    /// The other operations run in `block_on`, as the `main` of `#[tokio::main]` does. A task runs on one of the
    /// runtime's workers, like the connection.
    async fn get_in_tasks(&self, tasks: usize, count: usize) -> RoundDurations {
        let reader = |_| {
            let kv = self.client.kv();
            let key = self.client.key(["key"]);
            async move {
                let mut took = Vec::new();
                for _ in 0..count / tasks {
                    let start = Instant::now();
                    kv.get(&*key).await?;
                    took.push(start.elapsed());
                }
                Ok(took)
            }
        };
        in_parallel(tasks, reader).await
    }

    /// Measures from the start of an unlock until the next owner has the lock. Each owner queues again immediately.
    async fn hand_over(&self, count: usize) -> RoundDurations {
        let last_release = LastRelease::default();
        let contender = |_| {
            let (client, last_release) = (self.client.clone(), last_release.clone());
            async move {
                let mut took = Vec::new();
                for _ in 0..count / CONTENDERS {
                    let lock = client.lock("shared", TTL).await?;
                    took.extend(last_release.record_and_time_since_previous());
                    lock.unlock().await?;
                }
                Ok(took)
            }
        };
        in_parallel(CONTENDERS, contender).await
    }

    /// Does what a service does when it starts. The following operations use its client.
    async fn start_program(&mut self) -> Result<()> {
        self.client = Client::connect(self.config.clone()).await?;
        self.client.config_source("start")?.load().await?;
        self.registered.push(self.client.register(instance("start", 0), SERVICE_TTL).await?);
        Ok(())
    }

    /// Starts programs with a client each.
    async fn start_fleet(&mut self, count: usize) -> RoundDurations {
        crate::process::raise_descriptor_limit()?;
        for n in 0..count {
            self.join_fleet(Client::connect(self.config.clone()).await?, n).await?;
        }
        Ok(Vec::new())
    }

    /// Makes this client the program number `n` of a fleet.
    async fn join_fleet(&mut self, client: Client, n: usize) -> Result<()> {
        let instance = client.register(instance("fleet", n), SERVICE_TTL).await?;
        let lock = client.lock(&n.to_string(), 2 * SERVICE_TTL).await?;
        self.programs.push((instance, lock, client.service_view("other")?));
        Ok(())
    }

    async fn register_all(&mut self, count: usize) -> RoundDurations {
        let start = Instant::now();
        let each = count / REGISTRARS;
        let mut registrars = tokio::task::JoinSet::new();
        for registrar in 0..REGISTRARS {
            let client = self.client.clone();
            registrars.spawn(async move {
                let mut registered = Vec::with_capacity(each);
                for n in registrar * each..(registrar + 1) * each {
                    registered.push(client.register(instance("all", n), SERVICE_TTL).await?);
                }
                Ok::<_, gocore_etcd_core::Error>(registered)
            });
        }
        self.registered.reserve_exact(count);
        while let Some(registered) = registrars.join_next().await {
            self.registered.extend(registered??);
        }
        Ok(vec![start.elapsed()])
    }

    async fn deregister_all(&mut self) -> RoundDurations {
        let each = self.registered.len().div_ceil(REGISTRARS).max(1);
        let mut registrars = tokio::task::JoinSet::new();
        while !self.registered.is_empty() {
            let registered = self.registered.split_off(self.registered.len().saturating_sub(each));
            registrars.spawn(async move {
                for registration in registered {
                    registration.deregister().await?;
                }
                Ok::<_, gocore_etcd_core::Error>(())
            });
        }
        while let Some(deregistered) = registrars.join_next().await {
            deregistered??;
        }
        Ok(Vec::new())
    }

    fn source(&mut self, name: &str) -> Result<EtcdSource> {
        if !self.sources.contains_key(name) {
            self.sources.insert(name.to_owned(), self.client.config_source(name)?);
        }
        Ok(self.sources[name].clone())
    }

    /// Saves a document with new values each time; `save_one…` changes one value, and `save_recorded` also
    /// records the version in the history.
    async fn save(&mut self, operation: &str, count: usize) -> RoundDurations {
        let value_count = match operation {
            "save_10" => 10,
            "save_one_of_1000" => 1000,
            _ => 100,
        };
        let mut source = self.source(operation)?;
        if operation == "save_recorded" {
            source = source.with_history(gocore_etcd_core::config::HistoryOptions::default())?;
        }
        let saves = &mut self.saves;
        let save = async || {
            *saves += 1;
            let document = Document::from_serialize(&settings(value_count, *saves, operation.starts_with("save_one")))?;
            source.save(&document).await
        };
        time_each(count, save).await
    }
}

fn instance(name: &str, n: usize) -> Descriptor {
    Descriptor::new(name, n.to_string(), format!("10.0.0.5:{n}")).with_metadata("zone", "a")
}

/// Ten values in each section, half of them strings and half of them numbers.
fn settings(value_count: usize, version: usize, change_one: bool) -> BTreeMap<String, BTreeMap<String, Value>> {
    let mut sections = BTreeMap::<_, BTreeMap<_, _>>::new();
    for n in 0..value_count {
        let version = if change_one && n != 0 { 0 } else { version };
        let value = if n % 2 == 0 { json!(format!("value {version} of {n}")) } else { json!(version + n) };
        sections.entry(format!("section{}", n / 10)).or_default().insert(format!("leaf{n}"), value);
    }
    sections
}

async fn time_each<T, E: Into<anyhow::Error>>(
    count: usize,
    mut operation: impl AsyncFnMut() -> Result<T, E>,
) -> RoundDurations {
    let mut took = Vec::with_capacity(count);
    for _ in 0..count {
        let start = Instant::now();
        operation().await.map_err(Into::into)?;
        took.push(start.elapsed());
    }
    Ok(took)
}
