//! The durations of the C++ headers are formatted as the standard ones are.

use std::process::Command;

use gocore_etcd_tests::debian::unpack_package;
use gocore_etcd_tests::needs;
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::skip::{skip_or_fail_in_ci, skips_long_test_outside_ci};

use crate::fixtures::{compiler, root, run_successfully};

fn compile_and_run(mut compiler: Command) {
    let dir = tempfile::tempdir().expect("a directory");
    compiler.arg(root().join("tests/tests/c_abi/programs/formats.cpp")).arg("-o").arg(dir.path().join("formats"));
    run_successfully(compiler);
    run_successfully(Command::new(dir.path().join("formats")));
}

#[test]
fn by_fmt() {
    let what = "durations with fmt, which must be downloaded";
    needs!(Cplusplus);
    if skips_long_test_outside_ci(what) {
        return;
    }
    match unpack_package("libfmt-dev", "./usr/include") {
        Ok(package) => {
            let mut compiler = compiler("g++", "c++17");
            compiler.args(["-DFMT_HEADER_ONLY", "-isystem"]).arg(package.join("usr/include"));
            compile_and_run(compiler);
        }
        Err(why) => skip_or_fail_in_ci(what, &format!("{why:#}")),
    }
}

/// With the clang and libc++ in PyPI's ziglang, because gcc has `std::format` only since version 13.
#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn by_the_standard_library() {
    let mut compiler = Python::with_zig().expect("ziglang is installed").command();
    compiler.args(["-m", "ziglang", "c++", "-std=c++20", "-I"]).arg(root().join("include"));
    compile_and_run(compiler);
}
