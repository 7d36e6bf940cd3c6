//! Tests the installed files, and the properties of the installed static library. `tests/dist` builds programs with
//! pkg-config and with CMake.

mod cmake;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use gocore_etcd_release::build_cache::build_if_changed;
use gocore_etcd_release::dev_build::DevBuild;
use gocore_etcd_release::install::{ABI_VERSION, Binutils, STATIC_LIBS, install};
use gocore_etcd_release::library::Library;
use gocore_etcd_release::platform::host;
use gocore_etcd_tests::c::{compile_if_changed, soname};
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::skip::skips_long_test_outside_ci;
use gocore_etcd_tests::{Server, documents, needs, skip_or_fail_in_ci};

use crate::fixtures::{
    compiler, program_path, programs_dir, root, run, run_successfully, run_under_memcheck, write_source,
};

/// The name of these tests among those that were not run. Installing and linking statically take over a minute.
const INSTALLED_TREE: &str = "the installed C library";

/// The inputs of an installation other than the libraries: the installed files, and the code that installs them.
const INPUT_PATHS: [&str; 7] =
    ["include", "docs", "examples", "ffi/install", "xtask/release/src", "Cargo.lock", "LICENSE"];

/// An installation that was staged in one directory and moved to another one, as a package is.
struct Installation {
    prefix: PathBuf,
}

impl Installation {
    /// The installation that all tests use. It stays for the next run, until something that is installed has changed.
    fn new() -> Self {
        let prefix = programs_dir().join("moved here");
        let DevBuild { library: shared, archive, .. } = DevBuild::get().expect("it builds").clone();
        // The libraries are compared by modification time, because reading them takes seconds.
        let versions =
            format!("{:?}", [&shared, &archive].map(|file| file.metadata().and_then(|file| file.modified())));
        let result = build_if_changed(&prefix, &INPUT_PATHS.map(|path| root().join(path)), &versions, || {
            drop(fs::remove_dir_all(&prefix));
            let staged = programs_dir().join("staged");
            let built = Library { shared, archive, target: host()? }.stripped(&Binutils::of_machine())?;
            install(&built, &staged, "lib")?;
            Ok(fs::rename(&staged, &prefix)?)
        });
        result.unwrap_or_else(|why| panic!("{why:#}"));
        Self { prefix }
    }

    fn prefix(&self) -> PathBuf {
        self.prefix.clone()
    }

    /// A file that changes with what is installed.
    fn stamp(&self) -> PathBuf {
        self.prefix.with_extension("stamp")
    }

    /// The flags that pkg-config prints for the static library. None without pkg-config.
    fn static_flags(&self) -> Option<Vec<String>> {
        let mut tool = Command::new("pkg-config");
        tool.args(["--static", "--cflags", "--libs", "gocore_etcd"]);
        tool.env("PKG_CONFIG_PATH", self.prefix.join("lib/pkgconfig"));
        if Need::Program("pkg-config").omits_part() {
            return None;
        }
        let output = tool.output().expect("pkg-config runs");
        assert!(output.status.success(), "{tool:?}: {}", String::from_utf8_lossy(&output.stderr));
        // pkg-config prints a backslash before a space in a path.
        let printed = String::from_utf8(output.stdout).expect("text").trim().replace("\\ ", "\u{1}");
        let flags = printed.split(' ').filter(|flag| !flag.is_empty()).map(|flag| flag.replace('\u{1}', " "));
        let archive = |flag| if flag == "-lgocore_etcd" { "-l:libgocore_etcd.a".to_owned() } else { flag };
        Some(flags.map(archive).collect())
    }

    /// Compiles a program in C with these flags.
    fn compile(&self, source: &str, flags: &[String]) -> PathBuf {
        // Omit the workspace's include directory, so that the installed header is used.
        let workspace_compiler = compiler("gcc", "gnu11");
        let args = workspace_compiler.get_args().take_while(|arg| *arg != "-I");
        let source = root().join(source);
        let mut command = Command::new("gcc");
        command.args(args).arg(&source).args(flags);
        command.arg(format!("-Wl,-rpath,{}", self.prefix().join("lib").display()));
        let program = program_path(&source, &flags);
        compile_if_changed(command, &program, &[&source, &self.stamp()]).unwrap_or_else(|why| panic!("{why:#}"));
        program
    }
}

