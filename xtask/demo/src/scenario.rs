//! The steps that the demo's lock part and election part share: a worker process starts, contends, waits, acquires,
//! writes and releases.

use std::time::Duration;

use anyhow::{Result, bail};
use gocore_etcd_tests::clock::boottime;
use gocore_etcd_tests::process::Event;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::contest::Contest;
use super::environment::{Contender, Deletions, Environment};
use super::output::{Actor, Line, Output, PendingLine, millis};
use super::verdict::Verdict;
use super::workers::{Workers, event_time, number};

/// The shortest TTL that etcd grants with its default timing. It keeps the demo short.
pub(crate) const TTL: Duration = Duration::from_secs(2);

/// The state of one part of the demo.
pub(crate) struct Scenario<'a> {
    pub(crate) environment: &'a Environment,
    pub(crate) workers: &'a mut Workers,
    pub(crate) output: &'a Output,
    pub(crate) contest: &'static Contest,
    /// The full key of the lock or election, without the part that identifies the contender.
    pub(crate) key: String,
    /// The key that the owners write.
    pub(crate) result_key: String,
    /// A watch that reports when the contenders' keys are deleted.
    pub(crate) deletions: Deletions,
    /// The workers in order of arrival, with the create revision of their keys.
    pub(crate) arrivals: Vec<(usize, i64)>,
    /// The successful acquisitions, as the workers reported them.
    pub(crate) acquisitions: Vec<Acquisition>,
    pub(crate) verdict: Verdict,
}

/// A successful acquisition.
pub(crate) struct Acquisition {
    pub(crate) worker: usize,
    /// The fencing token.
    pub(crate) token: i64,
    pub(crate) since: Duration,
}

