//! `cargo xtask wheel`: builds the Python package for users. Also contains the Python part of `cargo xtask check`.

use std::path::Path;

use anyhow::Result;
use gocore_etcd_release::paths::workspace;
use gocore_etcd_release::platform::Platform;
use gocore_etcd_release::python::{self, Python};
use gocore_etcd_release::{dist, site};

use crate::run::run_command;

#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Options {
    /// Only the wheels for these platforms
    #[arg(value_parser = crate::dist::platform_parser())]
    platforms: Vec<Platform>,
}

/// Builds the sdist and the wheels for each platform into `target/wheels`; with arguments, only the wheels for these. On
/// macOS, the sdist and a wheel for that machine.
pub(crate) fn run(options: &Options) -> Result<()> {
    let out = python::create_wheels_dir()?;
    let chosen = &options.platforms;
    if chosen.is_empty() {
        println!("{}", python::sdist(&out)?.display());
        if cfg!(target_os = "macos") {
            println!("{}", python::wheel(dist::PROFILE, &out)?.display());
            return Ok(());
        }
    }
    for &platform in if chosen.is_empty() { &Platform::ALL[..] } else { chosen } {
        for wheel in python::portable_wheels(platform, dist::PROFILE, &out)? {
            println!("{}", wheel.display());
        }
    }
    Ok(())
}

/// Checks format, lints and types, and that the stubs match the built module.
pub(crate) fn check() -> Result<()> {
    let tools = Python::with_tools()?;
    let tool = |args: &[&str]| {
        let mut command = tools.command();
        command.current_dir(workspace().join("python")).arg("-m").args(args);
        run_command(command)
    };
    let directories = [".", "../examples/python", "../xtask/bench/clients", "../xtask/docs"];
    tool(&[&["ruff", "format", "--check"], &directories[..]].concat())?;
    tool(&[&["ruff", "check"], &directories[..]].concat())?;
    tool(&["mypy", "--package", "gocore_etcd"])?;
    let site_python = format!("--python-executable={}", site::tools()?.path().display());
    tool(&["mypy", "--config-file=../xtask/docs/mypy.ini", &site_python, "../xtask/docs/hooks.py"])?;
    check_stubs_and_examples()
}

fn check_stubs_and_examples() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let wheel = python::wheel("dev", dir.path())?;
    let python = Python::of_machine().install(&wheel, &dir.path().join("env"))?;
    let examples = workspace().join("examples/python");
    // Run in another directory, so that the installed package is imported and not the sources.
    let settings = workspace().join("python/pyproject.toml");
    let run_module = |args: &[&str], target: &Path| {
        let mut command = python.command();
        command.current_dir(dir.path()).arg("-m").args(args).arg(target);
        run_command(command)
    };
    let allowlist = workspace().join("python/stubtest.txt").display().to_string();
    run_module(&["mypy.stubtest", "--concise", "--allowlist", &allowlist], Path::new("gocore_etcd"))?;
    let config = format!("--config-file={}", settings.display());
    let missing_await = workspace().join("python/tests/package/missing_await.py").display().to_string();
    run_module(&["mypy", "--strict", &config, &missing_await], &examples)
}
