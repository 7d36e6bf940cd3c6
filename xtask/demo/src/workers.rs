//! The workers: one process for each language. Each runs an "agent" of the tests, a program that takes commands as
//! JSON.

use std::collections::VecDeque;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use gocore_etcd_tests::Agent;
use gocore_etcd_tests::agents::{Language, Program};
use gocore_etcd_tests::process::Event;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};

/// How long a response may take on a busy machine. Longer than any request timeout of the library.
const TIMEOUT: Duration = Duration::from_secs(20);
/// How long a worker may take to close before it is killed.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The number of workers in each part of the demo, which is the number of languages.
const WORKERS: usize = Language::ALL.len();

/// The available programs and the running processes.
pub(crate) struct Workers {
    roles: Vec<Role>,
    workers: Vec<Worker>,
}

/// A worker's name and program, which stay the same when its process is replaced.
struct Role {
    name: String,
    program: Program,
}

impl Workers {
    /// Assigns a program to each worker, one per language. If languages are missing, the first program is used several
    /// times.
    pub(crate) fn of(mut programs: Vec<Program>) -> Workers {
        while programs.len() < WORKERS {
            programs.push(programs[0].clone());
        }
        let mut roles = Vec::<Role>::new();
        for program in programs {
            let language = program.language;
            let name = match roles.iter().filter(|role| role.program.language == language).count() {
                0 => language.name().to_owned(),
                earlier => format!("{} {}", language.name(), earlier + 1),
            };
            roles.push(Role { name, program });
        }
        Workers { roles, workers: Vec::new() }
    }

    /// The names of the workers, in order.
    pub(crate) fn names(&self) -> Vec<String> {
        self.roles.iter().map(|role| role.name.clone()).collect()
    }

    /// Starts the next worker.
    pub(crate) fn start(&mut self, prefix: &str, endpoints: &[String]) -> &mut Worker {
        let Role { name, program } = &self.roles[self.workers.len()];
        let agent = program.start(prefix, endpoints);
        self.workers.push(Worker { name: name.clone(), agent, killed: false, unread: VecDeque::new() });
        self.worker(self.workers.len() - 1)
    }

    /// As [`start`](Self::start), with a client that may start without etcd.
    pub(crate) fn start_with_cache(&mut self, prefix: &str, endpoints: &[String], cache: &Path) {
        let worker = self.worker_with_cache(self.workers.len(), prefix, endpoints, cache);
        self.workers.push(worker);
    }

    /// Starts a worker again that has exited.
    pub(crate) fn restart(&mut self, index: usize, prefix: &str, endpoints: &[String]) -> &mut Worker {
        let Role { name, program } = &self.roles[index];
        let agent = program.start(prefix, endpoints);
        self.workers[index] = Worker { name: name.clone(), agent, killed: false, unread: VecDeque::new() };
        self.worker(index)
    }

    /// Kills a worker and starts it again.
    pub(crate) fn restart_with_cache(&mut self, index: usize, prefix: &str, endpoints: &[String], cache: &Path) {
        self.workers[index].kill();
        self.workers[index] = self.worker_with_cache(index, prefix, endpoints, cache);
    }

    fn worker_with_cache(&self, index: usize, prefix: &str, endpoints: &[String], cache: &Path) -> Worker {
        let Role { name, program } = &self.roles[index];
        let agent = program.start_with_cache(prefix, endpoints, cache);
        Worker { name: name.clone(), agent, killed: false, unread: VecDeque::new() }
    }

    /// The worker with this number, from 0.
    pub(crate) fn worker(&mut self, index: usize) -> &mut Worker {
        &mut self.workers[index]
    }

    /// Asks all workers to close, which releases everything they hold.
    pub(crate) fn send_close(&mut self) {
        for worker in &mut self.workers {
            // This fails for a worker that was killed.
            let _ = worker.send(json!({"do": "close"}));
        }
    }

