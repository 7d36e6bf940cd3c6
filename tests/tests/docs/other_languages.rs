//! Runs the programs of the page "Other languages", and gives `gocore_etcd_cdef.h` to the parsers that it is made for.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use etcd_client::GetOptions;
use gocore_etcd_release::paths::{target, workspace};
use gocore_etcd_tests::build_cache::build_if_changed;
use gocore_etcd_tests::c::{Library, built_library};
use gocore_etcd_tests::cargo::output_of;
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::{Server, debian, documents, fixtures, skip_or_fail_in_ci};

const KOFFI: &str = "koffi@3.3.6";
const JNA: &str = "net.java.dev.jna:jna:5.17.0";
const CFFI: &str = "cffi==2.0.0\npycparser==2.23\n";

// These get the header and the library, and print the value of each further argument.
const PRINT_WITH_CFFI: &str = "import sys, cffi
ffi = cffi.FFI()
ffi.cdef(open(sys.argv[1]).read())
etcd = ffi.dlopen(sys.argv[2])
for name in sys.argv[3:]: print(name, getattr(etcd, name))";
const PRINT_WITH_LUAJIT: &str = "local ffi = require('ffi')
ffi.cdef(io.open(arg[1]):read('*a'))
local etcd = ffi.load(arg[2])
for n = 3, #arg do print(arg[n] .. ' ' .. etcd[arg[n]]) end";
const PRINT_WITH_PHP: &str = "<?php $etcd = FFI::cdef(file_get_contents($argv[1]), $argv[2]);
foreach (array_slice($argv, 3) as $name) echo $name, ' ', $etcd->$name, PHP_EOL;";

fn work_dir() -> PathBuf {
    target().join("other-languages")
}

fn library() -> Library {
    Library::linked(built_library(), &work_dir()).expect("links")
}

fn write(name: &str, text: &str) -> PathBuf {
    let path = work_dir().join(name);
    fs::write(&path, text).expect("written");
    path
}

fn output(command: &mut Command) -> String {
    output_of(command).unwrap_or_else(|why| panic!("{why:#}"))
}

/// Installs `name` into the work directory with a package manager, once. False if the machine lacks that.
fn install(name: &str, manager: &'static str, args: &[&str]) -> bool {
    if !Need::Program(manager).is_met() {
        skip_or_fail_in_ci(&format!("the example with {name}"), &format!("there is no {manager}"));
        return false;
    }
    let install = || output_of(Command::new(manager).current_dir(work_dir()).args(args)).map(drop);
    build_if_changed(&work_dir().join(name), &[""; 0], &args.join(" "), install).expect("installed");
    true
}

/// The machine's LuaJIT or else Debian's.
fn luajit() -> Command {
    if Need::Command(&["luajit", "-v"]).is_met() {
        return Command::new("luajit");
    }
    Command::new(debian::unpack_package("luajit", "./usr/bin").expect("LuaJIT").join("usr/bin/luajit"))
}

/// The machine's PHP or else Debian's, whose paths contain its version.
fn php() -> Command {
    if Need::Program("php").is_met() {
        return Command::new("php");
    }
    let start = r#"LD_LIBRARY_PATH=$(echo usr/lib/*-gnu) exec usr/bin/php[0-9]* -n -d extension="$(echo usr/lib/php/*/ffi.so)" "$@""#;
    let mut shell = Command::new("sh");
    shell.current_dir(debian::unpack_with_dependencies("php-cli").expect("PHP")).args(["-c", start, "php"]);
    shell
}

/// Runs the page's program in this language, with the test's server and header, and then with an invalid endpoint.
async fn check_example(language: &str, file: &str, runtime: &mut Command) {
    let [block] = &documents::blocks_of("docs/reference/other-languages.md", language)[..] else {
        panic!("one program")
    };
    let code = block.code.replace("/usr/include", &workspace().join("include").to_string_lossy());
    assert!(code.contains("127.0.0.1:2379"), "{code}");
    library();
    runtime.current_dir(work_dir()).env("LD_LIBRARY_PATH", work_dir()).arg(file);

    let server = Server::plain().await;
    let mut etcd = server.client().await;
    write(file, &code.replace("127.0.0.1:2379", &server.endpoint()));
    let printed = output(runtime);
    let token = printed.trim().strip_prefix("token ").and_then(|token| token.parse().ok()).expect(&printed);
    let created_then = GetOptions::new().with_prefix().with_revision(token).with_min_create_revision(token);
    assert_eq!(etcd.get("/go-core/locks/jobs/cleanup", Some(created_then)).await.expect("get").kvs().len(), 1);
    assert_eq!(fixtures::keys(&etcd, "/go-core").await, [""; 0], "the lock is released");

    write(file, &code.replace("127.0.0.1:2379", ""));
    let error = format!("{:#}", output_of(runtime).expect_err("no endpoint"));
    assert!(error.contains("invalid argument"), "{error}");
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn the_example_for_node_takes_and_releases_a_lock() {
    let args = ["install", "--prefix", ".", "--no-audit", KOFFI];
    if install("node_modules", "npm", &args) {
        check_example("js", "lock.mjs", &mut Command::new("node")).await;
    }
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn the_example_for_java_takes_and_releases_a_lock() {
    let artifact = format!("-Dartifact={JNA}");
    let args = ["--batch-mode", "dependency:copy", &artifact, "-DoutputDirectory=.", "-Dmdep.stripVersion"];
    if install("jna.jar", "mvn", &args) {
        check_example("java", "Lock.java", Command::new("java").args(["-cp", "jna.jar"])).await;
    }
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn the_example_for_luajit_takes_and_releases_a_lock() {
    check_example("lua", "lock.lua", &mut luajit()).await;
}

/// The names of the macros and enumerators of `gocore_etcd.h` that are numbers.
fn constants(header: &str) -> BTreeSet<&str> {
    let names = header.lines().filter_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["#define", name, _, ..] | [name, "=", ..] => Some(name),
        _ => None,
    });
    names.filter(|name| name.starts_with("GOCORE_ETCD_") && !name.ends_with("_INIT")).collect()
}

#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn cffi_luajit_and_php_read_the_cdef_header_and_get_the_constants_of_c() {
    let read = |path: &Path| fs::read_to_string(workspace().join(path)).expect("a file");
    let cdef = workspace().join("include/gocore_etcd_cdef.h");
    let (header, declarations) = (read(Path::new("include/gocore_etcd.h")), read(&cdef));
    assert!(!declarations.contains('#'));
    for function in read(Path::new("ffi/abi/symbols.txt")).lines() {
        assert!(declarations.contains(&format!("{function}(")), "{function}");
    }

    let names = constants(&header);
    assert!(names.len() > 80, "{names:?}");
    let prints: String = names.iter().map(|name| format!("printf(\"{name} %lld\\n\", (long long){name});\n")).collect();
    let source = format!("#include <gocore_etcd.h>\n#include <stdio.h>\nint main(void) {{\n{prints}}}\n");
    let program = work_dir().join("constants");
    library().compile(&write("constants.c", &source), &program, &[]).expect("compiles");
    let in_c = output(&mut Command::new(program));

    let python = Python::with_requirements("cffi", CFFI).expect("cffi").command();
    for (mut runtime, file, code) in [
        (python, "constants.py", PRINT_WITH_CFFI),
        (luajit(), "constants.lua", PRINT_WITH_LUAJIT),
        (php(), "constants.php", PRINT_WITH_PHP),
    ] {
        runtime.arg(write(file, code)).arg(&cdef).arg(built_library()).args(&names);
        assert_eq!(output(&mut runtime), in_c, "{file}");
    }
}
