//! Builds for other Linux systems than this one, with the compiler zig. It links for every architecture and for old
//! versions of glibc; the linker of this machine would require the glibc of this machine.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result};

use crate::musl;
use crate::platform::Platform;
use crate::python::Python;

/// zig, and the tool with which cargo uses it.
#[derive(Clone, Debug)]
pub struct Zig(Python);

impl Zig {
    /// Installs both from PyPI if necessary (100 MB).
    ///
    /// # Errors
    /// If a step fails; the error names it.
    pub fn get() -> Result<Self> {
        Python::with_zig().map(Self)
    }

    /// A command that runs one of zig's own commands, such as `ar`.
    pub fn command(&self, name: &str) -> Command {
        let mut zig = self.0.command();
        zig.args(["-m", "ziglang", name]);
        zig
    }

    /// A `cargo-zigbuild` command.
    pub fn cargo(&self) -> Command {
        let mut cargo = Command::new(self.0.path().with_file_name("cargo-zigbuild"));
        cargo.env("CARGO_ZIGBUILD_PYTHON_PATH", self.0.path());
        cargo
    }

    /// A `cargo rustc` command for every Linux of this platform: with glibc 2.28 or newer, or with musl.
    pub(crate) fn rustc(&self, platform: Platform) -> Result<Command> {
        let (mut target, mut cargo) = (platform.installed_target()?, self.cargo());
        self.build_for(platform, &mut cargo)?;
        cargo.arg("rustc");
        if platform.is_musl() {
            musl::link_dynamically(&mut cargo, &target);
        } else {
            target += ".2.28";
        }
        cargo.args(["--target", &target]);
        Ok(cargo)
    }

    /// Makes cargo-zigbuild or maturin build for this platform with zig. Both use the same compiler script. With
    /// scripts of their own, each would build everything again that the other has built.
    ///
    /// # Errors
    /// If the script cannot be written.
    pub(crate) fn build_for(&self, platform: Platform, command: &mut Command) -> Result<()> {
        let script = self.compiler_script(platform)?;
        let target = platform.triple().replace('-', "_");
        command.env("CARGO_ZIGBUILD_PYTHON_PATH", self.0.path()); // for maturin
        command.env(format!("CC_{target}"), &script);
        command.env(format!("CARGO_TARGET_{}_LINKER", target.to_uppercase()), &script);
        Ok(())
    }

    /// A C compiler for this platform, which needs no Rust.
    pub fn cc(&self, platform: Platform) -> Command {
        let mut cc = self.command("cc");
        // The sanitizers would add code that needs a newer musl.
        cc.args(["-target", &target(platform), "-fno-sanitize=all"]);
        cc
    }

    /// The C compiler with which cargo builds for this platform.
    fn compiler_script(&self, platform: Platform) -> Result<PathBuf> {
        let target = target(platform);
        let script = self.0.path().with_file_name(format!("cc-{target}"));
        let (cargo, python) = (self.cargo(), self.0.path().display());
        let text = format!(
            "#!/bin/sh\nexport CARGO_ZIGBUILD_PYTHON_PATH='{python}'\n\
             exec '{}' zig cc -- -fno-sanitize=all -target {target} \"$@\"\n",
            cargo.get_program().to_string_lossy()
        );
        if fs::read_to_string(&script).ok().as_ref() != Some(&text) {
            let written =
                fs::write(&script, text).and_then(|()| fs::set_permissions(&script, fs::Permissions::from_mode(0o755)));
            written.with_context(|| script.display().to_string())?;
        }
        Ok(script)
    }
}

/// zig's name of the platform, with the oldest glibc.
fn target(platform: Platform) -> String {
    match (platform.architecture(), platform.is_musl()) {
        (architecture, true) => format!("{architecture}-linux-musl"),
        (architecture, false) => format!("{architecture}-linux-gnu.2.28"),
    }
}
