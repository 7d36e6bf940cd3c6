//! The promises of the C library that depend on its profile. `tests/c_abi` checks them for the unoptimized one.

use std::fs;
use std::process::Command;

use gocore_etcd_release::dev_build::DevBuild;
use gocore_etcd_release::install::{Binutils, STATIC_LIBS};
use gocore_etcd_release::library::{self, Library};
use gocore_etcd_release::paths::workspace;
use gocore_etcd_release::{cargo, dist};
use gocore_etcd_tests::cargo::output_of;
use gocore_etcd_tests::needs;
use gocore_etcd_tests::skip::RUN_ALL_ENV_VAR;

/// The tests of the static library's symbols, and those that run on the smallest stack that the manual allows.
const TESTS: [&str; 3] = [
    "install::the_static_library_defines_only_its_own_functions_beside_another_library_in_rust",
    "programs::a_thread_that_is_cancelled_in_a_call_ends_after_it_and_one_with_a_small_stack_waits_as_any_other",
    "programs::everything_works_again_after_a_shortage_of_threads_and_one_of_descriptors",
];

/// About a fifth more than the size with `dist` in xtask/bench/results.md.
const MAX_STATIC_PROGRAM_BYTES: u64 = 7_100_000;

fn build(profile: &str) -> Library {
    library::build(profile).unwrap_or_else(|why| panic!("{why:#}"))
}

fn assert_passes_tests(library: Library) {
    let unoptimized = DevBuild::get().expect("it builds").clone();
    let built = DevBuild { library: library.shared, archive: library.archive, ..unoptimized };
    let mut test = cargo::cargo(&["test", "--locked", "--test", "c_abi", "--", "--exact"]);
    test.args(TESTS).envs(built.variables()).env(RUN_ALL_ENV_VAR, "1");
    let output = test.output().expect("cargo runs");
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success() && out.contains(&format!(" {} passed", TESTS.len())), "{out}\n{err}");
}

/// The size of `examples/c/lock.c`, linked statically without what it does not use, and stripped.
fn static_program_bytes(library: &Library) -> u64 {
    let archive = library.stripped(&Binutils::of_machine()).expect("stripped").archive;
    let dir = tempfile::tempdir().expect("a directory");
    let program = dir.path().join("lock");
    let mut cc = Command::new("gcc");
    cc.current_dir(workspace()).args(["-s", "-Iinclude", "examples/c/lock.c", "-Wl,--gc-sections"]).arg(archive);
    cc.args(STATIC_LIBS.map(|name| format!("-l{name}"))).arg("-o").arg(&program);
    output_of(&mut cc).unwrap_or_else(|why| panic!("{why:#}"));
    fs::metadata(program).expect("linked").len()
}

#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn with_release_the_library_hides_its_symbols_and_works_on_a_small_stack() {
    needs!(Linux);
    assert_passes_tests(build("release"));
}

#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn with_dist_the_library_does_that_too_and_a_static_program_is_small() {
    needs!(Linux);
    let library = build(dist::PROFILE);
    let bytes = static_program_bytes(&library);
    assert!(bytes <= MAX_STATIC_PROGRAM_BYTES, "{bytes} bytes");
    assert_passes_tests(library);
}
