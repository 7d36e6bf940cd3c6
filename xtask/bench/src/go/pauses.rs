//! What a program that calls etcd now and then waits for, in round trips. Both sides reach a new cluster with TLS, over
//! links with a delay.

use std::process::Command;
use std::time::Duration;

use anyhow::Result;
use tokio::time::sleep;

use super::deployment::{Deployment, Security};
use super::{PREFIXES, Programs, RoundSamples};
use crate::worker::Worker;

const ROUND_TRIP: Duration = Duration::from_millis(200);
const PAUSE: Duration = Duration::from_secs(20);
const LOCK_PAUSE: Duration = Duration::from_secs(60);

/// The round trips of the start: with a password, without one, and with three endpoints. Then those of a get, of a lock
/// with its unlock, and of deregistering.
pub(super) async fn measure(programs: &Programs) -> Result<[RoundSamples; 2]> {
    let without_password = starts(programs, 1, Security::Tls).await?;
    let with_three_endpoints = starts(programs, 3, Security::TlsAndPassword).await?;
    let deployment = Deployment::start(1, Security::TlsAndPassword).await;
    let measure_side = async |side: usize| -> Result<RoundSamples> {
        let (mut worker, start) = start(programs, side, &deployment).await?;
        let mut after = async |pause, operation| {
            sleep(pause).await;
            round_trips(&mut worker, operation)
        };
        let get = after(PAUSE, "get").await?;
        let lock = after(LOCK_PAUSE, "acquire").await? + after(PAUSE, "release").await?;
        let deregister = after(PAUSE, "deregister").await?;
        let all = [start, without_password[side], with_three_endpoints[side], get, lock, deregister];
        Ok(all.map(|value| vec![value]).into())
    };
    Ok(tokio::try_join!(measure_side(0), measure_side(1))?.into())
}

/// The round trips of the start of both sides, on a new cluster.
async fn starts(programs: &Programs, members: usize, security: Security) -> Result<[f64; 2]> {
    let deployment = Deployment::start(members, security).await;
    let (_, ours) = start(programs, 0, &deployment).await?;
    let (_, go) = start(programs, 1, &deployment).await?;
    Ok([ours, go])
}

/// Starts the program of one side. Also returns the round trips of its start.
async fn start(programs: &Programs, side: usize, deployment: &Deployment) -> Result<(Worker, f64)> {
    deployment.plain_client().await.put(format!("{}/config/start/port", PREFIXES[side]), "80", None).await?;
    let (name, program, mode) = programs.of_side(side);
    let mut command = Command::new(program);
    deployment.add_credentials(command.args([mode, PREFIXES[side], &deployment.delayed_endpoints(ROUND_TRIP)]));
    let mut worker = Worker::start(name, command)?;
    // The link accepts a connection at once, without the round trip of TCP's handshake.
    let start = round_trips(&mut worker, "start")? + 1.0;
    Ok((worker, start))
}

fn round_trips(worker: &mut Worker, operation: &str) -> Result<f64> {
    Ok(worker.request(operation, 1)?[0].div_duration_f64(ROUND_TRIP))
}
