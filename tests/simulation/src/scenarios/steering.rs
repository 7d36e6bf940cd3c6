//! Hosts of two jobs are deployed again and again, while an operator requests runs and pauses the jobs: first with
//! faults, and then around a restore from a backup. At the end there are only deployments, which must lose no due time.
//!
//! The work is like that of a thread: it begins a moment after its claim, and goes on when it is told to stop.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use gocore_etcd_core::lock::job::supervised::{RunOutcome, Scheduler, begin_work};
use gocore_etcd_core::{Client, JobSchedule, Result};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::checks::leftovers;
use crate::checks::starts::ScheduledJob;
use crate::checks::steered_starts::SteeredStarts;
use crate::store::Store;
use crate::world::{World, report_violation};
use crate::{faults, random, trace};

const PERIOD: Duration = Duration::from_secs(10);
const TIME_LIMIT: Duration = Duration::from_secs(4);
const JOBS: [ScheduledJob; 2] = [ScheduledJob { name: "a", attempts: 1 }, ScheduledJob { name: "b", attempts: 2 }];
/// By then the last long run has ended, and the locks that the restore has brought back have expired.
const RECOVERY_TIME: Duration = Duration::from_secs(40);
/// More than the writes of any schedule.
const BUMP: i64 = 1_000_000;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// Work may be long, or fail.
    Rough,
    Calm,
    Over,
}

pub(super) async fn run(world: World) {
    let mut names: Vec<_> = (0..random::number(1..4)).map(|number| format!("host{number}")).collect();
    let ttl = Duration::from_secs(random::number(3..11) as u64);
    let jobs = JOBS.map(SteeredStarts::new);
    let phase = watch::Sender::new(Phase::Rough);
    let mut hosts = JoinSet::new();
    for name in &names {
        let host = Host { name: name.clone(), jobs: jobs.clone(), ttl, phase: phase.subscribe() };
        hosts.spawn(world.process(name).run(host.deploy_repeatedly(world.clone())));
    }
    // Without requests, any start beyond the limits is noticed.
    let operator =
        Operator { world: &world, client: world.client("operator").await, jobs: &jobs, requests: random::happens(0.5) };
    names.push("operator".to_owned());

    let fault_duration = random::millis(20_000..90_000);
    tokio::join!(faults::inject(&world, &names, fault_duration), operator.steer_for(fault_duration));
    // Some faults last a little longer.
    operator.steer_for(2 * PERIOD).await;
    let backup = world.cluster.backup();
    operator.steer_for(random::millis(1..30_000)).await;
    jobs.iter().for_each(SteeredStarts::note_restore);
    world.cluster.restore_from(&backup, if random::happens(0.5) { BUMP } else { 0 }, random::millis(300..5000));
    // Until all clients have noticed the restore, a lock may have two owners.
    sleep(PERIOD + PERIOD / 2).await;
    operator.steer_for(2 * PERIOD).await;
    for job in &jobs {
        operator.resume(job).await;
    }

    phase.send_replace(Phase::Calm);
    sleep(RECOVERY_TIME).await;
    assert_each_due_time_starts(&jobs).await;

    phase.send_replace(Phase::Over);
    hosts.join_all().await;
    operator.client.close().await.expect("etcd is healthy");
    world.cluster.delete_below("/go-core/.gocore/jobs/");
    world.cluster.delete_below("/go-core/.gocore/schedules/");
    leftovers::assert_none_after_ttl(&world).await;
}

async fn assert_each_due_time_starts(jobs: &[SteeredStarts]) {
    sleep(until_next_due_time()).await;
    for _ in 0..4 {
        sleep(PERIOD / 2).await;
        let due = SystemTime::now() + until_next_due_time() - PERIOD;
        sleep(until_next_due_time()).await;
        for job in jobs.iter().filter(|job| !job.has_started(due)) {
            report_violation(format!("without faults, a deployment has lost a due time of {}", job.job.name));
        }
    }
}

