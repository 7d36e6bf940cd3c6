//! Hosts run two jobs on a schedule through faults and steps of the clock, and then through a restore from a backup.

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::{Client, JobSchedule, Range, Run};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::checks::leftovers;
use crate::checks::starts::{ScheduledJob, Starts};
use crate::world::{World, report_violation};
use crate::{faults, machine, random, trace};

const PERIOD: Duration = Duration::from_secs(10);
const JOBS: [ScheduledJob; 2] = [ScheduledJob { name: "a", attempts: 1 }, ScheduledJob { name: "b", attempts: 3 }];
/// By then the last fault and the last long run have ended, lost locks have expired, and every pause is over.
const RECOVERY_TIME: Duration = Duration::from_secs(70);
/// More than the writes of any schedule.
const BUMP: i64 = 1_000_000;

pub(super) async fn run(world: World) {
    let names: Vec<_> = (0..random::number(1..4)).map(|number| format!("host{number}")).collect();
    let ttl = Duration::from_secs(random::number(3..11) as u64);
    let fault_duration = random::millis(20_000..90_000);
    let starts = Starts::default();
    let mut clients = Vec::new();
    for name in &names {
        clients.push(world.client(name).await);
    }
    let calm_from = Instant::now() + fault_duration;
    let mut hosts = JoinSet::new();
    for (name, client) in names.iter().zip(&clients) {
        for job in JOBS {
            let host = Host { name: name.clone(), job, starts: starts.clone(), calm_from };
            hosts.spawn(world.process(name).run(host.run(client.clone(), ttl)));
        }
    }
    // A refusal of the first reads would end a call.
    sleep(PERIOD / 2).await;
    tokio::join!(faults::inject(&world, &names, fault_duration), step_clock(&starts, calm_from));
    assert_each_due_time_runs(&starts).await;

    let backup = world.cluster.backup();
    sleep(random::millis(1..30_000)).await;
    starts.note_restore();
    world.cluster.restore_from(&backup, if random::happens(0.5) { BUMP } else { 0 }, random::millis(300..5000));
    assert_each_due_time_runs(&starts).await;

    if hosts.try_join_next().is_some() {
        report_violation("run_on_schedule has returned while its client is open".to_owned());
    }
    for client in clients {
        client.close().await.expect("etcd is healthy");
    }
    hosts.join_all().await;
    let last = world.client("last").await;
    for keys in ["jobs", "schedules"] {
        last.kv().delete(Range::prefix(last.key([".gocore", keys]))).await.expect("etcd is healthy");
    }
    last.close().await.expect("etcd is healthy");
    leftovers::assert_none_after_ttl(&world).await;
}

/// Sets the clock of all hosts back and forth until `end`. Then it is no earlier than it has ever been.
async fn step_clock(starts: &Starts, end: Instant) {
    let mut behind = 0;
    while Instant::now() < end {
        sleep(random::millis(1000..30_000)).await;
        let size = random::number(1..if random::happens(0.8) { 25_000 } else { 3_600_000 }) as i64;
        let step = if random::happens(0.5) { size } else { -size };
        trace!("the clock is set by {step} ms");
        starts.note_time();
        machine::step_wall_clock(step);
        behind = (behind - step).max(0);
    }
    trace!("the clock is set by {behind} ms, for the last time");
    machine::step_wall_clock(behind);
}

async fn assert_each_due_time_runs(starts: &Starts) {
    const PERIODS: u32 = 3;
    sleep(RECOVERY_TIME).await;
    let before = JOBS.map(|job| starts.due_times_of(job));
    // The last run may start up to a second after its due time.
    sleep(PERIODS * PERIOD + PERIOD / 2).await;
    for (job, before) in JOBS.into_iter().zip(before) {
        let started = starts.due_times_of(job) - before;
        if started < PERIODS as usize {
            report_violation(format!("without faults, {} has started {started} of {PERIODS} due times", job.name));
        }
    }
}

/// One call of `run_on_schedule`.
struct Host {
    name: String,
    job: ScheduledJob,
    starts: Starts,
    /// From then on, no run outlasts its period.
    calm_from: Instant,
}

impl Host {
    async fn run(self, client: Client, ttl: Duration) {
        let schedule = JobSchedule::every(PERIOD).expect("a period").attempts(self.job.attempts).ttl(ttl);
        if let Err(error) = client.run_on_schedule(self.job.name, schedule, |run| self.work(run)).await {
            report_violation(format!("run_on_schedule of {} has ended: {error}", self.name));
        }
    }

    async fn work(&self, run: Arc<Run>) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
        trace!("{} starts {} for {:?}, attempt {}", self.name, self.job.name, run.due(), run.attempt());
        self.starts.record(&self.name, self.job, &run);
        let is_long = Instant::now() < self.calm_from && random::happens(0.3);
        sleep(random::millis(1..if is_long { 25_000 } else { 1000 })).await;
        if Instant::now() < self.calm_from && random::happens(0.5) {
            return Err("a random failure".into());
        }
        Ok(())
    }
}