#[test]
fn everything_is_installed_where_the_tools_look_for_it() {
    if skips_long_test_outside_ci(INSTALLED_TREE) {
        return;
    }
    let installed = Installation::new().prefix.join("lib");
    let [shared, archive] = ["libgocore_etcd.so", "libgocore_etcd.a"].map(|name| installed.join(name));
    let built = Library { shared, archive, target: host().expect("a target") };
    let dir = tempfile::tempdir().expect("a directory");
    let prefix = dir.path();
    install(&built, prefix, "lib").expect("installs");
    let version = env!("CARGO_PKG_VERSION");
    let lib = prefix.join("lib");
    // Install over the existing files, as an update does.
    install(&built, prefix, "lib").expect("installs");
    assert_eq!(fs::read_link(lib.join("libgocore_etcd.so")).expect("a link"), Path::new(&soname()));
    let full = format!("libgocore_etcd.so.{version}");
    assert_eq!(fs::read_link(lib.join(soname())).expect("a link"), Path::new(&full));
    assert!(fs::symlink_metadata(lib.join(full)).expect("the library").is_file());
    let files = [
        "lib/libgocore_etcd.a",
        "lib/gocore_etcd/gocore_etcd.supp",
        "lib/gocore_etcd/gocore_etcd.tsan.supp",
        "include/gocore_etcd.h",
        "include/gocore_etcd.hpp",
        "include/gocore_etcd_cdef.h",
        "include/gocore_etcd_fields.h",
        "include/gocore_etcd/lock.hpp",
        "include/gocore_etcd/lock/job.hpp",
    ];
    for file in files {
        assert!(prefix.join(file).is_file(), "{file}");
    }
    let cmake = fs::read_to_string(lib.join("cmake/gocore_etcd/gocore_etcd-config.cmake")).expect("the package");
    assert!(!cmake.contains('@') && cmake.contains(&STATIC_LIBS.join(";")), "{cmake}");
    let names: Vec<_> = fs::read_dir(&lib).expect("lib").map(|entry| entry.expect("a file").file_name()).collect();
    assert!(!names.iter().any(|name| name.to_string_lossy().ends_with(".new")), "{names:?}");
}

#[test]
fn cmake_finds_the_library_only_for_its_minor_version_or_a_range_with_it() {
    if skips_long_test_outside_ci(INSTALLED_TREE) {
        return;
    }
    needs!(Program("cmake"));
    let dir = tempfile::tempdir().expect("a directory");
    let package = Installation::new().prefix.join("lib/cmake/gocore_etcd");
    let version = env!("CARGO_PKG_VERSION");
    let requests = [
        (String::new(), true),
        (ABI_VERSION.to_owned(), true),
        (format!("{version} EXACT"), true),
        (format!("0.1...{version}"), true),
        (format!("{version}...<99"), true),
        ("0.1".to_owned(), false),
        ("99".to_owned(), false),
        (format!("{ABI_VERSION}.99"), false),
        (format!("0.1...<{version}"), false),
        ("98...99".to_owned(), false),
    ];
    for (n, (request, is_found)) in requests.into_iter().enumerate() {
        let project = format!(
            "cmake_minimum_required(VERSION 3.19)\nproject(asks NONE)\n\
             find_package(gocore_etcd {request} REQUIRED PATHS \"{}\" NO_DEFAULT_PATH)\n",
            package.display()
        );
        fs::write(dir.path().join("CMakeLists.txt"), project).expect("written");
        let mut cmake = Command::new("cmake");
        let output = cmake.current_dir(&dir).args(["-S", ".", "-B", &n.to_string()]).output().expect("cmake runs");
        assert_eq!(output.status.success(), is_found, "{request}: {}", String::from_utf8_lossy(&output.stderr));
    }
}

#[test]
fn the_licence_of_everything_that_is_linked_in_is_installed() {
    if skips_long_test_outside_ci(INSTALLED_TREE) {
        return;
    }
    let installed = Installation::new();
    let documents = installed.prefix().join("share/doc/gocore_etcd");
    let read = |name: &str| fs::read_to_string(documents.join(name)).expect("a string");
    assert!(read("LICENSE").contains("Redistribution and use"));
    let others = read("THIRD_PARTY_LICENSES");
    // Parts of ring have their own licences. tonic-prost only has the licence of its repository.
    for name in [
        "tokio v1",
        "ring v0.17",
        "tonic-prost v0",
        "fiat-crypto authors",
        "the Rust standard library",
        "Permission is hereby",
    ] {
        assert!(others.contains(name), "{name}: {}", &others[..500]);
    }
    for not_linked in ["gocore-etcd-core v", "serde_derive v", "cbindgen v", "tokio-test v"] {
        assert!(!others.contains(not_linked), "{not_linked}");
    }
}

