//! Installs the packages of a release as users do: outside the checkout, without Rust, from the built files alone.
//!
//! Without `GOCORE_ETCD_DIST`, the tests build packages with the `dev` profile for the platforms that they need.
//! With it, they test those that `cargo xtask dist` has built in that directory.

#![cfg(target_os = "linux")]

mod c;
mod licences;
mod other_platforms; // The C library with musl, and on Arm.
mod program;
mod python_and_rust;
mod workflows;

use std::env;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::LazyLock;

use gocore_etcd_release::platform::Platform;
use gocore_etcd_release::{dist, paths};
use gocore_etcd_tests::{Server, skip};
use tempfile::TempDir;

/// The checkout, which only the build may use.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the tests are in the workspace")
}

/// The directory with the packages.
fn packages_dir() -> &'static Path {
    static RELEASE: LazyLock<PathBuf> = LazyLock::new(|| match env::var_os("GOCORE_ETCD_DIST") {
        Some(built) => root().join(built).canonicalize().expect("GOCORE_ETCD_DIST is a directory"),
        None => {
            let out = paths::target().join("dist-dev");
            // Removes old packages, because the tests check every file in the directory.
            drop(fs::remove_dir_all(&out));
            let machine = Platform::of_machine();
            let platforms = if skip::runs_slow_tests() { vec![machine, machine.with_musl()] } else { vec![machine] };
            dist::make(&platforms, "dev", &out).unwrap_or_else(|why| panic!("{why:#}"));
            out
        }
    });
    &RELEASE
}

/// The package files with this suffix.
fn release_files_ending_in(suffix: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(packages_dir()).expect("the packages").flatten().map(|entry| entry.path());
    let mut files: Vec<_> = entries.filter(|path| path.to_string_lossy().ends_with(suffix)).collect();
    files.sort_unstable();
    files
}

/// A user's machine: an empty directory, no Rust, and an etcd.
struct UserMachine {
    dir: TempDir,
    server: Server,
}

impl UserMachine {
    async fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        fs::create_dir(dir.path().join("bin")).expect("a directory");
        for missing in ["cargo", "rustc", "rustup", "protoc"] {
            let program = dir.path().join("bin").join(missing);
            fs::write(&program, format!("#!/bin/sh\necho 'there is no {missing} here' >&2\nexit 127\n"))
                .expect("written");
            fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("its mode");
        }
        Self { dir, server: Server::plain().await }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Unpacks the archive of a platform into a new directory, and returns the installation in it.
    fn unpack(&self, platform: Platform, directory: &str) -> PathBuf {
        let name = dist::name(platform);
        fs::create_dir_all(self.path(directory)).expect("a directory");
        let archive = packages_dir().join(format!("{name}.tar.gz"));
        run_checked(self.command("tar").arg("xf").arg(archive).arg("-C").arg(self.path(directory)));
        self.path(directory).join(name)
    }

    /// A command in the user's directory.
    fn command(&self, program: impl AsRef<std::ffi::OsStr>) -> Command {
        let mut command = Command::new(program);
        let path = env::var_os("PATH").unwrap_or_default();
        let path = env::join_paths([self.path("bin")].into_iter().chain(env::split_paths(&path))).expect("a path");
        command.current_dir(self.dir.path()).env("PATH", path).env_remove("PYTHONPATH").env_remove("PYTHONHOME");
        command
    }

    /// Runs a program that uses a lock, a service and a configuration, and removes what it has written.
    async fn run_example(&self, program: &mut Command) {
        let client = self.server.client().await;
        let output = run_checked(program);
        println!("{program:?}: {}", String::from_utf8_lossy(&output.stdout));
        let with_prefix = etcd_client::DeleteOptions::new().with_prefix();
        let deleted = client.kv_client().delete("/", Some(with_prefix)).await.expect("deleted").deleted();
        assert!(deleted > 1, "{program:?} has written with its lock and saved a configuration");
    }
}

/// Runs a command to its end. Its output is shown if it fails.
fn run_checked(command: &mut Command) -> Output {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{command:?}: {}\n{out}\n{err}", output.status);
    output
}

/// The source of a program in C that uses a lock, a service and a configuration.
fn example_source() -> PathBuf {
    root().join("tests/tests/dist/uses.c")
}
