//! The fourth part of the demo, configuration: two programs watch a YAML file with an overlay (values in etcd that
//! override those of the file). Programs in other languages change the overlay.
//! Both watchers see each change, and a value of the wrong type changes nothing. A value that kills them is undone.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::environment::Environment;
use super::output::{Actor, Output, PendingLine, print_in_order};
use super::shell;
use super::verdict::Verdict;
use super::workers::{Workers, event_time, number, text};

const NAME: &str = "shop";
/// The port for which the handlers of the watchers end their programs.
const FATAL_PORT: u16 = 6666;

/// The indices of the worker processes that watch the configuration, and of those that save it.
const WATCHERS: [usize; 2] = [0, 3];
const SAVERS: [usize; 2] = [1, 2];

/// Runs this part of the demo. Fails if it could not finish.
pub(crate) async fn run(
    environment: &Environment,
    workers: &mut Workers,
    cli_program: &Path,
    output: &Output,
) -> Result<Verdict> {
    let names = workers.names();
    let directory = tempfile::tempdir()?;
    let file = format!("{}/{NAME}.yaml, the base", directory.path().display());
    let overlay = format!("{}/config/{NAME}/ in etcd, on top of it", environment.prefix);
    let watchers = WATCHERS.map(|worker| names[worker].clone()).join(" and ");
    let parameters = [("file", file.as_str()), ("overlay", &overlay), ("watched by", &watchers)];
    output.title("Part 4: configuration", &parameters);
    let mut part = Configuration { environment, workers, output, directory, verdict: Verdict::default() };
    part.start_watchers().await?;
    part.make_changes().await?;
    part.undo_a_fatal_change(cli_program).await?;
    part.finish().await
}

struct Configuration<'a> {
    environment: &'a Environment,
    workers: &'a mut Workers,
    output: &'a Output,
    directory: TempDir,
    verdict: Verdict,
}

impl Configuration<'_> {
    async fn start_watchers(&mut self) -> Result<()> {
        self.output.heading("1. Two programs read the file; nothing is in etcd yet");
        for _ in 0..=WATCHERS[1] {
            self.workers.start(&self.environment.prefix, &self.environment.endpoints).expect_event("connected").await?;
        }
        self.write_file("greeting: good morning\nport: 8080\n")?;
        for worker in WATCHERS {
            self.configure(worker).await?;
        }
        Ok(())
    }

    /// Returns the settings with which the worker starts.
    async fn configure(&mut self, worker: usize) -> Result<String> {
        let path = self.directory.path().to_string_lossy();
        let command = json!({"do": "configure", "name": NAME, "path": path, "report": 1, "fatal_port": FATAL_PORT});
        self.workers.worker(worker).send(command)?;
        let configured = self.workers.worker(worker).expect_event("configured").await?;
        // The first change is the one from the defaults to the values that were read.
        self.workers.worker(worker).expect_event("changed").await?;
        let settings = text(&configured, "settings");
        self.output.at(event_time(&configured), Actor::Worker(worker)).print(format!("has: {settings}"));
        Ok(settings.to_owned())
    }

    async fn make_changes(&mut self) -> Result<()> {
        self.output.heading("2. Programs in other languages change the overlay, and a person the file");
        self.save(SAVERS[0], json!({"greeting": "hello from C"})).await?;
        let first = self.both_see("greeting hello from C, port 8080").await?;
        self.save(SAVERS[1], json!({"greeting": "hello from C++", "port": 9090})).await?;
        let second = self.both_see("greeting hello from C++, port 9090").await?;
        self.verdict.add("both programs see each change as a whole", first && second, "2 of 2".to_owned());

        // This is not a valid port number, so the programs reject the whole configuration.
        self.save(SAVERS[0], json!({"greeting": "never seen", "port": 70000})).await?;
        for worker in WATCHERS {
            let refused = self.workers.worker(worker).expect_event("refused").await?;
            self.output.at(event_time(&refused), Actor::Worker(worker)).print("rejects it and keeps its configuration");
        }
        self.write_file("greeting: good evening\nport: 8081\n")?;
        self.output.now(Actor::Person).print("changes the file to: good evening, port 8081");
        self.save(SAVERS[1], json!({"port": 9091})).await?;
        let kept = self.both_see("greeting good evening, port 9091").await?;
        let seen = "the next change that both saw was a later one".to_owned();
        self.verdict.add("an invalid value changes nothing", kept, seen);
        Ok(())
    }

    async fn undo_a_fatal_change(&mut self, cli_program: &Path) -> Result<()> {
        self.output.heading("3. A value kills both programs, which shows when their reports expire, within 15 s");
        let arguments = format!("config set {NAME} port {FATAL_PORT} --rollback-if-refused --no-history");
        self.output.now(Actor::Person).print(format!("runs gocore-etcd {arguments}"));
        let ran = shell::command(self.environment, cli_program, &arguments).output().await;
        let ran = ran.with_context(|| cli_program.display().to_string())?;
        for line in String::from_utf8_lossy(&ran.stderr).lines() {
            self.output.now(Actor::Person).print(format!("reads: {}", line.trim_start_matches("gocore-etcd: ")));
        }
        let mut is_undone = ran.status.code() == Some(1);
        for worker in WATCHERS {
            let Environment { prefix, endpoints, .. } = self.environment;
            self.workers.restart(worker, prefix, endpoints).expect_event("connected").await?;
            is_undone &= self.configure(worker).await?.ends_with("port 9091");
        }
        let seen = "both have started again with the port from before".to_owned();
        self.verdict.add("a change that kills the programs is undone", is_undone, seen);
        Ok(())
    }

    fn write_file(&self, content: &str) -> Result<()> {
        let path = self.directory.path().join(format!("{NAME}.yaml"));
        fs::write(&path, content).with_context(|| path.display().to_string())
    }

    async fn save(&mut self, worker: usize, mut document: Value) -> Result<()> {
        let shown = document.to_string();
        document["do"] = "save_config".into();
        document["name"] = NAME.into();
        self.workers.worker(worker).send(document)?;
        let saved = self.workers.worker(worker).expect_event("saved").await?;
        let line = self.output.at(event_time(&saved), Actor::Worker(worker)).revision(number(&saved, "revision"));
        line.print(format!("saves {shown}"));
        Ok(())
    }

    /// Waits until both watchers have this configuration. Returns false if one of them had the rejected configuration.
    async fn both_see(&mut self, expected: &str) -> Result<bool> {
        let mut lines = Vec::<PendingLine>::new();
        for worker in WATCHERS {
            loop {
                let event = self.workers.worker(worker).expect_event("changed").await?;
                let (old, new) = (text(&event, "old"), text(&event, "new"));
                lines.push(
                    self.output
                        .at(event_time(&event), Actor::Worker(worker))
                        .message(format!("had: {old}; has: {new}")),
                );
                if new.contains("never seen") {
                    return Ok(false);
                }
                if new == expected {
                    break;
                }
            }
        }
        print_in_order(lines);
        Ok(true)
    }

    async fn finish(mut self) -> Result<Verdict> {
        self.workers.close_all().await?;
        // The configuration outlives the programs, so it must be deleted here.
        self.environment.delete_below(&format!("{}/config/{NAME}/", self.environment.prefix)).await?;
        self.environment.check_no_keys_left(&mut self.verdict).await?;
        Ok(self.verdict)
    }
}