fn until_next_due_time() -> Duration {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970");
    PERIOD - Duration::from_nanos((now.as_nanos() % PERIOD.as_nanos()) as u64)
}

struct Operator<'a> {
    world: &'a World,
    client: Client,
    jobs: &'a [SteeredStarts],
    /// Whether it requests runs.
    requests: bool,
}

impl Operator<'_> {
    async fn steer_for(&self, duration: Duration) {
        let end = Instant::now() + duration;
        while Instant::now() < end {
            sleep(random::millis(500..20_000)).await;
            let job = &self.jobs[random::number(0..self.jobs.len())];
            let name = job.job.name;
            if self.requests && random::happens(0.5) {
                job.note_request();
                let requested = self.client.request_run(name).await;
                trace!("the operator requests a run of {name}: {requested:?}");
            } else if job.is_paused() {
                self.resume(job).await;
            } else {
                until_done(|| self.client.pause_job(name)).await;
                trace!("the operator has paused {name}");
                job.note_pause(self.world.cluster.read_store(Store::revision));
            }
        }
    }

    async fn resume(&self, job: &SteeredStarts) {
        trace!("the operator resumes {}", job.job.name);
        job.note_resume();
        until_done(|| self.client.resume_job(job.job.name)).await;
    }
}

/// After a success, no earlier attempt can be applied any more.
async fn until_done<F: Future<Output = Result<()>>>(call: impl Fn() -> F) {
    while let Err(error) = call().await {
        trace!("the operator: {error}");
        sleep(Duration::from_secs(1)).await;
    }
}

struct Host {
    name: String,
    jobs: [SteeredStarts; 2],
    ttl: Duration,
    phase: watch::Receiver<Phase>,
}

impl Host {
    fn phase(&self) -> Phase {
        *self.phase.borrow()
    }

    async fn deploy_repeatedly(self, world: World) {
        while self.phase() != Phase::Over {
            let client = world.client(&self.name).await;
            let [first, second] = &self.jobs;
            tokio::join!(self.schedule(&client, first), self.schedule(&client, second), self.stop_later(&client));
            sleep(random::millis(1..500)).await;
        }
    }

    /// Stops just after a due time, when claims are on their way.
    async fn stop_later(&self, client: &Client) {
        let periods = random::number(0..3) as u32;
        sleep(until_next_due_time() + periods * PERIOD + random::millis(1..1500)).await;
        if random::happens(0.6) {
            trace!("{} stops its jobs", self.name);
            client.stop_jobs(random::millis(1..8000)).await;
            sleep(random::millis(1..1000)).await;
        }
        let closed = client.close().await;
        trace!("{} has closed: {closed:?}", self.name);
    }

    async fn schedule(&self, client: &Client, starts: &SteeredStarts) {
        let ScheduledJob { name, attempts } = starts.job;
        let schedule = JobSchedule::every(PERIOD).expect("a period").attempts(attempts).time_limit(TIME_LIMIT);
        let scheduler = Scheduler::new(name, schedule.ttl(self.ttl)).expect("a schedule").outlasting_refusals();
        while let Some(run) = scheduler.next_run(client).await.expect("no refusal ends it") {
            let restores = starts.restores();
            sleep(random::millis(1..500)).await;
            let guard = begin_work(&run);
            let outcome = if guard.is_some() {
                trace!("{} starts {name} for {:?}, attempt {}", self.name, run.due(), run.attempt());
                let _work = starts.record(&self.name, &run, restores);
                self.work().await
            } else {
                trace!("{} may not begin {name}", self.name);
                RunOutcome::Stopped
            };
            Scheduler::conclude(run, outcome).await;
        }
    }

    async fn work(&self) -> RunOutcome {
        let is_rough = self.phase() == Phase::Rough;
        let is_long = is_rough && random::happens(0.3);
        sleep(if is_long { random::millis(2000..20_000) } else { random::millis(1..500) }).await;
        if is_rough && random::happens(0.3) {
            RunOutcome::Failed("a random failure".to_owned())
        } else {
            RunOutcome::Succeeded
        }
    }
}
