//! Settings in a plain C struct, and what the compilers make of tables and of structs in C++.

use std::process::Command;

use gocore_etcd_tests::skip::skips_long_test_outside_ci;
use gocore_etcd_tests::{Server, needs};

use crate::clang::Clang;
use crate::classes::COMPILER_CHECKS;
use crate::fixtures::{check_unless_cached, compile, compiler, root, run, run_successfully};

/// This file, and the programs that it compiles.
const TESTS: &str = "tests/tests/c_abi";
const TABLE: &str = "tests/tests/c_abi/programs/table_types.c";
const SHAPES: &str = "tests/tests/c_abi/programs/struct_shapes.cpp";

#[tokio::test]
async fn a_table_gives_a_c_struct_its_settings_and_refuses_those_that_do_not_fit() {
    let server = Server::plain().await;
    run(compile("struct_settings.c"), vec![server.endpoint()]).await;
}

/// Checks the table with a compiler for this standard, of C or of C++.
fn check_table(compiler: impl Fn() -> Command, standard: &str) {
    let is_cplusplus = standard.starts_with("c++");
    let with_mistake = |mistake: usize| {
        let mut command = compiler();
        command.args(["-x", if is_cplusplus { "c++" } else { "c" }, &format!("-std={standard}"), "-fsyntax-only"]);
        command.arg(format!("-DMISTAKE={mistake}")).arg(root().join(TABLE));
        command
    };
    let mut correct = with_mistake(0);
    correct.args(["-Wconversion", "-Wcast-qual", "-Wwrite-strings", "-Wshadow"]);
    correct.args(is_cplusplus.then_some("-Wold-style-cast"));
    run_successfully(correct);
    for mistake in 1..=include_str!("programs/table_types.c").matches("if MISTAKE ==").count() {
        let mut command = with_mistake(mistake);
        assert!(!command.arg("-w").output().expect("it runs").status.success(), "{command:?}");
    }
}

#[test]
fn a_table_compiles_without_a_warning_and_a_member_of_a_wrong_type_does_not() {
    needs!(Cplusplus);
    check_unless_cached("table_gcc", TESTS, || {
        check_table(|| compiler("gcc", "c99"), "c99");
        check_table(|| compiler("g++", "c++11"), "c++11");
    });
}

#[test]
fn clang_checks_a_table_as_gcc_does() {
    let Some(clang) = Clang::get() else { return };
    check_unless_cached("table_clang", TESTS, || {
        check_table(|| clang.command(), "c99");
        check_table(|| clang.command(), "c++11");
    });
}

fn check_shapes(mut compiler: Command) {
    compiler.args(["-std=c++17", "-fsyntax-only"]).arg(root().join(SHAPES));
    run_successfully(compiler);
}

#[test]
fn nested_optional_derived_and_recursive_structs_compile_with_gcc() {
    if skips_long_test_outside_ci(COMPILER_CHECKS) {
        return;
    }
    needs!(Cplusplus);
    check_unless_cached("shapes_gcc", TESTS, || check_shapes(compiler("g++", "c++17")));
}

#[test]
fn nested_optional_derived_and_recursive_structs_compile_with_clang_and_both_libraries() {
    needs!(Cplusplus);
    let Some(clang) = Clang::get() else { return };
    check_unless_cached("shapes_clang", TESTS, || {
        check_shapes(clang.command());
        check_shapes(clang.command_with_libcxx());
    });
}
