//! `cargo xtask bench --cpp-peer PREFIX`: compares our C++ classes with etcd-cpp-apiv3, in turns, on one etcd. Each
//! library has a process of its own; `clients/cpp/worker.hpp` describes their commands.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use etcd_client::{Client as PlainClient, Txn, TxnOp};
use gocore_etcd_tests::{Etcd, Server, ServerOptions};

use super::cpp_peer::{self, CppPeer};
use super::options::TurnOptions;
use super::rows::{CPP_ROWS, CppRow};
use super::table::{Line, Table};
use super::work::VALUE;
use super::worker::Worker;
use super::{build, process};

/// The name and the prefix of each side.
const SIDES: [(&str, &str); 2] = [("ours", "/ours"), (cpp_peer::NAME, "/peer")];

/// `library` replaces the C library that this would build.
pub(crate) async fn run(options: &TurnOptions, peer: &Path, library: Option<&Path>) -> Result<()> {
    let rows = options.select(CPP_ROWS, |row| row.name)?;
    let peer = CppPeer::find(peer)?;
    let programs = [build::cpp("worker_ours", library)?, peer.compile("worker_peer")?];
    let etcd = Etcd::locate()?;
    let server = Server::start(ServerOptions::new().default_etcd_timing().flag("--unsafe-no-fsync=false")).await;
    let plain = server.client().await;
    let mut workers = [start(&programs, 0, &server).await?, start(&programs, 1, &server).await?];

    let table = Table::beside_cpp_peer(etcd, options, &peer.version);
    print!("{}", table.head());
    for row in rows {
        eprintln!("{} ...", row.name);
        let mut lines = row.lines.each_ref().map(Line::new);
        for round in 0..=options.rounds {
            // Each round starts with the other side.
            for side in [round % 2, 1 - round % 2] {
                let measured = measure(row, &mut workers[side], &plain, SIDES[side].1).await.context(row.name)?;
                // Round 0 is a warm-up.
                if round > 0 {
                    lines.iter_mut().zip(measured).for_each(|(line, samples)| line.add(side, samples));
                }
            }
        }
        print!("{}", table.row(&lines, &[]));
    }
    Ok(())
}

/// Starts the process of one side, and its watch.
async fn start(programs: &[PathBuf; 2], side: usize, server: &Server) -> Result<Worker> {
    let (name, prefix) = SIDES[side];
    let mut command = Command::new(&programs[side]);
    // gRPC would send its requests to a proxy of the user.
    command.args([&server.address().to_string(), prefix]).env("no_proxy", "127.0.0.1");
    let mut worker = Worker::start(name, command)?;
    let revision = server.client().await.get(prefix, None).await?.header().context("no header")?.revision();
    worker.request("watch", usize::try_from(revision)? + 1)?;
    Ok(worker)
}

/// One round of one side: the times of the operations, and the processor time for each, in seconds.
async fn measure(row: &CppRow, worker: &mut Worker, plain: &PlainClient, prefix: &str) -> Result<[Vec<f64>; 2]> {
    let per_operation = |total: Duration| vec![total.as_secs_f64() / row.count as f64];
    let cpu_before = process::cpu_time(worker.id())?;
    let times = match row.events_per_revision {
        None => worker.request(row.name, row.count)?.iter().map(Duration::as_secs_f64).collect(),
        Some(per_revision) => {
            worker.send("events", row.count)?;
            write_events(plain, prefix, row.count, per_revision).await?;
            per_operation(worker.read_response()?[0])
        }
    };
    Ok([times, per_operation(process::cpu_time(worker.id())? - cpu_before)])
}

/// Writes one revision after the other, so that each reaches the watch by itself.
async fn write_events(plain: &PlainClient, prefix: &str, count: usize, per_revision: usize) -> Result<()> {
    let puts: Vec<_> = (0..per_revision).map(|n| TxnOp::put(format!("{prefix}/events/{n}"), VALUE, None)).collect();
    for _ in 0..count / per_revision {
        plain.kv_client().txn(Txn::new().and_then(puts.clone())).await?;
    }
    Ok(())
}
