//! `cargo xtask dist`: builds everything that a release consists of.

use std::path::PathBuf;

use gocore_etcd_release::dist;
use gocore_etcd_release::paths::target;
use gocore_etcd_release::platform::Platform;

use crate::Outcome;

/// Builds into `target/dist`, with the release profile and for all platforms by default.
pub(crate) fn run(args: &[String]) -> Outcome {
    let usage = || {
        let names = Platform::ALL.map(Platform::name).join("] [");
        format!("usage: cargo xtask dist [--profile PROFILE] [--out DIR] [{names}]")
    };
    let (mut profile, mut out, mut platforms) = ("release", target().join("dist"), Vec::new());
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "--profile" => profile = args.next().ok_or_else(usage)?,
            "--out" => out = PathBuf::from(args.next().ok_or_else(usage)?),
            name => platforms.push(Platform::named(name).ok_or_else(usage)?),
        }
    }
    if platforms.is_empty() {
        platforms.extend(Platform::ALL);
    }
    for file in dist::make(&platforms, profile, &out)? {
        println!("{}", file.display());
    }
    Ok(())
}
