//! `cargo xtask setup`: downloads and builds what the other commands need, so that they start quickly.

use std::env;
use std::process::Command;

use anyhow::{Context, Result};
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::python::Python;

use crate::build;

pub(crate) fn run() -> Result<()> {
    println!("{}", version("rustc")?);
    // PROTOC is set by .cargo/config.toml. It works, because this program was built with it.
    println!("protoc: {}", version(&env::var("PROTOC").unwrap_or_else(|_| "protoc".into()))?);
    let (etcd, programs) = build::etcd_and_programs()?;
    println!("{etcd}");
    if Need::Python.is_met() {
        Python::with_tools()?;
    }
    let languages: Vec<_> = programs.available.iter().map(|program| program.language.name()).collect();
    println!("languages: {}", languages.join(", "));
    if !programs.missing.is_empty() {
        println!("missing: {}", programs.missing());
    }
    Ok(())
}

fn version(program: &str) -> Result<String> {
    let output = Command::new(program).arg("--version").output().with_context(|| program.to_string())?;
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
