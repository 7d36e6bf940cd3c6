//! Compiles several C++ programs of `programs/` as one. Most of the time of g++ goes into the inline functions and
//! templates of the headers, which these programs would each compile again.
//!
//! Each program of a bundle lies in a namespace of its own, so its `main` must take arguments and return a value. A link
//! with the program's name starts it.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use crate::fixtures::{compile, root, write_source};

/// A program that changes the whole process before `main`, or specializes a template, cannot be in a bundle.
const BUNDLES: [(&str, &[&str]); 4] = [
    ("keys", &["async", "cluster", "kv", "kv_options", "lease", "new_view", "own_layout", "tls", "watch"]),
    ("owners", &["election", "job_outage", "jobs", "owner_async", "raii", "run_rules", "schedule", "write_order"]),
    (
        "services",
        &[
            "closing",
            "discovery",
            "failed_registration",
            "failure_texts",
            "finish",
            "long_wait",
            "registry",
            "timeouts",
        ],
    ),
    (
        "settings",
        &["config_history", "config_manager", "config_source", "received", "refusal", "settings", "snapshots"],
    ),
];

/// Compiles the bundle with this source file, and returns the link that starts its program. None if it is in no bundle.
pub(crate) fn compile_bundled(source: &str) -> Option<PathBuf> {
    let program = source.strip_suffix(".cpp")?;
    let (name, programs) = BUNDLES.iter().find(|(_, programs)| programs.contains(&program))?;
    let bundle = compile(&write_source(&format!("{name}_bundle.cpp"), &bundle_source(programs)).to_string_lossy());
    Some(link(&bundle, program))
}

/// It contains the text of the programs, so that it changes with each of them.
fn bundle_source(programs: &[&str]) -> String {
    let mut includes = BTreeSet::from(["#include <filesystem>".to_owned()]);
    let mut namespaces = String::new();
    let mut calls = String::new();
    for program in programs {
        let path = root().join(format!("tests/tests/c_abi/programs/{program}.cpp"));
        let text = fs::read_to_string(&path).expect("the program");
        // The headers come first. Their guards then keep them out of the namespaces.
        includes.extend(text.lines().filter(|line| line.starts_with("#include ")).map(str::to_owned));
        namespaces += &format!("namespace {program}_program {{\n#line 1 {path:?}\n{text}}}\n");
        calls += &format!("if (name == \"{program}\") return {program}_program::main(argc, argv);\n");
    }
    let includes = Vec::from_iter(includes).join("\n");
    format!(
        "{includes}\n{namespaces}#line 1 \"bundle\"\nint main(int argc, char **argv) {{\n\
         const std::string name = std::filesystem::path(argv[0]).extension().string().substr(1);\n\
         {calls}std::abort();\n}}\n"
    )
}

fn link(bundle: &Path, program: &str) -> PathBuf {
    let link = PathBuf::from(format!("{}.{program}", bundle.display()));
    if let Err(error) = symlink(bundle.file_name().expect("a file"), &link) {
        assert_eq!(error.kind(), ErrorKind::AlreadyExists, "{}", link.display());
    }
    link
}