    /// Closes all workers, which releases everything they hold. Returns their remaining events. New workers can be
    /// started afterwards.
    pub(crate) async fn close_all(&mut self) -> Result<Vec<Vec<Event>>> {
        self.send_close();
        let mut remaining_events = Vec::new();
        // Keep them until all have exited, so that an interruption can still stop the rest.
        for worker in &mut self.workers {
            remaining_events.push(worker.wait_closed().await?);
        }
        self.workers.clear();
        Ok(remaining_events)
    }

    /// Waits until all workers have exited. Kills those that take too long.
    pub(crate) async fn wait_exited(mut self) {
        let end = Instant::now() + CLOSE_TIMEOUT;
        for worker in &mut self.workers {
            while let Ok(Some(_)) = timeout_at(end, worker.agent.next()).await {}
        }
    }
}

/// A running worker.
pub(crate) struct Worker {
    name: String,
    agent: Agent,
    killed: bool,
    /// Events that arrived while another one was expected.
    unread: VecDeque<Event>,
}

impl Worker {
    pub(crate) fn pid(&self) -> u32 {
        self.agent.pid()
    }

    /// Sends SIGKILL.
    pub(crate) fn kill(&mut self) {
        self.killed = true;
        self.agent.kill();
    }

    /// Sends a command.
    pub(crate) fn send(&mut self, command: Value) -> Result<()> {
        self.agent.send(&command).with_context(|| format!("{} does not accept commands", self.name))
    }

    /// Waits for the event `name`. Returns an error if the worker reports a failure instead.
    pub(crate) async fn expect_event(&mut self, name: &str) -> Result<Event> {
        let event = self.first_event(&[name, "failed"]).await?;
        if event.name() != name {
            let (what, why) = (text(&event, "do"), text(&event, "message"));
            bail!("{} failed at `{what}`: {why}", self.name);
        }
        Ok(event)
    }

    /// Waits for the result of a write that needs the lock or leadership. A failure is a valid result.
    pub(crate) async fn outcome_of_write(&mut self) -> Result<Event> {
        self.first_event(&["written", "failed"]).await
    }

    /// Waits until the worker has closed and exited. Returns its remaining events.
    async fn wait_closed(&mut self) -> Result<Vec<Event>> {
        if !self.killed {
            self.expect_event("closed").await?;
        }
        let end = Instant::now() + TIMEOUT;
        loop {
            match timeout_at(end, self.agent.next()).await {
                Ok(Some(event)) => self.unread.push_back(event),
                Ok(None) => return Ok(self.unread.drain(..).collect()),
                Err(_) => bail!("{} has closed but does not exit within {TIMEOUT:?}", self.name),
            }
        }
    }

    /// Waits for the first event with one of these names. Other events are kept for later.
    async fn first_event(&mut self, names: &[&str]) -> Result<Event> {
        if let Some(at) = self.unread.iter().position(|event| names.contains(&event.name())) {
            return Ok(self.unread.remove(at).expect("the position is valid"));
        }
        let (end, name) = (Instant::now() + TIMEOUT, &self.name);
        loop {
            match timeout_at(end, self.agent.next()).await {
                Ok(Some(event)) if names.contains(&event.name()) => return Ok(event),
                Ok(Some(event)) => self.unread.push_back(event),
                Ok(None) => bail!("{name} exited without `{}`", names[0]),
                Err(_) => bail!("{name} did not report `{}` within {TIMEOUT:?}", names[0]),
            }
        }
    }
}

/// The time of an event as the worker measured it. All processes use the same clock.
pub(crate) fn event_time(event: &Event) -> Duration {
    event.body["at_ns"].as_u64().map_or(event.at, Duration::from_nanos)
}

/// The value of a string field.
pub(crate) fn text<'a>(event: &'a Event, field: &str) -> &'a str {
    event.body[field].as_str().unwrap_or_default()
}

/// The value of an integer field.
pub(crate) fn number(event: &Event, field: &str) -> i64 {
    event.body[field].as_i64().unwrap_or_default()
}
