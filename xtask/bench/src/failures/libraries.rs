//! The compared libraries, and how their programs are started.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, bail};
use gocore_etcd_tests::c::built_library;
use gocore_etcd_tests::go;
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::python::Python;

use crate::build::{self, Package};
use crate::cpp_peer::{self, CppPeer};

#[derive(Clone, Copy)]
pub(super) enum Library {
    /// This library, as the Python package.
    Ours,
    /// This library, as the C++ classes.
    OursInCpp,
    /// etcd-cpp-apiv3.
    CppPeer,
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

/// A column of the table. Libraries with a similar interface share one.
pub(super) type Column = &'static [Library];

pub(super) const COLUMNS: [Column; 5] = [
    &[Library::Ours, Library::OursInCpp],
    &[Library::CppPeer],
    &[Library::Go],
    &[
        Library::Other(build::ETCD3, Login::OnlyOverTls),
        Library::Other(build::ETCD_SDK_PYTHON, Login::OnlyOverTls),
        Library::Other(build::AETCD, Login::Plain),
        Library::Other(build::ETCD3GW, Login::Unsupported),
    ],
    &[Library::Other(build::ETCETRA, Login::Plain), Library::Other(build::ETCD_CLIENT_PY, Login::Plain)],
];

/// The columns of the libraries that can be run. The others are installed on demand, but not etcd-cpp-apiv3.
pub(super) fn columns(has_cpp_peer: bool) -> Vec<Column> {
    COLUMNS.into_iter().filter(|column| has_cpp_peer || !matches!(column, [Library::CppPeer])).collect()
}

impl Library {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Library::Ours => "gocore_etcd",
            Library::OursInCpp => "gocore_etcd in C++",
            Library::CppPeer => cpp_peer::NAME,
            Library::Go => "go-core/etcd",
            Library::Other(package, _) => package.name,
        }
    }

    pub(super) fn login(&self) -> Login {
        match self {
            Library::Ours | Library::OursInCpp | Library::CppPeer | Library::Go => Login::Plain,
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
    Cpp(PathBuf),
    Go(PathBuf),
    Python(Python),
}

impl Installed {
    /// Builds or installs the library, unless that was done before.
    pub(super) fn of(library: &Library, cpp_peer: Option<&CppPeer>) -> Result<Installed> {
        let executable = match library {
            // No speed is measured, so the quick build will do.
            Library::Ours => Executable::Python(Python::with_package()?),
            Library::OursInCpp => Executable::Cpp(build::cpp("failures_ours", Some(built_library()))?),
            Library::CppPeer => Executable::Cpp(cpp_peer.context(cpp_peer::LEFT_OUT)?.compile("failures_peer")?),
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
            Executable::Cpp(program) => return Command::new(program),
            Executable::Go(program) => (Command::new(program), "failures"),
            Executable::Python(python) => (build::python_worker(python, "failures.py"), self.library.name()),
        };
        command.arg(argument);
        command
    }
}