#[test]
fn the_pages_that_the_header_cites_are_installed_with_the_examples_that_they_link() {
    if skips_long_test_outside_ci(INSTALLED_TREE) {
        return;
    }
    let prefix = Installation::new().prefix();
    let installed = prefix.join("share/doc/gocore_etcd");
    let header = fs::read_to_string(prefix.join("include/gocore_etcd.h")).expect("the header");
    let cited: Vec<_> = header.split(" docs/").skip(1).filter_map(|rest| Some(rest.split_once(".md")?.0)).collect();
    assert!(!cited.is_empty());
    for page in cited {
        assert!(installed.join(format!("docs/{page}.md")).is_file(), "{page}");
    }
    for (folder, link_start) in [("docs", "](../examples/"), ("docs/reference", "](../../examples/")] {
        for page in documents::pages_in(folder) {
            let text = fs::read_to_string(installed.join(page)).expect("the installed page");
            for link in text.split(link_start).skip(1).filter_map(|rest| rest.split([')', '#']).next()) {
                assert!(installed.join("examples").join(link).exists(), "{link}");
            }
        }
    }
}

/// Another library in Rust, as a program may have it. It catches a panic itself.
const OTHER_RUST_LIBRARY: &str = r#"
#[unsafe(no_mangle)]
pub extern "C" fn neighbour(at: usize) -> bool {
    std::panic::set_hook(Box::new(|_| {}));
    std::panic::catch_unwind(|| vec![1, 2, 3][at]).is_ok()
}
"#;

#[tokio::test]
async fn the_static_library_defines_only_its_own_functions_beside_another_library_in_rust() {
    if skips_long_test_outside_ci(INSTALLED_TREE) {
        return;
    }
    let installed = Installation::new();
    let mut nm = Command::new("nm");
    nm.args(["-g", "--defined-only", "--format=posix"]).arg(installed.prefix().join("lib/libgocore_etcd.a"));
    let symbols = String::from_utf8(run_successfully(nm).stdout).expect("text");
    let mut defined: Vec<_> = symbols.lines().filter_map(|line| line.split_once(' ')).map(|(name, _)| name).collect();
    // Removes the lines that are file names.
    defined.retain(|name| !name.starts_with('/'));
    defined.sort_unstable();
    let listed = fs::read_to_string(root().join("ffi/abi/symbols.txt")).expect("it is committed");
    assert_eq!(defined, listed.lines().collect::<Vec<_>>());

    let source = write_source("neighbour.rs", OTHER_RUST_LIBRARY);
    let neighbour = programs_dir().join("libneighbour.a");
    let mut rustc = Command::new("rustc");
    rustc.args(["--edition=2024", "--crate-type=staticlib"]).arg(&source);
    compile_if_changed(rustc, &neighbour, &[&source]).expect("compiled");
    let Some(mut flags) = installed.static_flags() else { return };
    for name in STATIC_LIBS {
        assert!(flags.contains(&format!("-l{name}")), "{flags:?}");
    }
    flags.insert(0, neighbour.display().to_string());
    let program = installed.compile("tests/tests/c_abi/programs/neighbour.c", &flags);
    run(program, vec![Server::plain().await.endpoint()]).await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn memcheck_finds_nothing_in_the_library_with_its_suppressions() {
    let installed = Installation::new();
    let flags = ["-I", "-L"].into_iter().zip(["include", "lib"]);
    let flags = flags.map(|(flag, directory)| format!("{flag}{}/{directory}", installed.prefix().display()));
    let flags: Vec<_> = flags.chain(["-lgocore_etcd".to_owned()]).collect();
    let program = installed.compile("tests/tests/c_abi/programs/kv.c", &flags);
    let suppressions = installed.prefix().join("lib/gocore_etcd/gocore_etcd.supp");
    let args = vec![format!("--suppressions={}", suppressions.display())];
    let server = Server::plain().await;
    if !run_under_memcheck(program, vec![server.endpoint()], args).await {
        skip_or_fail_in_ci("memcheck with the suppressions that are installed", "there is no valgrind");
    }
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_program_can_be_linked_fully_statically() {
    needs!(Program("pkg-config"));
    let installed = Installation::new();
    let Some(flags) = installed.static_flags() else { return };
    let program = installed.compile("examples/c/lock.c", &[vec!["-static".to_owned()], flags].concat());
    let mut readelf = Command::new("readelf");
    readelf.args(["-d", "--wide"]).arg(&program).env("LC_ALL", "C");
    let dynamic = String::from_utf8_lossy(&run_successfully(readelf).stdout).into_owned();
    assert!(!dynamic.contains("(NEEDED)"), "{dynamic}");
    run(program, vec![Server::plain().await.endpoint()]).await;
}
