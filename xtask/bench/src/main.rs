//! `cargo xtask bench`: measures how long operations take, compared with the plain etcd-client in the same run.
//! Each client in a comparison is called a side.
//!
//! - [`options`]: the command line
//! - [`measure`]: measures the compared clients in turns, so that disturbances of the machine affect all alike
//! - [`work`]: the measured operations, for this library and for the plain client
//! - [`hand_over`]: the same for a lock that goes from one owner to the next
//! - [`scaling`]: operations whose time must not grow with the amount of data
//! - [`rolling`]: what a burst of changes in a large service costs a client with a view
//! - [`sizes`]: what large settings and services cost in Python and C++, beside a baseline
//! - [`scripts`]: settings files and scheduled jobs beside other Python packages, for `--files` and `--jobs`
//! - [`surfaces`]: the same operations through the C and Python interfaces, and through other Python packages
//! - [`worker`], [`build`]: the processes that run these operations
//! - [`go`]: the comparison with the Go package go-core/etcd, for `--go`
//! - [`cpp`], [`cpp_peer`]: the comparison with etcd-cpp-apiv3, for `--cpp-peer`
//! - [`rows`], [`table`]: the operations of these two comparisons, and their table
//! - [`process`]: the processor time and memory of a process
//! - [`failures`]: what this library and others do when something fails, for `--failures`
//! - [`report`]: the tables with their targets, and the JSON output

mod build;
mod cpp;
mod cpp_peer;
mod failures;
mod go;
mod hand_over;
mod measure;
mod options;
mod process;
mod report;
mod rolling;
mod rows;
mod scaling;
mod scripts;
mod sizes;
mod surfaces;
mod table;
mod work;
mod worker;

use std::fs;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Parser;
use etcd_client::Client as PlainClient;
use gocore_etcd_core::{Client, ClientConfig};
use gocore_etcd_tests::{Etcd, Server, ServerOptions};
use tokio::runtime::{Builder, Runtime};

use measure::{Samples, Work, alternate};
use options::{Options, Part};
use report::{Report, Row, Target};

