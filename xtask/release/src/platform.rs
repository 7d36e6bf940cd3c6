//! The platforms that packages are built for.

use std::env;
use std::path::Path;
use std::process::Command;

use anyhow::Result;

use crate::cargo::output_of;
use crate::paths::workspace;

/// The target of the wheel for macOS.
pub const MACOS: &str = "aarch64-apple-darwin";

/// A processor architecture together with a C library.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Platform {
    /// 64-bit x86 with glibc.
    X86_64,
    /// 64-bit Arm with glibc.
    Aarch64,
    /// 64-bit x86 with musl, as in Alpine Linux.
    X86_64Musl,
    /// 64-bit Arm with musl.
    Aarch64Musl,
}

impl Platform {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::X86_64, Self::Aarch64, Self::X86_64Musl, Self::Aarch64Musl];

    /// The platform with this machine's architecture and glibc.
    pub fn of_machine() -> Self {
        if env::consts::ARCH == "aarch64" { Self::Aarch64 } else { Self::X86_64 }
    }

    /// The name in commands and in the names of archives.
    pub fn name(self) -> &'static str {
        match self {
            Self::X86_64 => "x86_64",
            Self::Aarch64 => "aarch64",
            Self::X86_64Musl => "x86_64-musl",
            Self::Aarch64Musl => "aarch64-musl",
        }
    }

    /// The platform with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|each| each.name() == name)
    }

    /// The name of the processor architecture.
    pub fn architecture(self) -> &'static str {
        match self {
            Self::X86_64 | Self::X86_64Musl => "x86_64",
            Self::Aarch64 | Self::Aarch64Musl => "aarch64",
        }
    }

    /// Debian's name of the processor architecture.
    pub fn debian_architecture(self) -> &'static str {
        if self.architecture() == "aarch64" { "arm64" } else { "amd64" }
    }

    /// Whether the C library is musl.
    pub fn is_musl(self) -> bool {
        matches!(self, Self::X86_64Musl | Self::Aarch64Musl)
    }

    /// The one with the same processor architecture and musl.
    pub fn with_musl(self) -> Self {
        match self {
            Self::X86_64 | Self::X86_64Musl => Self::X86_64Musl,
            Self::Aarch64 | Self::Aarch64Musl => Self::Aarch64Musl,
        }
    }

    /// The platform tag of Python's wheels without the architecture. It names the oldest C library.
    pub fn wheel_tag(self) -> &'static str {
        if self.is_musl() { "musllinux_1_2" } else { "manylinux_2_28" }
    }

    /// Rust's name of the target.
    pub fn triple(self) -> String {
        format!("{}-unknown-linux-{}", self.architecture(), if self.is_musl() { "musl" } else { "gnu" })
    }

    /// Rust's name of the target, after rustup has added its standard library if necessary.
    ///
    /// # Errors
    /// The output of rustup.
    pub fn installed_target(self) -> Result<String> {
        let target = self.triple();
        add_target(&target)?;
        Ok(target)
    }
}

/// Adds Rust's standard library for this target with rustup, if it is missing.
///
/// # Errors
/// The output of rustup.
pub fn add_target(target: &str) -> Result<()> {
    let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    rustc.current_dir(workspace()).args(["--print", "target-libdir", "--target", target]);
    if !Path::new(output_of(&mut rustc)?.trim()).exists() {
        eprintln!("gocore_etcd: rustup target add {target} ...");
        let mut rustup = Command::new("rustup");
        output_of(rustup.current_dir(workspace()).args(["target", "add", target]))?;
    }
    Ok(())
}

/// Rust's name of this machine's target.
///
/// # Errors
/// The output of rustc.
pub fn host() -> Result<String> {
    let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    Ok(output_of(rustc.current_dir(workspace()).args(["--print", "host-tuple"]))?.trim().to_owned())
}
