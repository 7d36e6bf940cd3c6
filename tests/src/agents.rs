//! The agent programs, one per language: clients in their own process that execute the commands of a test. All speak
//! the protocol that `src/bin/agent/main.rs` documents.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use gocore_etcd_release::dev_build::DevBuild;

use crate::binary::workspace;
use crate::c::Library;
use crate::go;
use crate::needs::Need;
use crate::process::Agent;
use crate::python::Python;

/// A language, or one of the library's two interfaces for Python.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// The Rust crate.
    Rust,
    /// `gocore_etcd.h`.
    C,
    /// `gocore_etcd.hpp`.
    Cplusplus,
    /// The blocking package `gocore_etcd`.
    Python,
    /// The asyncio package `gocore_etcd.aio`.
    Asyncio,
    /// The Go package `go-core/etcd`, which belongs to another project.
    Go,
}

impl Language {
    /// All interfaces of this library.
    pub const ALL: [Language; 5] =
        [Language::Rust, Language::C, Language::Cplusplus, Language::Python, Language::Asyncio];

    /// The name for messages.
    pub fn name(self) -> &'static str {
        match self {
            Language::Rust => "Rust",
            Language::C => "C",
            Language::Cplusplus => "C++",
            Language::Python => "Python",
            Language::Asyncio => "asyncio",
            Language::Go => "Go",
        }
    }

    /// What this machine lacks to run programs in this language; None if nothing is missing.
    fn missing_requirement(self) -> Option<String> {
        match self {
            Language::Rust => None,
            Language::C => Need::C.missing(),
            Language::Cplusplus => Need::Cplusplus.missing(),
            Language::Python | Language::Asyncio => Need::Python.missing(),
            Language::Go => Need::Go.missing(),
        }
    }
}

/// An agent program.
#[derive(Clone, Debug)]
pub struct Program {
    /// The language in which it is written.
    pub language: Language,
    executable: Executable,
}

#[derive(Clone, Debug)]
enum Executable {
    Binary(PathBuf),
    Script(Python, PathBuf),
}

impl Program {
    /// Starts the program in its own process. It reports `connected` when it has connected.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn start(&self, prefix: &str, endpoints: &[String]) -> Agent {
        Agent::spawn_command(self.command(prefix, endpoints))
    }

    /// As [`start`](Program::start), with a client that does not wait for a connection at its start and keeps the last
    /// known state in the directory `cache`.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn start_with_cache(&self, prefix: &str, endpoints: &[String], cache: &Path) -> Agent {
        let mut command = self.command(prefix, endpoints);
        command.env("GOCORE_ETCD_AGENT_CACHE", cache);
        Agent::spawn_command(command)
    }

    fn command(&self, prefix: &str, endpoints: &[String]) -> Command {
        let mut command = match &self.executable {
            Executable::Binary(path) => Command::new(path),
            Executable::Script(python, script) => {
                let mut command = python.command();
                command.arg(script);
                command
            }
        };
        command.arg(prefix).args(endpoints);
        command
    }

    fn of(language: Language) -> Result<Program> {
        let built = DevBuild::get()?;
        let source = |path: &str| workspace().join(path);
        let executable = match language {
            Language::Rust => Executable::Binary(built.agent.clone()),
            Language::C => Executable::Binary(compile_agent("agent.c", &built.library)?),
            Language::Cplusplus => Executable::Binary(compile_agent("agent.cpp", &built.library)?),
            Language::Python => {
                Executable::Script(Python::with_package_only()?, source("python/tests/agents/agent.py"))
            }
            Language::Asyncio => {
                Executable::Script(Python::with_package_only()?, source("python/tests/agents/agent_async.py"))
            }
            Language::Go => Executable::Binary(go::agent()?),
        };
        Ok(Program { language, executable })
    }
}

/// The agent programs that this machine can run.
#[derive(Clone, Debug)]
pub struct Programs {
    /// The available programs, in the order of the request.
    pub available: Vec<Program>,
    /// The missing ones, each with what is lacking.
    pub missing: Vec<(Language, String)>,
}

impl Programs {
    /// Builds the programs for all languages. Fast if nothing has changed.
    ///
    /// # Errors
    /// The output of a compiler or of maturin if our sources do not build. If only a tool is lacking, the language is
    /// listed as missing.
    pub fn build_all() -> Result<Programs> {
        Programs::build_for_languages(&Language::ALL)
    }

    /// Like [`Programs::build_all`], for these languages.
    ///
    /// # Errors
    /// Those of [`Programs::build_all`].
    pub fn build_for_languages(languages: &[Language]) -> Result<Programs> {
        let mut programs = Programs { available: Vec::new(), missing: Vec::new() };
        for &language in languages {
            match language.missing_requirement() {
                None => programs.available.push(Program::of(language)?),
                Some(why) => programs.missing.push((language, why)),
            }
        }
        Ok(programs)
    }

    /// The missing languages with the reasons, on one line; empty if none is missing.
    pub fn missing(&self) -> String {
        let describe = |(language, why): &(Language, String)| format!("{} ({why})", language.name());
        self.missing.iter().map(describe).collect::<Vec<_>>().join(", ")
    }
}

/// Compiles an agent of `tests/agents/c`. The program is stored beside the library that it links to.
fn compile_agent(name: &str, library: &Path) -> Result<PathBuf> {
    let dir = library.with_file_name("agents");
    let program = dir.join(name.replace('.', "_"));
    Library::linked(library, &dir)?.compile(&workspace().join("tests/agents/c").join(name), &program, &[])?;
    Ok(program)
}