fn main() -> ExitCode {
    match run(&Options::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("xtask bench: {why:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(options: &Options) -> Result<()> {
    if let [prefix, endpoints] = &options.worker[..] {
        // The runtime that `#[tokio::main]` creates.
        let runtime = Builder::new_multi_thread().enable_all().build()?;
        return runtime.block_on(go::run_worker(prefix, endpoints));
    }
    if options.compares_with_go {
        return runtime()?.block_on(go::run(&options.go, &options.turns, options.library.as_deref()));
    }
    if options.failures.is_selected {
        return runtime()?.block_on(failures::run(&options.failures, options.cpp_peer.as_deref()));
    }
    if let Some(peer) = &options.cpp_peer {
        return runtime()?.block_on(cpp::run(&options.turns, peer, options.library.as_deref()));
    }
    if options.files_only {
        return scripts::files(options.seconds);
    }
    if options.jobs_only {
        return scripts::jobs(options.seconds);
    }
    let etcd = Etcd::locate()?;
    eprintln!("{}", cpp_peer::LEFT_OUT);
    let report = runtime()?.block_on(measure_all(etcd, options))?;
    print!("{report}");
    match &options.json {
        Some(file) => fs::write(file, format!("{:#}\n", report.json())).with_context(|| file.display().to_string()),
        None => Ok(()),
    }
}

fn runtime() -> Result<Runtime> {
    Ok(Builder::new_current_thread().enable_all().build()?)
}

async fn measure_all(etcd: &Etcd, options: &Options) -> Result<Report> {
    let time = Duration::from_secs(options.seconds);
    // With fsync and etcd's default timing, as users run it.
    let server = Server::start(ServerOptions::new().default_etcd_timing().flag("--unsafe-no-fsync=false")).await;
    let endpoint = server.endpoint();
    let ours = Client::connect(ClientConfig::new([endpoint.as_str()])).await?;
    let other = Client::connect(ClientConfig::new([endpoint.as_str()])).await?;
    let plain = PlainClient::connect([endpoint.as_str()], None).await?;
    work::prepare(&plain).await?;

    let mut report = Report::new(etcd.to_string(), time);
    if options.measures(Part::Core) {
        report.rows = measure_core(&ours, &other, &plain, time).await?;
    }
    if options.measures(Part::Surfaces) {
        report.surfaces = surfaces::measure(&endpoint, &ours, &plain, options).await?;
    }
    // These come last, because they leave many keys in etcd.
    if options.measures(Part::Sizes) {
        report.sizes = sizes::measure(&endpoint, &ours, options.library.as_deref(), time).await?;
    }
    if options.measures(Part::Rolling) {
        report.rolling = rolling::measure(&endpoint).await?;
    }
    if options.measures(Part::Core) {
        report.scalings = scaling::measure(&server, &ours, time).await?;
    }
    for client in [&ours, &other] {
        client.close().await?;
    }
    Ok(report)
}

/// The measurements in Rust, compared with the plain client. `other` holds the lock for the contended `try_lock`.
async fn measure_core(ours: &Client, other: &Client, plain: &PlainClient, time: Duration) -> Result<Vec<Row>> {
    let [mine, theirs] = alternate("get", time, [&mut work::get(ours), &mut work::plain_get(plain)]).await?;
    let mut rows = vec![Row::new("get", mine, theirs).target(Target::TimesBaseline(1.05))];

    let [mine, theirs] = alternate("put", time, [&mut work::put(ours), &mut work::plain_put(plain)]).await?;
    rows.push(Row::new("put", mine, theirs).target(Target::TimesBaseline(1.05)));

    let [mine, theirs] =
        alternate("32 gets", time, [&mut work::concurrent_gets(ours), &mut work::plain_concurrent_gets(plain)]).await?;
    rows.push(Row::new("32 concurrent gets", mine, theirs));

    // `Target::of_go` takes a share of the Go package's time and that time in ms. It is scaled by the duration of our
    // put, which is measured in the same turns.
    let lease = work::lease(plain).await?;
    let (mut put, mut two_puts) = (work::put(ours), work::two_puts(plain));
    let mut theirs = work::plain_lock(plain, lease);
    let sides: [&mut dyn Work; 4] = [&mut work::lock(ours), &mut theirs, &mut two_puts, &mut put];
    let [mine, theirs, lower_bound, put_times] = alternate("lock", time, sides).await?;
    let row = Row::new("lock + unlock", mine, theirs).lower_bound("2 puts", lower_bound.median());
    rows.push(row.target(Target::of_go(0.35, 4.1, &put_times)));

    let defaults = gocore_etcd_core::LockOptions::new();
    for (name, options) in [("reader + unlock", defaults.shared(true)), ("permit + unlock", defaults.limit(3))] {
        let [mine, theirs] =
            alternate(name, time, [&mut work::shared_lock(ours, options), &mut work::lock(ours)]).await?;
        rows.push(Row::new(name, mine, theirs).compared_with("our plain lock").target(Target::TimesBaseline(1.2)));
    }

    let mut theirs = work::plain_campaign(plain, lease);
    let sides: [&mut dyn Work; 4] = [&mut work::campaign(ours), &mut theirs, &mut two_puts, &mut put];
    let [mine, theirs, lower_bound, put_times] = alternate("campaign", time, sides).await?;
    let row = Row::new("campaign + resign", mine, theirs).lower_bound("2 puts", lower_bound.median());
    rows.push(row.target(Target::of_go(0.35, 4.1, &put_times)));

    let held = other.lock(work::HELD, work::TTL).await?;
    let sides: [&mut dyn Work; 3] = [&mut work::try_lock(ours), &mut work::plain_get(plain), &mut put];
    let [mine, theirs, put_times] = alternate("try", time, sides).await?;
    let get = theirs.median();
    let row = Row::new("contended try_lock", mine, theirs).compared_with("a get").lower_bound("1 get", get);
    rows.push(row.target(Target::of_go(0.1, 3.8, &put_times)));
    held.unlock().await?;

    let leases = hand_over::leases(plain).await?;
    let mut lower_bound = hand_over::lower_bound(plain).await?;
    let mut theirs = hand_over::plain_queued(plain, leases.clone(), lease);
    let sides: [&mut dyn Work; 4] = [&mut hand_over::ours_queued(ours, plain), &mut theirs, &mut lower_bound, &mut put];
    let [mine, theirs, bound, put_times] = alternate("hand-over", time, sides).await?;
    let row = Row::new("hand-over, 16 waiters", mine, theirs).lower_bound("put + event + get", bound.median());
    rows.push(row.target(Target::of_go(0.4, 3.2, &put_times)));

    let mut theirs = hand_over::plain(plain, leases);
    let sides: [&mut dyn Work; 4] = [&mut hand_over::ours(ours), &mut theirs, &mut lower_bound, &mut put];
    let [mine, theirs, bound, put_times] = alternate("hand-over again", time, sides).await?;
    let row = Row::new("…, queueing again", mine, theirs).lower_bound("put + event + get", bound.median());
    rows.push(row.target(Target::of_go(0.4, 3.2, &put_times)));
    Ok(rows)
}
