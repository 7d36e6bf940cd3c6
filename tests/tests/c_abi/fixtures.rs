//! Helpers that set up the situations of these tests.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::LazyLock;
use std::{env, fs};

use gocore_etcd_tests::build_cache::build_if_changed;
use gocore_etcd_tests::c::{self, Library};
pub(crate) use gocore_etcd_tests::c::{built_library as library, compiler};
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::skip::{omits_long_part_outside_ci, skips_long_test_outside_ci};

use crate::bundles::compile_bundled;

/// The workspace's root.
pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the tests are in the workspace")
}

/// A directory beside the library for compiled programs. The next run uses them again.
pub(crate) fn programs_dir() -> &'static Path {
    static DIR: LazyLock<PathBuf> = LazyLock::new(|| {
        let dir = library().with_file_name("programs");
        fs::create_dir_all(&dir).expect("a directory");
        dir
    });
    &DIR
}

/// Writes a generated source file, and returns its path.
pub(crate) fn write_source(name: &str, text: &str) -> PathBuf {
    let source = programs_dir().join(name);
    // Another test may compile it at this moment.
    if fs::read_to_string(&source).is_ok_and(|there| there == text) {
        return source;
    }
    let new = programs_dir().join(format!("{name}.{}", fastrand::u64(..)));
    fs::write(&new, text).and_then(|()| fs::rename(new, &source)).expect("written");
    source
}

/// Runs `check`, which only compiles, unless it has passed before with the same headers, compilers and test. `test` is
/// its `file!()`.
pub(crate) fn check_unless_cached(name: &str, test: &str, check: impl FnOnce()) {
    let versions = ["gcc", "g++", "clang", "clang++"].map(|compiler| {
        let output = Command::new(compiler).arg("--version").output();
        output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default()
    });
    let settings = format!("{versions:?} {:?}", env::var_os(gocore_etcd_tests::skip::RUN_ALL_ENV_VAR));
    let (passed, header_tests) = (programs_dir().join(name), "tests/tests/c_abi/header.rs");
    let result = build_if_changed(&passed, &["include", "tests/src/c.rs", header_tests, test], &settings, || {
        check();
        Ok(fs::write(&passed, "")?)
    });
    result.unwrap_or_else(|why| panic!("{why:#}"));
}

/// Whether C++ programs can be compiled here. If not, this reports that the test omits them.
pub(crate) fn has_cplusplus() -> bool {
    !Need::Cplusplus.omits_part()
}

/// Whether to run the examples and the documents' programs in C++, which repeat those in C. If not, this reports it.
pub(crate) fn runs_cplusplus_examples() -> bool {
    !omits_long_part_outside_ci("the examples and the documents' programs in C++") && has_cplusplus()
}

/// Whether to skip a test that compiles the C++ headers once more, with other flags. If so, this reports it.
pub(crate) fn skips_other_cplusplus_flags() -> bool {
    skips_long_test_outside_ci("C++ with further standards, with sanitizers and without exceptions")
}

/// Compiles a program of `programs/` (or at an absolute path), and returns the path of the result.
pub(crate) fn compile(source: &str) -> PathBuf {
    // Parsing `gocore_etcd.hpp` is about half of the time that g++ needs for a program.
    static PRECOMPILED: LazyLock<String> = LazyLock::new(|| {
        let header = write_source("precompiled.hpp", "#include <gocore_etcd.hpp>\n");
        c::precompile(&header).unwrap_or_else(|why| panic!("{why:#}"));
        header.display().to_string()
    });
    if let Some(program) = compile_bundled(source) {
        program
    } else if source.ends_with(".cpp") {
        compile_with(source, &["-include", &PRECOMPILED, "-Winvalid-pch"])
    } else {
        compile_with(source, &[])
    }
}

/// Like [`compile`], with additional arguments and without the precompiled header.
pub(crate) fn compile_with(source: &str, args: &[&str]) -> PathBuf {
    let programs = root().join("tests/tests/c_abi/programs");
    let source = programs.join(source);
    let program = program_path(&source, &args);
    let programs = format!("-I{}", programs.display());
    let compiled = Library::linked(library(), programs_dir())
        .and_then(|library| library.compile(&source, &program, &[&[programs.as_str()], args].concat()));
    compiled.unwrap_or_else(|why| panic!("{why:#}"));
    program
}

/// The path of the program that is compiled from `source`. `variant` distinguishes different builds of one source.
pub(crate) fn program_path(source: &Path, variant: &impl Hash) -> PathBuf {
    let mut hasher = DefaultHasher::new();
    (source, variant).hash(&mut hasher);
    let name = source.file_name().expect("a file").to_string_lossy().replace('.', "_");
    programs_dir().join(format!("{name}.{:016x}", hasher.finish()))
}

/// Runs a command to its end. Its output is shown if it fails.
pub(crate) fn run_successfully(mut command: Command) -> Output {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(
        output.status.success(),
        "{command:?}: {}\n{}{}",
        output.status,
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    output
}

/// Runs a program against these endpoints, without blocking the test's runtime.
pub(crate) async fn run(program: PathBuf, endpoints: Vec<String>) -> Output {
    let run = move || {
        let mut command = Command::new("timeout");
        command.arg("300").arg(program).args(endpoints);
        run_successfully(command)
    };
    tokio::task::spawn_blocking(run).await.expect("the program does what it should")
}

/// Like [`run`], with valgrind memcheck: no errors, and no leaks of the kinds in `args`. False without valgrind.
pub(crate) async fn run_under_memcheck(program: PathBuf, endpoints: Vec<String>, args: Vec<String>) -> bool {
    if !Need::Program("valgrind").is_met() {
        return false;
    }
    let run = move || {
        let mut command = Command::new("timeout");
        command.args(["500", "valgrind", "--quiet", "--error-exitcode=99", "--leak-check=full"]);
        command.env("UNDER_MEMCHECK", "1").arg("--fair-sched=yes").args(args);
        // valgrind must not replace an `operator new` that the program defines.
        command.arg("--soname-synonyms=somalloc=nouserintercepts");
        command.arg(program).args(endpoints);
        run_successfully(command)
    };
    tokio::task::spawn_blocking(run).await.expect("memcheck finds nothing");
    true
}
