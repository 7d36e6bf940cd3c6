//! Some warnings, such as that of a value that may be uninitialized, appear only when the compiler optimizes.

use std::fs;

use gocore_etcd_release::paths::workspace;
use gocore_etcd_tests::c::compiler_for;
use gocore_etcd_tests::cargo::output_of;
use gocore_etcd_tests::needs;
use gocore_etcd_tests::skip::skips_long_test;

/// These need another library or C++20.
const LEFT_OUT: [&str; 4] = ["formats.cpp", "grpc_client.cpp", "grpc_server.cpp", "options.cpp"];

#[test]
fn the_examples_and_the_test_programs_compile_without_a_warning_when_optimized() {
    if skips_long_test("C and C++ with optimization") {
        return;
    }
    needs!(Linux, Cplusplus);
    for folder in ["examples/c", "examples/cpp", "tests/tests/c_abi/programs"] {
        let sources: Vec<_> = fs::read_dir(workspace().join(folder))
            .expect(folder)
            .map(|entry| entry.expect(folder).path())
            .filter(|file| file.extension().is_some_and(|extension| extension == "c" || extension == "cpp"))
            .filter(|file| !LEFT_OUT.iter().any(|name| file.ends_with(name)))
            .collect();
        assert!(!sources.is_empty(), "{folder}");
        for source in sources {
            output_of(compiler_for(&source).args(["-O1", "-S", "-o", "/dev/null"]).arg(&source))
                .unwrap_or_else(|why| panic!("{why:#}"));
        }
    }
}
