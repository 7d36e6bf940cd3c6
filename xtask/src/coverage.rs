//! `cargo xtask coverage`: runs `cargo xtask test` with an instrumented build, and reports the lines that it reaches.
//!
//! The C library, the wheel and the command line are part of that build, so the programs that use them count too. The
//! simulation does not count, because it compiles a changed copy of the core.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context, Result};
use gocore_etcd_release::cargo::{build_and_collect_messages, cargo, output_of};
use gocore_etcd_release::paths::{target, workspace};
use gocore_etcd_release::python::Python;

use crate::etcd::Etcd;
use crate::run::run_command;

/// The sources that are reported.
const SOURCES: [&str; 6] = ["core/src", "core/common/src", "core/settings/src", "ffi/src", "python/src", "cli/src"];
/// The unit tests among them.
const UNIT_TESTS: &str = r"/src/(.*/)?tests(\.rs$|/)";

/// Fails if a test has failed, but only after the report.
pub(crate) fn run(args: &[String]) -> Result<()> {
    let (llvm_profdata, llvm_cov) = (llvm_tool("llvm-profdata")?, llvm_tool("llvm-cov")?);
    let folder = target().join("coverage");
    let (counters, profile, html) = (folder.join("counters"), folder.join("tests.profdata"), folder.join("html"));
    for stale in [&counters, &html].into_iter().filter(|path| path.exists()) {
        fs::remove_dir_all(stale).with_context(|| stale.display().to_string())?;
    }
    let variables = [
        ("CARGO_TARGET_DIR", folder.clone()),
        ("RUSTC_WORKSPACE_WRAPPER", workspace().join("tools/rustc-for-coverage")),
        // One file for each binary, which all its processes update while they run.
        ("LLVM_PROFILE_FILE", counters.join("%m%c.profraw")),
        ("ETCD_BIN", Etcd::find()?.path.into()),
    ];
    let mut test = Command::new(env::current_exe()?);
    test.arg("test").args(args).envs(variables.clone());
    let tested = run_command(test);

    let objects = instrumented_files(&variables)?;
    output_of(Command::new(llvm_profdata).args(["merge", "--sparse", "-o"]).arg(&profile).arg(&counters))?;
    let report = |args: &[&str]| {
        let mut command = Command::new(&llvm_cov);
        command.args(args).arg("--instr-profile").arg(&profile).args(["--ignore-filename-regex", UNIT_TESTS]);
        command.args(objects.iter().map(|object| format!("--object={object}")));
        output_of(command.arg("--sources").args(SOURCES.map(|source| workspace().join(source))))
    };
    report(&["show", "--format=html", "--show-instantiations=false", &format!("--output-dir={}", html.display())])?;
    let lcov = report(&["export", "--format=lcov", "--skip-functions"])?;
    fs::write(folder.join("lcov.info"), &lcov)?;
    print!("\n{}", table(&lcov, &workspace()));
    println!("\neach line: {}", html.join("index.html").display());
    tested
}

/// The test programs, the programs and the C library that they run, and the native module of the wheel.
fn instrumented_files(variables: &[(&str, PathBuf)]) -> Result<Vec<String>> {
    let mut files = Vec::new();
    for build in [&["test", "--locked", "--no-run"][..], &["build", "--locked", "--lib", "--bins"]] {
        for message in build_and_collect_messages(cargo(build).envs(variables.to_vec()), &[])? {
            let built = message["filenames"].as_array().into_iter().flatten().filter_map(|file| file.as_str());
            let library = built.filter(|file| file.ends_with("/libgocore_etcd.so"));
            files.extend(library.chain(message["executable"].as_str()).map(str::to_owned));
        }
    }
    if Python::of_machine().missing_requirement().is_none() {
        let mut python = Command::new(env::current_exe()?);
        python.args(["python", "-c", "from gocore_etcd import _native; print(_native.__file__, end='')"]);
        files.push(output_of(python.envs(variables.to_vec()))?);
    }
    // The libraries come first: llvm-cov takes the first function of a name, and the unit tests of the C library have
    // unused copies of its exported ones.
    files.sort_by_key(|file| (!file.ends_with(".so"), file.clone()));
    files.dedup();
    Ok(files)
}

/// Finds a tool in the version of rustc's LLVM: the system's, or else that of rustup, which this installs.
fn llvm_tool(name: &str) -> Result<PathBuf> {
    let version = output_of(Command::new("rustc").arg("-vV"))?;
    let major = version.lines().find_map(|line| line.strip_prefix("LLVM version: ")?.split('.').next());
    let major = major.context("rustc names no version of LLVM")?;
    let of_system = PathBuf::from(format!("{name}-{major}"));
    if output_of(Command::new(&of_system).arg("--version")).is_ok() {
        return Ok(of_system);
    }
    let libraries = output_of(Command::new("rustc").args(["--print", "target-libdir"]))?;
    let of_rustup = Path::new(libraries.trim()).with_file_name("bin").join(name);
    if !of_rustup.exists() {
        output_of(Command::new("rustup").args(["component", "add", "llvm-tools"]))
            .with_context(|| format!("there is no {name}-{major} (Debian: apt install llvm-{major})"))?;
    }
    Ok(of_rustup)
}

/// The reached lines of each top-level module of the core and of each other crate, from a report in lcov's format.
fn table(lcov: &str, root: &Path) -> String {
    let mut layers = BTreeMap::<String, (u32, u32)>::new();
    for record in lcov.split("SF:").skip(1) {
        let file = Path::new(record.lines().next().unwrap_or_default());
        let (reached, all) = layers.entry(layer(file.strip_prefix(root).unwrap_or(file))).or_default();
        for line in record.lines().filter(|line| line.starts_with("DA:")) {
            *reached += u32::from(!line.ends_with(",0"));
            *all += 1;
        }
    }
    let mut table = "| layer | lines | reached |\n|---|---|---|\n".to_owned();
    for (layer, (reached, all)) in layers {
        table += &format!("| {layer} | {all} | {:.1} % |\n", 100.0 * f64::from(reached) / f64::from(all));
    }
    table
}

fn layer(file: &Path) -> String {
    let depth = if file.starts_with("core") { 3 } else { 2 };
    file.iter().take(depth).collect::<PathBuf>().with_extension("").display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_module_and_its_folder_are_one_layer() {
        let lcov = "SF:/w/core/src/lock.rs\nDA:1,10\nDA:2,0\nend_of_record\n\
                    SF:/w/core/src/lock/job.rs\nDA:1,1\nDA:10,3\nend_of_record\n\
                    SF:/w/ffi/src/kv/txn.rs\nDA:1,0\nend_of_record\n";
        let table = table(lcov, Path::new("/w"));
        assert!(table.ends_with("|\n| core/src/lock | 4 | 75.0 % |\n| ffi/src | 1 | 0.0 % |\n"), "{table}");
    }
}
