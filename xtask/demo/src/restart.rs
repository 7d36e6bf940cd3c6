//! Part 5 of the demo, starting without etcd: four programs use a service and a configuration. etcd is stopped, the
//! programs are killed and start again, and serve with the cached state. When etcd is back, they get updates again.

use std::time::Duration;

use anyhow::Result;
use gocore_etcd_tests::clock::boottime;
use serde_json::json;

use super::environment::Environment;
use super::output::{Actor, Output};
use super::verdict::Verdict;
use super::workers::{Workers, event_time, number, text};

const NAME: &str = "shop";
const INSTANCE: &str = "shop-1 at 10.0.0.1:8080";

/// The index of the worker (a demo program) that registers the service and saves the configuration.
const SERVER: usize = 0;
/// The indices of the workers that call the service and are killed.
const CALLERS: std::ops::Range<usize> = 1..5;

/// Runs this part of the demo. Fails if it could not finish.
pub(crate) async fn run(environment: &mut Environment, workers: &mut Workers, output: &Output) -> Result<Verdict> {
    let names = workers.names();
    let (cache, callers) = (environment.cache.path().display().to_string(), names[CALLERS].join(", "));
    let parameters = [("cache_dir", cache.as_str()), ("service", &names[SERVER]), ("callers", &callers)];
    output.title("Part 5: starting without etcd", &parameters);
    let mut part = Restart { environment, workers, output, verdict: Verdict::default() };
    part.all_start().await?;
    part.callers_start_again().await?;
    part.etcd_is_back().await?;
    part.finish().await
}

struct Restart<'a> {
    environment: &'a mut Environment,
    workers: &'a mut Workers,
    output: &'a Output,
    verdict: Verdict,
}

impl Restart<'_> {
    async fn all_start(&mut self) -> Result<()> {
        self.output.heading("1. One program registers a service, the others call it");
        self.workers.start(&self.environment.prefix, &self.environment.endpoints).expect_event("connected").await?;
        self.save(9090).await?;
        let register =
            json!({"do": "register", "name": NAME, "id": "shop-1", "address": "10.0.0.1:8080", "ttl_ms": 15000});
        self.workers.worker(SERVER).send(register)?;
        let registered = self.workers.worker(SERVER).expect_event("registered").await?;
        self.output.at(event_time(&registered), Actor::Worker(SERVER)).print(format!("registers {INSTANCE}"));
        let Environment { prefix, proxy, cache, .. } = &*self.environment;
        for _ in CALLERS {
            self.workers.start_with_cache(prefix, &[proxy.endpoint()], cache.path());
        }
        for worker in CALLERS {
            self.is_serving(worker, 9090).await?;
        }
        self.environment.wait_for_cache_files(2).await
    }

    async fn callers_start_again(&mut self) -> Result<()> {
        self.output.heading("2. etcd is stopped, and the callers are killed and start again");
        let (who, message) = self.environment.stop();
        self.output.now(who).print(message);
        let (mut slowest, mut all_serve) = (Duration::ZERO, true);
        for worker in CALLERS {
            let Environment { prefix, proxy, cache, .. } = &*self.environment;
            self.workers.restart_with_cache(worker, prefix, &[proxy.endpoint()], cache.path());
            self.output.now(Actor::Worker(worker)).print("killed by SIGKILL, and started again");
            self.workers.worker(worker).expect_event("connected").await?;
            let connected = boottime();
            all_serve &= self.is_serving(worker, 9090).await?;
            slowest = slowest.max(boottime().saturating_sub(connected));
        }
        let observed =
            format!("with the last configuration and instances, after {:.2} s at most", slowest.as_secs_f64());
        self.verdict.add("programs start while etcd is stopped", all_serve, observed);
        Ok(())
    }

    async fn etcd_is_back(&mut self) -> Result<()> {
        self.output.heading("3. etcd is back, and the configuration changes");
        let (who, message) = self.environment.resume().await?;
        self.output.now(who).print(message);
        self.save(9091).await?;
        for worker in CALLERS {
            loop {
                let changed = self.workers.worker(worker).expect_event("changed").await?;
                self.output
                    .at(event_time(&changed), Actor::Worker(worker))
                    .print(format!("has: {}", text(&changed, "new")));
                if text(&changed, "new").ends_with("port 9091") {
                    break;
                }
            }
        }
        self.verdict.add("they get updates again when etcd is back", true, "all have the new port".to_owned());
        Ok(())
    }

    async fn save(&mut self, port: u16) -> Result<()> {
        self.workers.worker(SERVER).send(json!({"do": "save_config", "name": NAME, "port": port}))?;
        let saved = self.workers.worker(SERVER).expect_event("saved").await?;
        let line = self.output.at(event_time(&saved), Actor::Worker(SERVER)).revision(number(&saved, "revision"));
        line.print(format!("saves port {port}"));
        Ok(())
    }

    /// Whether a program that has just started has the configuration and an instance to call.
    async fn is_serving(&mut self, worker: usize, port: u16) -> Result<bool> {
        let path = self.environment.cache.path();
        std::fs::write(path.join(format!("{NAME}.yaml")), "{}")?;
        self.workers.worker(worker).send(json!({"do": "configure", "name": NAME, "path": path}))?;
        let configured = self.workers.worker(worker).expect_event("configured").await?;
        // Skip the first change, from the defaults to the values that were read.
        self.workers.worker(worker).expect_event("changed").await?;
        self.workers.worker(worker).send(json!({"do": "pick", "name": NAME}))?;
        let picked = self.workers.worker(worker).expect_event("picked").await?;
        let instance = format!("{} at {}", text(&picked, "id"), text(&picked, "address"));
        let settings = text(&configured, "settings");
        self.output.at(event_time(&picked), Actor::Worker(worker)).print(format!("has: {settings}; calls {instance}"));
        Ok(settings.ends_with(&format!("port {port}")) && instance == INSTANCE)
    }

    async fn finish(mut self) -> Result<Verdict> {
        self.workers.close_all().await?;
        self.environment.delete_below(&format!("{}/config/{NAME}/", self.environment.prefix)).await?;
        self.environment.check_no_keys_left(&mut self.verdict).await?;
        Ok(self.verdict)
    }
}
