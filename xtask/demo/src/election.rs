//! The second part, an election. The first leader is killed, the second resigns, the third is cut off from etcd, and
//! the fourth proclaims a new identity and resigns. A process that is not a candidate observes all of it.

use anyhow::Result;
use gocore_etcd_tests::clock::boottime;
use gocore_etcd_tests::process::Event;
use serde_json::json;

use super::contest::ELECTION;
use super::environment::Environment;
use super::output::{Output, PendingLine, print_in_order};
use super::scenario::{Scenario, TTL};
use super::verdict::Verdict;
use super::workers::{Workers, event_time, number};

// The indexes of the workers, named after what happens to them or what they do.
const KILLED: usize = 0;
const RESIGNS: usize = 1;
const CUT_OFF: usize = 2;
const LAST: usize = 3;
const OBSERVER: usize = 4;

/// The event in which a worker reports an observation.
const OBSERVED: &str = "observed";

/// Identity and fencing token; None if there is no leader.
type Leader = Option<(String, i64)>;

/// Runs this part of the demo. Fails if it could not finish.
pub(crate) async fn run(environment: &Environment, workers: &mut Workers, output: &Output) -> Result<Verdict> {
    let names = workers.names();
    let description = format!("{}, with a TTL of {} s", environment.key(&ELECTION), TTL.as_secs());
    let (candidates, observer) = (names[..OBSERVER].join(", "), format!("{}, not a candidate", names[OBSERVER]));
    let parameters = [("election", description.as_str()), ("candidates", &candidates), ("observer", &observer)];
    output.title("Part 2: an election", &parameters);
    let scenario = Scenario::open(environment, workers, output, &ELECTION).await?;
    let mut election = Election { scenario, leaders: Vec::new(), seen: Vec::new() };
    election.all_campaign().await?;
    election.leaders_change().await?;
    election.one_proclaims_and_resigns().await?;
    election.finish().await
}

struct Election<'a> {
    scenario: Scenario<'a>,
    /// The actual leaders, in order.
    leaders: Vec<Leader>,
    /// The leaders as the observer saw them.
    seen: Vec<Leader>,
}

impl Election<'_> {
    async fn all_campaign(&mut self) -> Result<()> {
        self.scenario.output.heading("1. One observes, and all others campaign, one after the other");
        self.scenario.start_all(CUT_OFF).await?;
        self.scenario.workers.worker(OBSERVER).send(json!({"do": "observe", "key": ELECTION.key}))?;
        self.leaders.push(None);
        self.next_observation().await?.print();
        let leads = self.scenario.acquire_first(KILLED).await?;
        self.observer_sees_leading(KILLED, leads).await?;
        for candidate in [RESIGNS, CUT_OFF, LAST] {
            self.scenario.enqueue(candidate).await?;
        }
        Ok(())
    }

    async fn leaders_change(&mut self) -> Result<()> {
        let (output, cut) = (self.scenario.output, self.scenario.name(CUT_OFF));
        output.heading("2. The leader is killed");
        let leads = self.scenario.kill_owner(KILLED, RESIGNS).await?;
        self.observer_sees_leading(RESIGNS, leads).await?;

        output.heading("3. The leader resigns");
        self.scenario.write_guarded_result(RESIGNS).await?;
        let leads = self.scenario.hand_over(RESIGNS, CUT_OFF).await?;
        self.observer_sees_leading(CUT_OFF, leads).await?;

        output.heading(&format!("4. {cut} is cut off from etcd, but its connection stays open"));
        let leads = self.scenario.cut_off(CUT_OFF, LAST).await?;
        self.observer_sees_leading(LAST, leads).await?;
        self.scenario.write_guarded_result(LAST).await?;
        self.scenario.reconnect(CUT_OFF).await
    }

    async fn one_proclaims_and_resigns(&mut self) -> Result<()> {
        self.scenario.output.heading("5. The last leader proclaims a new identity, then resigns");
        let identity = format!("{}, ready for work", self.scenario.identity(LAST));
        let proclaims = self.scenario.line_at(boottime(), LAST).message(format!("proclaims \"{identity}\""));
        self.scenario.workers.worker(LAST).send(json!({"do": "proclaim", "identity": identity}))?;
        self.scenario.workers.worker(LAST).expect_event("proclaimed").await?;
        let leader = Some((identity, self.token()));
        self.observer_sees(leader.clone(), proclaims).await?;
        let (leads, _) = self.scenario.ask_if_owner(LAST).await?;
        let token_kept = leads && self.seen.last() == Some(&leader);
        let seen = format_leaders(&self.seen[self.seen.len() - 1..]);
        self.scenario.verdict.add("a new identity is seen, and the token stays", token_kept, seen);

        let resigns = self.scenario.release(LAST)?;
        self.scenario.workers.worker(LAST).expect_event(ELECTION.protocol.released).await?;
        self.observer_sees(None, resigns).await
    }

    /// Expects the observer to see that this candidate leads, which the output line `leads` reports.
    async fn observer_sees_leading(&mut self, candidate: usize, leads: PendingLine) -> Result<()> {
        let leader = (self.scenario.identity(candidate), self.token());
        self.observer_sees(Some(leader), leads).await
    }

    /// The fencing token of the current or last leader.
    fn token(&self) -> i64 {
        self.scenario.acquisitions.last().map_or(0, |acquisition| acquisition.token)
    }

    /// Expects the observer to see a change, and prints it together with the change itself.
    async fn observer_sees(&mut self, leader: Leader, change: PendingLine) -> Result<()> {
        self.leaders.push(leader);
        let sees = self.next_observation().await?;
        print_in_order([change, sees]);
        Ok(())
    }

    async fn next_observation(&mut self) -> Result<PendingLine> {
        let event = self.scenario.workers.worker(OBSERVER).expect_event(OBSERVED).await?;
        let line = self.scenario.line_at(event_time(&event), OBSERVER);
        let leader = leader(&event);
        let line = match &leader {
            Some((identity, token)) => {
                let line = line.token(*token).revision(number(&event, "revision"));
                line.message(format!("observes: \"{identity}\" leads"))
            }
            None => line.message("observes: no leader"),
        };
        self.seen.push(leader);
        Ok(line)
    }

    async fn finish(mut self) -> Result<Verdict> {
        let remaining_events = self.scenario.finish().await?;
        self.seen.extend(remaining_events[OBSERVER].iter().filter(|event| event.name() == OBSERVED).map(leader));
        let tokens = |(_, token): &(String, i64)| token.to_string();
        let saw_all = self.seen == self.leaders;
        let seen = if saw_all {
            let tokens = self.seen.iter().map(|leader| leader.as_ref().map_or("none".to_owned(), tokens));
            tokens.collect::<Vec<_>>().join(", ")
        } else {
            format!("{}; they were {}", format_leaders(&self.seen), format_leaders(&self.leaders))
        };
        self.scenario.verdict.add("the observer sees each change of the leader", saw_all, seen);
        Ok(self.scenario.verdict)
    }
}

/// The leader that an event reports.
fn leader(event: &Event) -> Leader {
    event.body["identity"].as_str().map(|identity| (identity.to_owned(), number(event, "token")))
}

fn format_leaders(leaders: &[Leader]) -> String {
    let shown = |(identity, token): &(String, i64)| format!("{token} \"{identity}\"");
    leaders.iter().map(|leader| leader.as_ref().map_or("none".to_owned(), shown)).collect::<Vec<_>>().join(", ")
}
