//! The third part, services: four programs register and one watches. One instance is killed, one deregisters, etcd
//! restarts, and one instance changes its address. At the end the watcher's list must equal the result of `discover`.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, bail};
use gocore_etcd_tests::clock::boottime;
use gocore_etcd_tests::process::Event;
use serde_json::json;

use super::environment::Environment;
use super::output::{Actor, Output, millis};
use super::verdict::Verdict;
use super::workers::{Workers, event_time, number, text};

const SERVICE: &str = "shop";

// The indexes of the workers (the five programs), named for what each does.
const KILLED: usize = 0;
const DEREGISTERS: usize = 1;
const MOVES: usize = 2;
const STAYS: usize = 3;
const WATCHER: usize = 4;

/// The TTL of the instance that is killed. It is short, so that the instance disappears soon.
const SHORT_TTL: Duration = Duration::from_secs(2);
/// The TTL of the other instances, which must stay registered while etcd restarts.
const TTL: Duration = Duration::from_secs(15);
/// How long after its TTL a lease may still exist. etcd looks for expired leases twice a second, and revoking one takes
/// a proposal; the rest is a margin for busy machines.
const EXPIRY_MARGIN: Duration = Duration::from_secs(2);

/// Runs this part of the demo. Fails if it could not finish.
pub(crate) async fn run(environment: &mut Environment, workers: &mut Workers, output: &Output) -> Result<Verdict> {
    let names = workers.names();
    let service =
        format!("{}/services/{SERVICE}, one key for each instance, under a lease of its own", environment.prefix);
    let (instances, watcher) = (names[..WATCHER].join(", "), names[WATCHER].clone());
    let parameters = [("service", service.as_str()), ("instances", &instances), ("watcher", &watcher)];
    output.title("Part 3: services", &parameters);
    let mut part = Services { environment, workers, output, instances: BTreeMap::new(), verdict: Verdict::default() };
    part.all_register().await?;
    part.instances_leave().await?;
    part.etcd_is_interrupted().await?;
    part.finish().await
}

struct Services<'a> {
    environment: &'a mut Environment,
    workers: &'a mut Workers,
    output: &'a Output,
    /// The instances that the watcher knows: their addresses by id.
    instances: BTreeMap<String, String>,
    verdict: Verdict,
}

impl Services<'_> {
    async fn all_register(&mut self) -> Result<()> {
        self.output.heading("1. One watches, all others register");
        // All connect through the proxy. If etcd is the user's own, it cannot be restarted, but these connections can
        // be broken.
        let endpoints = [self.environment.proxy.endpoint()];
        for _ in 0..=WATCHER {
            self.workers.start(&self.environment.prefix, &endpoints).expect_event("connected").await?;
        }
        self.workers.worker(WATCHER).send(json!({"do": "watch_service", "name": SERVICE}))?;
        for worker in KILLED..WATCHER {
            let ttl = if worker == KILLED { SHORT_TTL } else { TTL };
            let (id, address) = (self.id(worker), format!("10.0.0.{}:8080", worker + 1));
            let register = json!({
                "do": "register", "name": SERVICE, "id": id, "address": address, "ttl_ms": ttl.as_millis() as u64,
            });
            self.workers.worker(worker).send(register)?;
            let registered = self.workers.worker(worker).expect_event("registered").await?;
            let message = format!("registers {id} at {address}, with a TTL of {} s", ttl.as_secs());
            self.output.at(event_time(&registered), Actor::Worker(worker)).print(message);
            self.watcher_sees("added", worker).await?;
        }
        Ok(())
    }

    async fn instances_leave(&mut self) -> Result<()> {
        self.output.heading("2. One is killed, one deregisters");
        let killed = boottime();
        self.workers.worker(KILLED).kill();
        self.output.at(killed, Actor::Worker(KILLED)).print("killed by SIGKILL");
        let took = self.watcher_sees("removed", KILLED).await?.saturating_sub(killed);
        let observed = format!("after {:.2} s, with a TTL of {} s", took.as_secs_f64(), SHORT_TTL.as_secs());
        self.verdict.add("a killed instance is gone when its lease ends", took <= SHORT_TTL + EXPIRY_MARGIN, observed);

        let asked = boottime();
        self.workers.worker(DEREGISTERS).send(json!({"do": "deregister"}))?;
        self.output.at(asked, Actor::Worker(DEREGISTERS)).print("deregisters");
        let took = self.watcher_sees("removed", DEREGISTERS).await?.saturating_sub(asked);
        self.workers.worker(DEREGISTERS).expect_event("deregistered").await?;
        self.verdict.add(
            "a deregistered instance is gone at once",
            took < EXPIRY_MARGIN,
            format!("after {:.1} ms", millis(took)),
        );
        Ok(())
    }

    async fn etcd_is_interrupted(&mut self) -> Result<()> {
        self.output.heading("3. etcd is interrupted, and an instance changes its address");
        let (who, message) = self.environment.interrupt().await?;
        self.output.now(who).print(message);
        let id = self.id(MOVES);
        self.workers.worker(MOVES).send(json!({"do": "update", "address": "10.0.1.3:8080"}))?;
        let updated = self.workers.worker(MOVES).expect_event("updated").await?;
        self.output.at(event_time(&updated), Actor::Worker(MOVES)).print(format!("changes {id} to 10.0.1.3:8080"));
        // The next event must be this change. So nothing was removed in the meantime, and no event was repeated.
        self.watcher_sees("modified", MOVES).await?;
        self.verdict.add(
            "instances and the watch survive an interruption",
            true,
            format!("the next event is the change of {id}"),
        );
        Ok(())
    }

    /// Checks that the watcher's next event is this one, and returns the time at which the watcher received it.
    async fn watcher_sees(&mut self, kind: &str, worker: usize) -> Result<Duration> {
        let event = self.workers.worker(WATCHER).expect_event("service").await?;
        let (seen, id) = (text(&event, "type").to_owned(), text(&event, "id").to_owned());
        let address = text(&event, "address").to_owned();
        let line = self.output.at(event_time(&event), Actor::Worker(WATCHER)).revision(number(&event, "revision"));
        line.print(format!("sees: {seen} {id} at {address}"));
        if seen == "removed" {
            self.instances.remove(&id);
        } else {
            self.instances.insert(id.clone(), address);
        }
        let expected = self.id(worker);
        if (seen.as_str(), &id) != (kind, &expected) {
            bail!("the watcher should have seen: {kind} {expected}");
        }
        Ok(event_time(&event))
    }

    async fn finish(mut self) -> Result<Verdict> {
        self.workers.worker(STAYS).send(json!({"do": "discover", "name": SERVICE}))?;
        let found: Event = self.workers.worker(STAYS).expect_event("instances").await?;
        let known: Vec<_> = self.instances.iter().map(|(id, address)| format!("{id}={address}")).collect();
        let (known, found) = (known.join(" "), text(&found, "instances").to_owned());
        let observed = if known == found { found.clone() } else { format!("{known}; discover found {found}") };
        self.verdict.add("the watcher has the same list as discover", known == found, observed);
        self.workers.close_all().await?;
        self.environment.check_no_keys_left(&mut self.verdict).await?;
        Ok(self.verdict)
    }

    /// The id of a worker's instance, such as `shop-rust`.
    fn id(&self, worker: usize) -> String {
        let name = self.output.name(worker).to_lowercase().replace("c++", "cpp").replace(' ', "-");
        format!("{SERVICE}-{name}")
    }
}