impl<'a> Scenario<'a> {
    /// Starts a part without any contender.
    pub(crate) async fn open(
        environment: &'a Environment,
        workers: &'a mut Workers,
        output: &'a Output,
        contest: &'static Contest,
    ) -> Result<Scenario<'a>> {
        let key = environment.key(contest);
        let deletions = environment.deletions(&key).await?;
        let result_key = format!("{}/{}", environment.prefix, contest.result);
        let (arrivals, acquisitions, verdict) = (Vec::new(), Vec::new(), Verdict::default());
        Ok(Scenario {
            environment,
            workers,
            output,
            contest,
            key,
            result_key,
            deletions,
            arrivals,
            acquisitions,
            verdict,
        })
    }

    /// The name of a worker.
    pub(crate) fn name(&self, worker: usize) -> &'a str {
        self.output.name(worker)
    }

    /// Starts a line about what the worker did at this time.
    pub(crate) fn line_at(&self, at: Duration, worker: usize) -> Line<'a> {
        self.output.at(at, Actor::Worker(worker))
    }

    /// Starts all workers. The worker `proxied` connects through the proxy.
    pub(crate) async fn start_all(&mut self, proxied: usize) -> Result<()> {
        let proxy = [self.environment.proxy.endpoint()];
        for worker in 0..self.workers.names().len() {
            self.start(worker, if worker == proxied { &proxy } else { &self.environment.endpoints }).await?;
        }
        Ok(())
    }

    async fn start(&mut self, worker: usize, endpoints: &[String]) -> Result<()> {
        let process = self.workers.start(&self.environment.prefix, endpoints);
        let pid = process.pid();
        process.expect_event("connected").await?;
        let via = if endpoints == self.environment.endpoints { "" } else { "the proxy on " };
        let message = format!("is process {pid}, connected to {via}{}", endpoints.join(", "));
        self.output.now(Actor::Worker(worker)).print(message);
        Ok(())
    }

    /// The first contender acquires at once.
    pub(crate) async fn acquire_first(&mut self, worker: usize) -> Result<PendingLine> {
        self.contend(worker)?;
        let won = self.workers.worker(worker).expect_event(self.contest.protocol.won).await?;
        let own = self.owner().await?;
        self.arrivals.push((worker, own.revision));
        let message = format!("{}; its key is {}", self.contest.phrases.holds, self.shorten_key(&own.key));
        Ok(self.record_acquisition(worker, &won, &message))
    }

    /// Another worker contends and waits. Checks in etcd that it is the last in the queue.
    pub(crate) async fn enqueue(&mut self, worker: usize) -> Result<()> {
        self.contend(worker)?;
        self.workers.worker(worker).expect_event(self.contest.protocol.contend_event).await?;
        let last = self.arrivals.last().map_or(0, |(last, _)| *last);
        let queue = self.until_queued(self.arrivals.len() + 1).await?;
        let [.., before, mine] = &queue[..] else { bail!("the waiter has no predecessor") };
        if queue.len() > self.arrivals.len() + 1 {
            bail!("another program is in the queue");
        }
        let (own, watched) = (self.shorten_key(&mine.key), self.shorten_key(&before.key));
        let message = format!("waits as {own}; watches one key, that of {} before it: {watched}", self.name(last));
        self.output.now(Actor::Worker(worker)).revision(mine.revision).print(message);
        self.arrivals.push((worker, mine.revision));
        Ok(())
    }

    fn contend(&mut self, worker: usize) -> Result<()> {
        let Contest { key, protocol, .. } = self.contest;
        let mut command = json!({"do": protocol.contend, "key": key, "ttl_ms": TTL.as_millis() as u64});
        if self.contest.has_identity {
            command["identity"] = Value::String(self.identity(worker));
        }
        self.workers.worker(worker).send(command)
    }

    /// The identity that observers see.
    pub(crate) fn identity(&mut self, worker: usize) -> String {
        format!("{}, process {}", self.name(worker), self.workers.worker(worker).pid())
    }

    /// Records an acquisition that a worker has reported.
    pub(crate) fn record_acquisition(&mut self, worker: usize, won: &Event, message: &str) -> PendingLine {
        let (token, since) = (number(won, "token"), event_time(won));
        self.acquisitions.push(Acquisition { worker, token, since });
        self.line_at(since, worker).token(token).message(message)
    }

    /// Asks the worker whether it still owns the lock or leads.
    pub(crate) async fn ask_if_owner(&mut self, worker: usize) -> Result<(bool, Duration)> {
        let Contest { protocol, .. } = self.contest;
        self.workers.worker(worker).send(json!({"do": protocol.query}))?;
        let answer = self.workers.worker(worker).expect_event(protocol.answer).await?;
        Ok((answer.body[protocol.answer].as_bool().unwrap_or_default(), event_time(&answer)))
    }

    pub(crate) async fn write_guarded_result(&mut self, worker: usize) -> Result<()> {
        let value = format!("by {}", self.name(worker));
        let write = self.put_command(&value);
        self.workers.worker(worker).send(write)?;
        let written = self.workers.worker(worker).expect_event("written").await?;
        let message =
            format!("writes {} = \"{value}\", guarded by {}", self.result_key, self.contest.phrases.held_thing);
        self.line_at(written.at, worker).revision(number(&written, "revision")).print(message);
        Ok(())
    }

    /// The command to write the result, guarded by the lock or leadership.
    pub(crate) fn put_command(&self, value: &str) -> Value {
        json!({"do": self.contest.protocol.write, "key": self.result_key, "value": value})
    }

    /// The worker releases, and the next one acquires.
    pub(crate) async fn hand_over(&mut self, worker: usize, next: usize) -> Result<PendingLine> {
        let released = boottime();
        self.release(worker)?.print();
        let Contest { protocol, phrases, .. } = self.contest;
        let won = self.workers.worker(next).expect_event(protocol.won).await?;
        let after = millis(event_time(&won).saturating_sub(released));
        let line = self.record_acquisition(next, &won, &format!("{}, {after:.1} ms later", phrases.holds));
        self.workers.worker(worker).expect_event(protocol.released).await?;
        Ok(line)
    }

    /// Asks the worker to release.
    pub(crate) fn release(&mut self, worker: usize) -> Result<PendingLine> {
        let Contest { protocol, phrases, .. } = self.contest;
        let line = self.output.now(Actor::Worker(worker)).message(phrases.releases);
        self.workers.worker(worker).send(json!({"do": protocol.release}))?;
        Ok(line)
    }

    /// The key of the current owner.
    pub(crate) async fn owner(&self) -> Result<Contender> {
        Ok(self.until_queued(1).await?.swap_remove(0))
    }

    /// Waits until the queue has this many contenders, and returns it.
    async fn until_queued(&self, count: usize) -> Result<Vec<Contender>> {
        let end = boottime() + Duration::from_secs(20);
        loop {
            let queue = self.environment.queue(&self.key).await?;
            if queue.len() >= count {
                return Ok(queue);
            }
            if boottime() > end {
                bail!("{} of {count} contenders are in etcd", queue.len());
            }
            sleep(Duration::from_millis(5)).await;
        }
    }

    /// Shortens a contender's key to `…/` and its last part.
    pub(crate) fn shorten_key(&self, key: &str) -> String {
        format!("…{}", key.strip_prefix(&self.key).unwrap_or(key))
    }

    /// Finishes the part: closes all workers and records in the verdict whether the guarantees about the whole part
    /// held. Returns the workers' remaining events.
    pub(crate) async fn finish(&mut self) -> Result<Vec<Vec<Event>>> {
        self.acquisitions.sort_by_key(|acquisition| acquisition.since);
        let acquisitions: Vec<_> =
            self.acquisitions.iter().map(|Acquisition { worker, token, .. }| (*worker, *token)).collect();
        let names: Vec<_> = acquisitions.iter().map(|(worker, _)| self.name(*worker)).collect();
        let promises = &self.contest.promises;
        // The token is the create revision of the worker's key.
        self.verdict.add(promises.order, acquisitions == self.arrivals, names.join(", then "));
        let rising = acquisitions.is_sorted_by(|(_, earlier), (_, later)| earlier < later);
        let tokens: Vec<_> = acquisitions.iter().map(|(_, token)| token.to_string()).collect();
        self.verdict.add(promises.tokens, rising, tokens.join(" < "));

        let remaining_events = self.workers.close_all().await?;
        self.environment.delete(&self.result_key).await?;
        self.environment.check_no_keys_left(&mut self.verdict).await?;
        Ok(remaining_events)
    }
}
