//! `cargo xtask etcd`: runs the etcd that the tests use, for trying the examples.

use std::process::{Command, Stdio};

use anyhow::{Context, Result};
use gocore_etcd_release::cargo::{build_files, cargo};

use crate::run::exec;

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
        let [find] = build_files(cargo(&["build", "--locked", "--bin", "find-etcd"]), ["find-etcd"])?;
        let output = String::from_utf8(Command::new(find).stderr(Stdio::inherit()).output()?.stdout)?;
        let (path, description) = output.trim_end().split_once('\n').context("there is no etcd")?;
        Ok(Self { path: path.to_owned(), description: description.to_owned() })
    }
}

/// Executes `gocore-etcd test-server`. No `--package` is given, so the demo and the tests reuse its build.
pub(crate) fn run(options: &Options) -> Result<()> {
    let [program] = build_files(cargo(&["build", "--locked", "--bin", "gocore-etcd"]), ["gocore-etcd"])?;
    let Etcd { path, description } = Etcd::find()?;
    eprintln!("starting {description}. Ctrl-C stops it and removes its data.");
    exec(Command::new(program).args(["test-server", "--port", &options.port.to_string()]).env("ETCD_BIN", path))
}
