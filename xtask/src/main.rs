//! The project's own commands: `cargo xtask <command>`. Each has its own file, except those that need large libraries:
//! `demo`, `bench`, `fuzz` and `header` are programs in the folders of these names, which are built when they run. The
//! crate `gocore_etcd_release` has the code that builds packages.

mod bench;
mod check;
mod compat;
mod coverage;
mod dist;
mod etcd;
mod fuzz;
mod install;
mod run;
mod simulate;
mod soak;
mod test;
mod wheel;

use std::process::ExitCode;

use clap::{Args, Parser};
use gocore_etcd_release::site;

/// The commands for working on gocore_etcd.
#[derive(Parser)]
#[command(bin_name = "cargo xtask")]
enum Command {
    /// Show locks, elections, services and configuration in every language, on a private etcd or on yours
    Demo(ForwardedArgs),
    /// Run the etcd that the tests use on 127.0.0.1:2379, until Ctrl-C
    Etcd(etcd::Options),
    /// Run Python with a quick build of the package, for example `cargo xtask python first.py`
    Python(ForwardedArgs),
    /// Install what the other commands need, and list what the machine has
    Setup,
    /// Check format, lints, types, documentation and the C header: for every commit
    Check,
    /// Compare the API of each language and the flags of the command line with those of the last release
    Compat(ForwardedArgs),
    /// Build the manual with search and the reference into target/site
    Docs,
    /// Write include/gocore_etcd.h and ffi/abi/symbols.txt from the sources
    Header(ForwardedArgs),
    /// Run the tests against a real etcd. --all: also those that take long. --serial: one at a time.
    /// --separate-builds, --no-separate-builds: only or without those of the packages, the simulation and the
    /// benchmark. Other arguments are those of `cargo test`
    Test(ForwardedArgs),
    /// Run the tests, and show which lines of Rust they reach, also from C and Python. Takes the arguments of `test`
    Coverage(ForwardedArgs),
    /// Run the library in simulated time, with faults: many random sequences of faults, or that of one seed
    Simulate(ForwardedArgs),
    /// Run the parsers with inputs that libFuzzer generates. Needs a C++ compiler
    Fuzz(fuzz::Options),
    /// Repeat the integration tests, each time with another seed
    Soak(soak::Options),
    /// Install the C library, its headers and the files for pkg-config and CMake
    Install(install::Options),
    /// Build the Python package into target/wheels
    Wheel(wheel::Options),
    /// Build a release: the C library and gocore-etcd as archives, .deb and .rpm, wheels, the sdist and the crate
    Dist(dist::Options),
    /// Measure how long operations take, also with plain etcd-client, other Python packages and the Go package
    /// go-core/etcd
    Bench(bench::Options),
}

// The arguments of another program.
#[derive(Args)]
#[command(disable_help_flag = true)]
struct ForwardedArgs {
    #[arg(allow_hyphen_values = true, trailing_var_arg = true)]
    args: Vec<String>,
}

fn main() -> ExitCode {
    let outcome = match Command::parse() {
        Command::Demo(forwarded) => run::demo(&forwarded.args),
        Command::Etcd(options) => etcd::run(&options),
        Command::Python(forwarded) => run::python(&forwarded.args),
        Command::Setup => run::demo(&["--setup".to_owned()]),
        Command::Check => check::run(),
        Command::Compat(forwarded) => compat::run(&forwarded.args),
        Command::Docs => site::build().map(|site| println!("{}", site.join("index.html").display())),
        Command::Header(forwarded) => run::program("header", "dev", &forwarded.args),
        // clap would drop a `--` that comes first, and cargo needs it.
        Command::Test(_) => return test::run(&typed_args()).unwrap_or_else(failure),
        Command::Coverage(_) => coverage::run(&typed_args()),
        Command::Simulate(forwarded) => simulate::run(&forwarded.args),
        Command::Fuzz(options) => fuzz::run(&options),
        Command::Soak(options) => soak::run(&options),
        Command::Install(options) => install::run(&options),
        Command::Wheel(options) => wheel::run(&options),
        Command::Dist(options) => dist::run(options),
        // The comparison of failures measures no speed.
        Command::Bench(options) if options.failures.is_selected => run::program("bench", "dev", &typed_args()),
        Command::Bench(_) => run::program("bench", gocore_etcd_release::dist::PROFILE, &typed_args()),
    };
    outcome.map_or_else(failure, |()| ExitCode::SUCCESS)
}

fn failure(error: anyhow::Error) -> ExitCode {
    eprintln!("xtask: {error:#}");
    ExitCode::FAILURE
}

/// The arguments after the name of the command.
fn typed_args() -> Vec<String> {
    std::env::args().skip(2).collect()
}
