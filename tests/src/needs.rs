//! What this machine and its etcd can do. A test begins with what it needs, and is a named skip without that:
//!
//! ```no_run
//! # use gocore_etcd_tests::{needs, needs_etcd};
//! needs!(Cplusplus, Program("cmake"));
//! needs_etcd!("3.5.7", "combined gets");
//! ```
//!
//! Each answer comes from running the tool, once in a process. Its file proves nothing: ThreadSanitizer cannot start on
//! some kernels, and Fedora has its linker script without the library.

use std::collections::BTreeMap;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, OnceLock};
use std::{fs, thread};

use crate::python::Python;
use crate::{Etcd, go, omit_or_fail_in_ci, skip_or_fail_in_ci};

/// Returns from the test unless the machine has each [`Need`](crate::needs::Need).
#[macro_export]
macro_rules! needs {
    ($($need:ident $(($argument:expr))?),+) => {
        if $($crate::needs::Need::$need $(($argument))?.skips_test())||+ {
            return;
        }
    };
}

/// Returns from the test if etcd is older than this version. The second argument says what the test needs it for.
#[macro_export]
macro_rules! needs_etcd {
    ($version:expr, $feature:expr) => {
        if $crate::needs::skips_with_etcd_before($version, $feature) {
            return;
        }
    };
}

/// Something that not every machine has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// Linux, with its `/proc` and its ELF libraries.
    Linux,
    /// gcc builds programs for Linux.
    C,
    /// g++ builds programs for Linux.
    Cplusplus,
    /// A program runs that gcc has built with this sanitizer: `thread` or `address`.
    Sanitizer(&'static str),
    /// A Python that can build and run the package.
    Python,
    /// Go, with the modules of the Go agent.
    Go,
    /// A program that succeeds with `--version`.
    Program(&'static str),
    /// A command line that succeeds.
    Command(&'static [&'static str]),
    /// The permission to make the namespaces of this `unshare` command line.
    Namespaces(&'static [&'static str]),
}

impl Need {
    /// Why this machine does not have it, in one line. None if it does.
    pub fn missing(self) -> Option<String> {
        type Answer = Arc<OnceLock<Option<String>>>;
        static ANSWERS: Mutex<BTreeMap<Need, Answer>> = Mutex::new(BTreeMap::new());
        let answer = Arc::clone(ANSWERS.lock().expect("not poisoned").entry(self).or_default());
        answer.get_or_init(|| self.try_out()).clone()
    }

    /// Whether this machine has it.
    pub fn is_met(self) -> bool {
        self.missing().is_none()
    }

    /// Whether it is missing. If so, this reports the current test as not run.
    ///
    /// # Panics
    /// If it is missing with `CI=true`, see [`skip_or_fail_in_ci`].
    pub fn skips_test(self) -> bool {
        self.missing().inspect(|why| skip_or_fail_in_ci(&current_test(), why)).is_some()
    }

    /// As [`Need::skips_test`], if the test goes on without a part.
    pub fn omits_part(self) -> bool {
        self.missing().inspect(|why| omit_or_fail_in_ci(&format!("a part of {}", current_test()), why)).is_some()
    }

    fn try_out(self) -> Option<String> {
        match self {
            Need::Linux => (!cfg!(target_os = "linux")).then(|| "needs Linux".to_owned()),
            Need::C => build_and_run("gcc", "stdio.h", "-pthread"),
            Need::Cplusplus => build_and_run("g++", "cstdio", "-pthread"),
            Need::Sanitizer(name) => build_and_run("gcc", "stdio.h", &format!("-fsanitize={name}")),
            Need::Python => Python::of_machine().missing_requirement(),
            Need::Go => Need::Command(&["go", "version"]).missing().or_else(go::missing_modules),
            Need::Program(name) => failure(name, Command::new(name).arg("--version")),
            Need::Command(words) => failure(words[0], Command::new(words[0]).args(&words[1..])),
            Need::Namespaces(words) => failure(words[0], Command::new(words[0]).args(&words[1..]).arg("true")),
        }
    }
}

/// The namespace in which a test may mount file systems.
pub const OWN_MOUNTS: &[&str] = &["unshare", "-rm", "sh", "-c", "mount -t tmpfs none /tmp"];

/// Whether the tests' etcd is older than `version`. If so, this reports the current test as not run.
///
/// # Panics
/// If it is older with `CI=true`.
pub fn skips_with_etcd_before(version: &str, feature: &str) -> bool {
    let is_older = Etcd::find().version < version.parse().expect("a version such as 3.5.7");
    if is_older {
        skip_or_fail_in_ci(&current_test(), &format!("needs etcd {version} for {feature}"));
    }
    is_older
}

pub(crate) fn current_test() -> String {
    thread::current().name().unwrap_or("a test").to_owned()
}

/// Why an empty program cannot be built in this way, or does not run.
fn build_and_run(compiler: &str, header: &str, flag: &str) -> Option<String> {
    let dir = tempfile::tempdir().expect("a directory");
    let (source, program) = (dir.path().join("empty.c"), dir.path().join("empty"));
    fs::write(&source, format!("#include <{header}>\nint main(void) {{ return 0; }}\n")).expect("written");
    Need::Linux
        .missing()
        .or_else(|| failure(compiler, Command::new(compiler).arg(flag).arg(source).arg("-o").arg(&program)))
        // Whether a sanitizer can start may depend on the random addresses that the kernel chooses.
        .or_else(|| (0..10).find_map(|_| failure(&format!("a program with {flag}"), &mut Command::new(&program))))
}

/// Why the command fails.
fn failure(name: &str, command: &mut Command) -> Option<String> {
    let Ok(output) = command.stdin(Stdio::null()).output() else { return Some(format!("there is no {name}")) };
    let why = String::from_utf8_lossy(&output.stderr).lines().next().map(str::to_owned);
    (!output.status.success()).then(|| format!("{name} fails: {}", why.unwrap_or_else(|| output.status.to_string())))
}
