//! `cargo xtask etcd`: runs the etcd that the tests use, for trying the examples.

use std::path::Path;
use std::process::{Command, Stdio};
use std::{env, thread};

use anyhow::{Context, Result};
use gocore_etcd_release::cargo::{build_files, cargo};
use gocore_etcd_release::{go, paths};

use crate::run::exec;

/// The package that imports all others of etcd. It is no program, so Go does not link it.
const ETCD_MAIN: &str = "go.etcd.io/etcd/server/v3/etcdmain";

#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Options {
    /// The port on 127.0.0.1
    #[arg(long, default_value_t = 2379, value_parser = clap::value_parser!(u16).range(1..))]
    port: u16,
}

/// The etcd that the tests use.
pub(crate) struct Etcd {
    pub(crate) path: String,
    pub(crate) description: String,
}

impl Etcd {
    /// Asks the test harness, which installs one if necessary.
    pub(crate) fn find() -> Result<Self> {
        let [find] =
            precompile_during(|| build_files(cargo(&["build", "--locked", "--bin", "find-etcd"]), ["find-etcd"]))?;
        let output = String::from_utf8(Command::new(find).stderr(Stdio::inherit()).output()?.stdout)?;
        let (path, description) = output.trim_end().split_once('\n').context("there is no etcd")?;
        Ok(Self { path: path.to_owned(), description: description.to_owned() })
    }
}

/// Calls `build`. If the harness will have to build etcd, Go meanwhile compiles etcd's packages into its cache, so that
/// only linking remains. The harness cannot start so early, because cargo builds it last.
pub(crate) fn precompile_during<T>(build: impl FnOnce() -> T) -> T {
    let is_on_path =
        || env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(|dir| dir.join("etcd").is_file());
    if paths::etcd_binaries().exists() || env::var_os("ETCD_BIN").is_some() || is_on_path() {
        return build();
    }
    thread::scope(|scope| {
        // If Go is missing or fails, the harness reports that, and looks for another etcd.
        scope.spawn(|| go::build(Path::new("go"), go::ETCD_MODULE, Path::new("/dev/null")).arg(ETCD_MAIN).output());
        build()
    })
}

/// Executes `gocore-etcd test-server`. No `--package` is given, so the demo and the tests reuse its build.
pub(crate) fn run(options: &Options) -> Result<()> {
    let Etcd { path, description } = Etcd::find()?;
    let [program] = build_files(cargo(&["build", "--locked", "--bin", "gocore-etcd"]), ["gocore-etcd"])?;
    eprintln!("starting {description}. Ctrl-C stops it and removes its data.");
    exec(Command::new(program).args(["test-server", "--port", &options.port.to_string()]).env("ETCD_BIN", path))
}
