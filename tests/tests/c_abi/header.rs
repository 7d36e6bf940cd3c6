//! The C header compiles under every promised standard of C and C++, alone and with everything in it used.

use std::path::Path;
use std::process::Command;

use gocore_etcd_tests::c::soname;
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::skip::skips_long_test_outside_ci;
use gocore_etcd_tests::skip_or_fail_in_ci;

use crate::fixtures::{
    check_unless_cached, compile, compiler, has_cplusplus, library, root, run_successfully, write_source,
};

const STANDARDS: [(&str, &str, &str); 6] = [
    ("gcc", "c99", "c"),
    ("gcc", "c11", "c"),
    ("gcc", "c17", "c"),
    ("g++", "c++11", "cpp"),
    ("g++", "c++17", "cpp"),
    ("g++", "c++20", "cpp"),
];

pub(crate) fn header() -> String {
    std::fs::read_to_string(root().join("include/gocore_etcd.h")).expect("it is committed")
}

/// The functions that the header declares, each with its whole declaration.
pub(crate) fn declarations(header: &str) -> Vec<(&str, &str)> {
    let mut found = Vec::new();
    let mut at = 0;
    for line in header.split_inclusive('\n') {
        let declares =
            !line.starts_with([' ', '/', '#', '}']) && !line.starts_with("typedef") && !line.starts_with("enum");
        if let (true, Some((before, _))) = (declares, line.split_once('(')) {
            let name = before.rsplit([' ', '*']).next().unwrap_or_default();
            found.push((name, header[at..].split(';').next().unwrap_or_default()));
        }
        at += line.len();
    }
    found
}

fn functions(header: &str) -> Vec<&str> {
    declarations(header).into_iter().map(|(name, _)| name).collect()
}

/// The header must name the same conditions as docs/guarantees.md, which refers to docs/deployment.md for the
/// versions of etcd. No language binding may promise more.
#[test]
fn lock_and_election_are_promised_with_the_exception_of_a_restore_and_the_heading_of_their_conditions() {
    let text = header();
    for title in ["Lock", "Election"] {
        let section = text.split_once(&format!("==\n * {title}\n")).expect("a section").1;
        let words = section.split_once("*/").expect("its end").0.split_whitespace().filter(|word| *word != "*");
        let section = words.collect::<Vec<_>>().join(" ");
        assert!(section.contains("restore") && section.contains("\"One owner at a time\""), "{section}");
    }
}

/// A program that uses everything in the header: each `_INIT` macro initializes its struct, each other macro is used as
/// a number, and the address of each function is taken.
fn uses_everything(header: &str) -> String {
    let mut text = "#include <gocore_etcd.h>\nint main(void)\n{\n    int used = 0;\n".to_owned();
    for name in header.lines().filter_map(|line| line.strip_prefix("#define ")?.split(' ').next()) {
        if let Some(type_name) = name.strip_suffix("_INIT") {
            let type_name = type_name.to_lowercase();
            text += &format!("    {{ {type_name} value = {name}; used += value.struct_size == sizeof value; }}\n");
        } else if name != "GOCORE_ETCD_H" {
            text += &format!("    used += {name} - {name} == 0;\n");
        }
    }
    for status in header.lines().filter_map(|line| line.trim().split_once(" = ")).map(|(name, _)| name) {
        if status.starts_with("GOCORE_ETCD_STATUS_") {
            text += &format!("    {{ gocore_etcd_status status = {status}; used += status >= 0; }}\n");
        }
    }
    for function in functions(header) {
        text += &format!("    used += {function} != NULL;\n");
    }
    text + "    return used == 0;\n}\n"
}

/// Compiles `text` with this compiler.
pub(crate) fn assert_compiles(mut compiler: Command, dir: &Path, extension: &str, text: &str) {
    let source = dir.join(format!("source.{extension}"));
    std::fs::write(&source, text).expect("written");
    // The program tests the functions' addresses, which are never null.
    compiler.current_dir(dir).args(["-Wno-address", "-c", "-o", "source.o"]).arg(source);
    run_successfully(compiler);
}

#[test]
fn it_compiles_alone_and_with_everything_used_under_every_standard() {
    let (header, dir) = (header(), tempfile::tempdir().expect("a directory"));
    assert!(functions(&header).len() > 50, "the functions were found");
    let cplusplus = has_cplusplus();
    check_unless_cached("standards", file!(), || {
        for (program, standard, extension) in
            STANDARDS.into_iter().filter(|(program, ..)| cplusplus || *program != "g++")
        {
            let alone = "#include <gocore_etcd.h>\nint main(void);\n";
            let mut strictest = compiler(program, standard);
            strictest.arg("-Wshadow");
            assert_compiles(strictest, dir.path(), extension, alone);
            let mut without_zero_pointers = compiler(program, standard);
            without_zero_pointers.args((program == "g++").then_some("-Wzero-as-null-pointer-constant"));
            assert_compiles(without_zero_pointers, dir.path(), extension, &uses_everything(&header));
        }
    });
}

/// Whether this compiler really supports C23.
fn supports_c23(dir: &Path, program: &[String]) -> bool {
    let probe = dir.join("probe.c");
    let text = "#if __STDC_VERSION__ < 202311L\n#error not C23\n#endif\nint main(void) { return 0; }\n";
    std::fs::write(&probe, text).expect("written");
    let mut command = Command::new(&program[0]);
    command.current_dir(dir).args(&program[1..]).args(["-std=c23", "-c", "-o", "probe.o"]).arg(&probe);
    command.output().is_ok_and(|output| output.status.success())
}

