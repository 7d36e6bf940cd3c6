//! The compared libraries, and how their programs are started.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, bail};
use gocore_etcd_tests::go;
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::python::Python;

use crate::build::{self, Package};

#[derive(Clone, Copy)]
pub(super) enum Library {
    /// This library, as the Python package.
    Ours,
    /// The Go package.
    Go,
    /// Another Python package.
    Other(Package, Login),
}

/// How a library sends a password.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Login {
    Plain,
    OnlyOverTls,
    Unsupported,
}

/// The columns of the table. Libraries with a similar interface share one.
pub(super) const COLUMNS: [&[Library]; 4] = [
    &[Library::Ours],
    &[Library::Go],
    &[
        Library::Other(build::ETCD3, Login::OnlyOverTls),
        Library::Other(build::ETCD_SDK_PYTHON, Login::OnlyOverTls),
        Library::Other(build::AETCD, Login::Plain),
        Library::Other(build::ETCD3GW, Login::Unsupported),
    ],
    &[Library::Other(build::ETCETRA, Login::Plain), Library::Other(build::ETCD_CLIENT_PY, Login::Plain)],
];

impl Library {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Library::Ours => "gocore_etcd",
            Library::Go => "go-core/etcd",
            Library::Other(package, _) => package.name,
        }
    }

    pub(super) fn login(&self) -> Login {
        match self {
            Library::Ours | Library::Go => Login::Plain,
            Library::Other(_, login) => *login,
        }
    }
}

/// A library whose program is ready to start.
pub(super) struct Installed {
    pub(super) library: Library,
    executable: Executable,
}

enum Executable {
    Go(PathBuf),
    Python(Python),
}

impl Installed {
    /// Builds or installs the library, unless that was done before.
    pub(super) fn of(library: &Library) -> Result<Installed> {
        let executable = match library {
            // No speed is measured, so the quick build will do.
            Library::Ours => Executable::Python(Python::with_package()?),
            Library::Go => match Need::Go.missing() {
                Some(why) => bail!(why),
                None => Executable::Go(go::agent()?),
            },
            Library::Other(package, _) => Executable::Python(package.install()?),
        };
        Ok(Installed { library: *library, executable })
    }

    /// The command of its program, which still lacks the settings.
    pub(super) fn command(&self) -> Command {
        let (mut command, argument) = match &self.executable {
            Executable::Go(program) => (Command::new(program), "failures"),
            Executable::Python(python) => (build::python_worker(python, "failures.py"), self.library.name()),
        };
        command.arg(argument);
        command
    }
}
