//! Faults of workers that own the lock or lead: one is killed, and one is cut off from etcd and comes back too late.

use std::time::Duration;

use anyhow::Result;
use gocore_etcd_tests::clock::boottime;

use super::output::{Actor, PendingLine, millis};
use super::scenario::Scenario;
use super::workers::{event_time, text};

/// How long after its TTL a lease may still exist. etcd looks for expired leases twice a second, and revoking one takes
/// a proposal; the rest is a margin for busy machines.
const EXPIRY_MARGIN: Duration = Duration::from_secs(2);

impl Scenario<'_> {
    /// Kills the worker that owns the lock or leads, and waits until the next one does.
    pub(crate) async fn kill_owner(&mut self, worker: usize, next: usize) -> Result<PendingLine> {
        let owner = self.owner().await?;
        let granted = self.environment.granted_ttl(owner.lease).await?;
        let killed = boottime();
        self.workers.worker(worker).kill();
        self.line_at(killed, worker).print("killed by SIGKILL");
        let gone = self.deletions.wait_for_key(&owner.key).await?;
        let expired =
            format!("its lease of {} s expired: {} is deleted", granted.as_secs(), self.shorten_key(&owner.key));
        self.output.at(gone.at, Actor::Etcd).revision(gone.revision).print(expired);
        let won = self.workers.worker(next).expect_event(self.contest.protocol.won).await?;
        let took = event_time(&won).saturating_sub(killed);
        let evidence = format!("after {:.2} s, with a granted TTL of {} s", took.as_secs_f64(), granted.as_secs());
        self.verdict.add(self.contest.promises.expiry, took <= granted + EXPIRY_MARGIN, evidence);
        let message = format!("{}, {:.2} s after the kill", self.contest.phrases.holds, took.as_secs_f64());
        Ok(self.record_acquisition(next, &won, &message))
    }

    /// Cuts off a worker that is connected through the proxy, and waits until the next one owns the lock or leads.
    pub(crate) async fn cut_off(&mut self, worker: usize, next: usize) -> Result<PendingLine> {
        let (name, phrases) = (self.name(worker), &self.contest.phrases);
        let owner = self.owner().await?;
        self.environment.proxy.black_hole();
        let drops = format!("drops every packet between {name} and etcd; no connection breaks");
        self.output.now(Actor::Network).print(drops);
        let lost = event_time(&self.workers.worker(worker).expect_event("lost").await?);
        self.line_at(lost, worker).print(format!("reports that {} is lost", phrases.held_thing));
        let (claims_ownership, asked) = self.ask_if_owner(worker).await?;
        self.line_at(asked, worker).print(format!("{} returns {claims_ownership}", self.contest.protocol.query));
        let gone = self.deletions.wait_for_key(&owner.key).await?;
        let expired = format!(
            "its lease expired: {} is deleted, {} later",
            self.shorten_key(&owner.key),
            format_difference(lost, gone.at)
        );
        self.output.at(gone.at, Actor::Etcd).revision(gone.revision).print(expired);
        let won = self.workers.worker(next).expect_event(self.contest.protocol.won).await?;
        let until_deleted = format_difference(lost, gone.at);
        let until_next = format_difference(lost, event_time(&won));
        let still = if claims_ownership { "; but it still claims it" } else { "" };
        let evidence = format!("{until_deleted} before etcd deleted its key, {until_next} before the next one{still}");
        let in_time = lost < gone.at.min(event_time(&won)) && !claims_ownership;
        self.verdict.add(self.contest.promises.loss, in_time, evidence);
        let message = format!("{}, {until_next} after {name} reported the loss", phrases.holds);
        Ok(self.record_acquisition(next, &won, &message))
    }

    /// Restores the network. The worker then tries a write with its old fencing token, which etcd must refuse.
    pub(crate) async fn reconnect(&mut self, worker: usize) -> Result<()> {
        self.environment.proxy.end_fault();
        self.output.now(Actor::Network).print("lets all packets through again");
        let before = self.environment.read(&self.result_key).await?;
        let token = self.acquisitions.iter().find(|turn| turn.worker == worker).map_or(0, |turn| turn.token);
        let write = self.put_command(&format!("by {}, too late", self.name(worker)));
        self.workers.worker(worker).send(write)?;
        let answer = self.workers.worker(worker).outcome_of_write().await?;
        let (kind, refused) = (text(&answer, "kind"), answer.name() == "failed");
        let outcome = if refused { format!("is refused: {kind}") } else { "succeeds".to_owned() };
        let message = format!("tries to write with its old token; this {outcome}");
        self.line_at(answer.at, worker).token(token).print(message);
        let after = self.environment.read(&self.result_key).await?;
        let (value, revision) = &after;
        self.output.now(Actor::Etcd).revision(*revision).print(format!("still has {} = \"{value}\"", self.result_key));
        let evidence = format!("{kind}; the value is still \"{value}\"");
        let is_fenced = refused && kind == "Lost" && before == after;
        self.verdict.add("a write with an old token is refused", is_fenced, evidence);
        Ok(())
    }
}

/// Formats how many milliseconds `first` is before `second`; negative if it is later.
fn format_difference(first: Duration, second: Duration) -> String {
    match second.checked_sub(first) {
        Some(ahead) => format!("{:.0} ms", millis(ahead)),
        None => format!("-{:.0} ms", millis(first - second)),
    }
}