/// The clang in PyPI's ziglang.
fn zig_cc_command() -> Option<Vec<String>> {
    let python = Python::with_zig().ok()?.command();
    Some([&*python.get_program().to_string_lossy(), "-m", "ziglang", "cc"].map(str::to_owned).to_vec())
}

#[test]
fn it_compiles_as_c23() {
    let (header, dir) = (header(), tempfile::tempdir().expect("a directory"));
    let mut system = ["gcc", "clang"].map(|name| vec![name.to_owned()]).into_iter();
    let system = system.find(|program| supports_c23(dir.path(), program));
    if system.is_none() && skips_long_test_outside_ci("the C header as C23, for which a compiler must be downloaded") {
        return;
    }
    let Some(program) = system.or_else(|| zig_cc_command().filter(|program| supports_c23(dir.path(), program))) else {
        return skip_or_fail_in_ci(
            "the C header as C23",
            "no compiler here has it, and PyPI's ziglang could not be installed",
        );
    };
    let mut compiler = compiler(&program[0], "c23");
    if let [_, args @ ..] = &program[..] {
        let strict_flags: Vec<_> = compiler.get_args().map(ToOwned::to_owned).collect();
        compiler = Command::new(&program[0]);
        compiler.args(args).args(strict_flags);
    }
    assert_compiles(compiler, dir.path(), "c", &uses_everything(&header));
}

#[test]
fn the_library_exports_what_the_header_declares_and_needs_only_the_system() {
    let mut nm = Command::new("nm");
    nm.args(["-D", "--defined-only", "--format=posix"]).arg(library());
    let symbols = String::from_utf8(run_successfully(nm).stdout).expect("text");
    let mut exported: Vec<_> = symbols.lines().filter_map(|line| line.split(' ').next()).collect();
    exported.sort_unstable();
    let header = header();
    let mut declared = functions(&header);
    declared.sort_unstable();
    assert_eq!(exported, declared);
    let listed = std::fs::read_to_string(root().join("ffi/abi/symbols.txt")).expect("it is committed");
    assert_eq!(listed.lines().collect::<Vec<_>>(), declared);

    let mut readelf = Command::new("readelf");
    readelf.args(["-d", "--wide"]).arg(library()).env("LC_ALL", "C");
    let dynamic = String::from_utf8(run_successfully(readelf).stdout).expect("text");
    let needed = dynamic.lines().filter(|line| line.contains("(NEEDED)"));
    for line in needed {
        let allowed = ["[libc.so", "[libm.so", "[libgcc_s.so", "[ld-linux"];
        assert!(allowed.iter().any(|name| line.contains(name)), "{line}");
    }
    assert!(dynamic.contains(&format!("soname: [{}]", soname())) && dynamic.contains("NODELETE"), "{dynamic}");
}

#[test]
fn the_programs_in_other_languages_load_the_library_of_this_version() {
    let page = std::fs::read_to_string(root().join("docs/reference/other-languages.md")).expect("the page");
    let names: Vec<_> = page.split('"').filter(|text| text.starts_with("libgocore_etcd.so.")).collect();
    assert_eq!(names, [soname(), soname()], "Node.js and Java");
}

/// The simulation replaces the network. Only its own build may contain that code.
#[test]
fn the_library_has_no_trace_of_the_simulation() {
    let library = library();
    let found = |text: &str| {
        let grep = Command::new("grep").args(["--quiet", "--text", "--fixed-strings", text]).arg(library).status();
        grep.expect("grep runs").success()
    };
    assert!(found("lock.acquire"), "texts of the library are found");
    assert!(!found("runs in a simulated world"), "the library contains core/src/base/simulation.rs");
}

#[test]
fn the_programs_of_the_tests_load_the_built_library_and_not_an_installed_one() {
    let installed = tempfile::tempdir().expect("a directory");
    std::fs::write(installed.path().join(soname()), "not a library").expect("written");
    let code = "#include <gocore_etcd.h>\nint main(void) { gocore_etcd_client_free(0); return 0; }\n";
    let mut program = Command::new(compile(&write_source("loads.c", code).to_string_lossy()));
    program.env("LD_LIBRARY_PATH", installed.path());
    run_successfully(program);
}

#[test]
fn the_macros_of_the_version_agree_with_the_library() {
    let code = r#"
        #include <gocore_etcd.h>
        #include <stdio.h>
        #include <string.h>
        #define V(part) GOCORE_ETCD_VERSION_##part
        #if V(NUMBER) == 0 || V(NUMBER) != V(MAJOR) * 10000 + V(MINOR) * 100 + V(PATCH)
        #error the number differs from its parts
        #endif
        int main(void)
        {
            char text[32];
            snprintf(text, sizeof text, "%d.%d.%d", V(MAJOR), V(MINOR), V(PATCH));
            return strcmp(text, gocore_etcd_version()) != 0;
        }
    "#;
    run_successfully(Command::new(compile(&write_source("version.c", code).to_string_lossy())));
}

#[test]
fn the_table_of_contents_lists_the_sections_in_their_order() {
    let header = header();
    let contents = header.split_once("/* CONTENTS").and_then(|(_, rest)| rest.split_once("*/")).expect("a table").0;
    let listed: Vec<_> = contents.lines().filter_map(|line| line.strip_prefix(" *   ")).map(str::trim).collect();
    let titles: Vec<_> = header.split("==\n * ").skip(1).filter_map(|section| section.lines().next()).collect();
    assert_eq!(listed, titles);
}
