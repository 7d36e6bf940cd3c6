//! Runs the C and C++ programs with AddressSanitizer and an instrumented library. It finds errors that memcheck cannot
//! find (stack, globals, use after scope). It also checks `misuse`, the generated program that passes invalid
//! arguments to every function, which takes too long with memcheck.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::Command;

use gocore_etcd_release::paths;
use gocore_etcd_tests::c::Library;
use gocore_etcd_tests::cargo::{build_files, remove_package_env};
use gocore_etcd_tests::{Server, needs, skip_or_fail_in_ci};

use crate::fixtures::{compile_with, root, run, run_successfully};
use crate::misuse;
use crate::programs::memory_checked_programs;

const HOST: &str = "x86_64-unknown-linux-gnu";

/// A directory with the instrumented library, built beside the ordinary one.
fn build_instrumented_library() -> PathBuf {
    let target = paths::target().join("asan");
    let mut build = Command::new("rustup");
    build.current_dir(root()).args(["run", "nightly", "cargo", "build", "--quiet", "--locked"]);
    build.args(["--package", "gocore-etcd-ffi", "--target", HOST, "--target-dir"]).arg(&target);
    remove_package_env(&mut build).env("RUSTFLAGS", "-Zsanitizer=address");
    let [library] = build_files(build, ["libgocore_etcd.so"]).expect("it builds");
    let dir = target.join("lib");
    Library::linked(&library, &dir).expect("links");
    let mut nm = Command::new("nm");
    nm.args([OsStr::new("-D"), dir.join("libgocore_etcd.so").as_os_str()]);
    assert!(String::from_utf8_lossy(&run_successfully(nm).stdout).contains("__asan_report_load"), "it is instrumented");
    dir
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn address_sanitizer_finds_nothing_in_the_programs_and_in_the_library() {
    needs!(Sanitizer("address"), Command(&["rustup", "run", "nightly", "rustc", "--version"]));
    if !cfg!(all(target_arch = "x86_64", target_env = "gnu")) {
        return skip_or_fail_in_ci("AddressSanitizer over the C programs", "needs x86-64 and glibc");
    }
    let dir = tokio::task::spawn_blocking(build_instrumented_library).await.expect("builds");
    let misuse = misuse::source();
    let (search, rpath) = (format!("-L{}", dir.display()), format!("-Wl,-rpath,{}", dir.display()));
    for program in memory_checked_programs().into_iter().chain([misuse.to_str().expect("text")]) {
        // Each program gets an empty etcd, as in its own test.
        let server = Server::plain().await;
        // These flags come first, so that the instrumented library is found before the ordinary one.
        let args = ["-fsanitize=address", "-fno-omit-frame-pointer", &search, &rpath];
        run(compile_with(program, &args), vec![server.endpoint()]).await;
    }
}
