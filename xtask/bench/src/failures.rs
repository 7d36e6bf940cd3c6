//! `cargo xtask bench --failures`: what this library and others do when something fails. It prints the table of
//! `docs/reference/comparison.md`.
//!
//! - [`libraries`]: the compared libraries
//! - [`program`]: a process that uses one of them
//! - [`situations`]: the failures, each on an etcd of its own
//! - [`table`]: formats the outcomes

mod libraries;
mod program;
mod situations;
mod table;

use std::path::Path;

use anyhow::{Context, Result, bail};
use futures_util::future::join_all;
use gocore_etcd_tests::Etcd;

use super::cpp_peer::{self, CppPeer};
use super::options::FailureOptions;
use libraries::Installed;
use situations::SITUATIONS;
use table::{Observation, Outcome};

pub(crate) async fn run(options: &FailureOptions, cpp_peer: Option<&Path>) -> Result<()> {
    let cpp_peer = cpp_peer.map(CppPeer::find).transpose()?;
    let about_cpp_peer = match &cpp_peer {
        Some(peer) => format!("{} {}", cpp_peer::NAME, peer.version),
        None => cpp_peer::LEFT_OUT.to_owned(),
    };
    eprintln!("{about_cpp_peer}");
    let etcd = Etcd::locate()?;
    let columns = libraries::columns(cpp_peer.is_some());
    let install = |library| Installed::of(library, cpp_peer.as_ref());
    let installed: Vec<_> = columns.iter().copied().flatten().map(install).collect::<Result<_>>()?;
    let mut table = table::head(&columns);
    let mut all_were_run = true;
    for situation in SITUATIONS {
        eprintln!("{} ...", situation.title);
        let mut observations = Vec::new();
        for _ in 0..options.runs {
            // The libraries run at the same time, because they mostly wait.
            let outcomes = join_all(installed.iter().map(|installed| (situation.run)(installed))).await;
            for (Installed { library, .. }, outcome) in installed.iter().zip(outcomes) {
                let outcome = outcome.with_context(|| library.name()).unwrap_or_else(|why| {
                    eprintln!("{}: {why:#}", situation.title);
                    all_were_run = false;
                    Outcome::from("**not run**")
                });
                observations.push(Observation { library: library.name(), outcome });
            }
        }
        table += &table::row(&columns, situation.title, &observations);
    }
    // At the end, so that the programs' logs do not stand between the rows.
    println!("\ngocore_etcd {}, {etcd}; runs of each situation: {}", env!("CARGO_PKG_VERSION"), options.runs);
    print!("{about_cpp_peer}\n\n{table}");
    if !all_were_run {
        bail!("a situation could not be set up for a library");
    }
    Ok(())
}

#[cfg(test)]
mod tests;
