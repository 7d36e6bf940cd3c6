//! What a program that calls etcd now and then waits for, in round trips. Both sides reach one new member with TLS and a
//! password, over a link with a delay.

use std::process::Command;
use std::time::Duration;

use anyhow::Result;
use gocore_etcd_tests::{Auth, Pki, Proxy, Server, ServerOptions};
use tokio::time::sleep;

use super::deployment::{CA_FILE, TOKEN_TTL, add_user};
use super::{PREFIXES, Programs, RoundSamples};
use crate::worker::Worker;

const ROUND_TRIP: Duration = Duration::from_millis(200);
const PAUSE: Duration = Duration::from_secs(20);
const LOCK_PAUSE: Duration = Duration::from_secs(60);

/// The round trips of the start, of a get, of a lock with its unlock, and of deregistering.
pub(super) async fn measure(programs: &Programs) -> Result<[RoundSamples; 2]> {
    let pki = Pki::new();
    let server = Server::start(ServerOptions::new().tls(&pki).auth(Auth::simple(TOKEN_TTL).prefix("/"))).await;
    let measure_side = async |side: usize| -> Result<RoundSamples> {
        server.client().await.put(format!("{}/config/start/port", PREFIXES[side]), "80", None).await?;
        let link = Proxy::start(server.address());
        link.delay(ROUND_TRIP / 2);
        let (name, program, mode) = programs.of_side(side);
        let mut command = Command::new(program);
        add_user(command.args([mode, PREFIXES[side], &format!("https://{}", link.address())]), server.auth());
        command.env(CA_FILE, &pki.ca.cert_file);
        let mut worker = Worker::start(name, command)?;
        let mut after = async |pause, operation| -> Result<f64> {
            sleep(pause).await;
            Ok(worker.request(operation, 1)?[0].div_duration_f64(ROUND_TRIP))
        };
        // The link accepts a connection at once, without the round trip of TCP's handshake.
        let start = after(Duration::ZERO, "start").await? + 1.0;
        let get = after(PAUSE, "get").await?;
        let lock = after(LOCK_PAUSE, "acquire").await? + after(PAUSE, "release").await?;
        Ok([start, get, lock, after(PAUSE, "deregister").await?].map(|value| vec![value]).into())
    };
    Ok(tokio::try_join!(measure_side(0), measure_side(1))?.into())
}
