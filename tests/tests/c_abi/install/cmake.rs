//! The manual's lines for CMake, with the repository and with an archive's `CMakeLists.txt`; and that of the examples.

use std::env::consts::ARCH;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;

use gocore_etcd_release::install::STATIC_LIBS;
use gocore_etcd_release::platform::Platform;
use gocore_etcd_tests::cargo::remove_package_env;
use gocore_etcd_tests::skip::skips_long_test_outside_ci;
use gocore_etcd_tests::{Server, documents, needs};
use tempfile::TempDir;

use super::{INSTALLED_TREE, Installation};
use crate::fixtures::{root, run, run_successfully};

/// A user's project. It builds `examples/c/lock.c` twice: as `program` with the manual's lines, and as `linked_in`.
struct Project(TempDir);

impl Project {
    /// `before` stands before the manual's lines, and these fetch the last commit of this repository.
    fn new(before: &str) -> Self {
        let blocks = documents::blocks_of("docs/reference/c-building.md", "cmake");
        let lines = blocks.into_iter().find(|block| block.code.contains("GIT_REPOSITORY")).expect("a block").code;
        let lines = lines.replace("https://…/gocore_etcd", &format!("\"file://{}\"", root().display()));
        let lines = lines.replace("GIT_TAG main", "GIT_TAG HEAD");
        let source = root().join("examples/c/lock.c");
        let text = format!(
            "cmake_minimum_required(VERSION 3.21)\nproject(uses C)\n{before}\n\
             add_executable(program {source:?})\n{lines}\
             add_executable(linked_in {source:?})\ntarget_link_libraries(linked_in PRIVATE gocore_etcd::static)\n\
             install(TARGETS linked_in)\n"
        );
        let project = Self(TempDir::with_prefix("a project ").expect("a directory"));
        fs::write(project.path("CMakeLists.txt"), text).expect("written");
        project
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn cmake(&self, args: &[&str]) -> Command {
        let mut cmake = Command::new("cmake");
        remove_package_env(cmake.current_dir(&self.0).args(args)).env_remove("PROTOC");
        cmake
    }

    /// Configures it with this folder in place of what it would fetch.
    fn configure_with(&self, sources: &Path, args: &[&str]) -> Command {
        let mut cmake = self.cmake(&["-B", "build"]);
        cmake.arg(format!("-DFETCHCONTENT_SOURCE_DIR_GOCORE_ETCD={}", sources.display())).args(args);
        cmake
    }

    /// A folder with the content of a release's archive.
    fn archive(&self) -> PathBuf {
        let archive = self.path("build/archive");
        fs::create_dir_all(&archive).expect("a directory");
        fs::copy(root().join("ffi/install/CMakeLists.txt"), archive.join("CMakeLists.txt")).expect("copied");
        for folder in ["include", "lib"] {
            symlink(Installation::new().prefix().join(folder), archive.join(folder)).expect("a link");
        }
        archive
    }

    fn build(&self) {
        run_successfully(self.cmake(&["--build", "build"]));
    }

    async fn assert_installed_programs_take_a_lock(&self) {
        run_successfully(self.cmake(&["--install", "build", "--prefix", "installed"]));
        fs::remove_dir_all(self.path("build")).expect("removed");
        let server = Server::plain().await;
        for program in ["installed/bin/program", "installed/bin/linked_in"] {
            // cargo adds its own folders to the loader's path.
            let args =
                vec!["-uLD_LIBRARY_PATH".to_owned(), self.path(program).display().to_string(), server.endpoint()];
            let output = run("env".into(), args).await;
            assert!(String::from_utf8_lossy(&output.stdout).contains("holding /go-core/locks/"), "{output:?}");
        }
    }

    fn modified(&self, name: &str) -> SystemTime {
        fs::metadata(self.path(name)).and_then(|file| file.modified()).expect(name)
    }
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_project_builds_the_library_from_git_once_and_installs_it_with_its_program() {
    needs!(Program("cmake"));
    let project = Project::new("find_package(gocore_etcd 99 QUIET)");
    run_successfully(project.cmake(&["-B", "build", "-DGOCORE_ETCD_PROFILE=dev"]));
    assert!(!project.path("build/_deps/gocore_etcd-build/target").exists(), "configuring builds nothing");
    project.build();
    let built = |name: &str| project.path("build/_deps/gocore_etcd-build/target/debug").join(name).exists();
    assert!(built("libgocore_etcd.a") && !built("libgocore_etcd_tests.rlib"), "only the library is built");

    let mut status = Command::new("git");
    status.args(["status", "--porcelain", "--ignored"]).current_dir(project.path("build/_deps/gocore_etcd-src"));
    assert_eq!(String::from_utf8_lossy(&run_successfully(status).stdout), "", "the sources are as they were");

    let products = ["build/program", "build/linked_in", "build/_deps/gocore_etcd-build/prefix/lib/libgocore_etcd.a"];
    let first = products.map(|name| project.modified(name));
    project.build();
    assert_eq!(products.map(|name| project.modified(name)), first, "the second build does nothing");
    project.assert_installed_programs_take_a_lock().await;
}

#[tokio::test]
async fn a_project_installs_the_library_of_an_archive_with_its_program() {
    if skips_long_test_outside_ci(INSTALLED_TREE) {
        return;
    }
    needs!(Program("cmake"));
    let project = Project::new("");
    run_successfully(project.configure_with(&project.archive(), &[]));
    project.build();
    project.assert_installed_programs_take_a_lock().await;
}

#[test]
fn a_library_that_find_package_has_found_is_used_in_place_of_the_fetched_one() {
    if skips_long_test_outside_ci(INSTALLED_TREE) {
        return;
    }
    needs!(Program("cmake"));
    let installed = format!("-DCMAKE_PREFIX_PATH={}", Installation::new().prefix().display());
    for is_archive in [false, true] {
        let project = Project::new("find_package(gocore_etcd REQUIRED)");
        let sources = if is_archive { project.archive() } else { root().to_owned() };
        run_successfully(project.configure_with(&sources, &[&installed, "-DGOCORE_ETCD_CARGO=false"]));
    }
}

#[test]
fn a_library_that_a_subdirectory_has_found_serves_the_whole_project() {
    if skips_long_test_outside_ci(INSTALLED_TREE) {
        return;
    }
    needs!(Program("cmake"));
    let project = Project::new("add_subdirectory(third_party)");
    let lines = "find_package(gocore_etcd REQUIRED)\ninclude(FetchContent)\n\
                 FetchContent_Declare(gocore_etcd URL unused)\nFetchContent_MakeAvailable(gocore_etcd)\n";
    fs::create_dir(project.path("third_party")).expect("a directory");
    fs::write(project.path("third_party/CMakeLists.txt"), lines).expect("written");
    let installed = format!("-DCMAKE_PREFIX_PATH={}", Installation::new().prefix().display());
    run_successfully(project.configure_with(root(), &[&installed, "-DGOCORE_ETCD_CARGO=false"]));
    project.build();
}

/// Each program in C++ takes seconds, and other tests compile them all. So this builds only one of them.
#[test]
fn the_project_of_the_examples_has_every_program_and_builds_with_the_installed_library() {
    if skips_long_test_outside_ci(INSTALLED_TREE) {
        return;
    }
    needs!(Cplusplus, Program("cmake"));
    let build = tempfile::tempdir().expect("a directory");
    let mut configure = Command::new("cmake");
    configure.arg("-S").arg(root().join("examples")).arg("-B").arg(build.path());
    configure.arg(format!("-DCMAKE_PREFIX_PATH={}", Installation::new().prefix().display()));
    configure.arg("-DCMAKE_EXPORT_COMPILE_COMMANDS=ON");
    let messages = String::from_utf8(run_successfully(configure).stdout).expect("text");
    let commands = fs::read_to_string(build.path().join("compile_commands.json")).expect("generated");

    let mut targets = vec!["cpp_job".to_owned()];
    for language in ["c", "cpp"] {
        for entry in fs::read_dir(root().join("examples").join(language)).expect(language) {
            let name = entry.expect(language).file_name().into_string().expect("text");
            let source = format!("{language}/{name}");
            if messages.contains(&format!("Leaving out {source},")) {
                continue;
            }
            assert!(commands.contains(&format!("/{source}\"")), "examples/CMakeLists.txt lacks {source}");
            targets.extend(name.strip_suffix(".c").map(|program| format!("c_{program}")));
        }
    }
    let mut cmake = Command::new("cmake");
    cmake.arg("--build").arg(build.path()).arg("--target").args(targets);
    run_successfully(cmake);
    assert!(build.path().join("c/lock").is_file() && build.path().join("cpp/job").is_file());
}

#[test]
fn without_cargo_or_for_another_machine_it_says_to_use_an_archive() {
    needs!(Program("cmake"));
    for (settings, reason) in [
        (&["-DGOCORE_ETCD_CARGO=/nowhere/cargo"][..], "needs cargo"),
        // As rustup's without a toolchain.
        (&["-DGOCORE_ETCD_CARGO=false"], "needs cargo"),
        (&["-DCMAKE_SYSTEM_NAME=FreeBSD"], "cross-compile"),
        (&["-DCMAKE_SYSTEM_NAME=Linux", "-DCMAKE_SYSTEM_PROCESSOR=riscv64"], "cross-compile"),
        (&["-DCMAKE_SYSTEM_NAME=Linux", "-DCMAKE_C_COMPILER_TARGET=riscv64-linux-gnu"], "cross-compile"),
        (&["-DCMAKE_SYSTEM_NAME=Linux", "-DCMAKE_SYSROOT=/"], "cross-compile"),
    ] {
        let project = Project::new("");
        let output = project.configure_with(root(), settings).output().expect("cmake runs");
        let message = String::from_utf8_lossy(&output.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(!output.status.success() && message.contains(reason) && message.contains("the archive"), "{message}");
    }
}

#[test]
fn a_toolchain_file_may_name_the_system_of_the_host() {
    needs!(Linux, Program("cmake"));
    for processor in ["", ARCH, Platform::of_machine().debian_architecture()] {
        let project = Project::new("");
        let toolchain = format!("set(CMAKE_SYSTEM_NAME Linux)\nset(CMAKE_SYSTEM_PROCESSOR {processor})\n");
        fs::write(project.path("host.cmake"), toolchain).expect("written");
        run_successfully(project.configure_with(root(), &["-DCMAKE_TOOLCHAIN_FILE=host.cmake"]));
    }
}

/// It only generates the build. The variables are those that CMake would find on a Mac.
#[test]
fn on_macos_a_program_gets_the_rpath_of_the_library() {
    needs!(Program("cmake"));
    let project = Project::new("set(CMAKE_CROSSCOMPILING OFF)");
    let macos = ["-DCMAKE_SYSTEM_NAME=Darwin", "-DCMAKE_SYSTEM_VERSION=24.6.0", "-DCMAKE_C_COMPILER_FORCED=ON"];
    let mut cmake = project.configure_with(root(), &macos);
    let mut write_tool = Command::new("sh");
    write_tool.args(["-c", r"printf '#!/bin/sh\necho 15.7\n' >sw_vers && chmod +x sw_vers"]).current_dir(&project.0);
    run_successfully(write_tool);
    cmake.env("PATH", format!("{}:{}", std::env::var("PATH").expect("set"), project.0.path().display()));
    cmake.args(["-GUnix Makefiles", "-DCMAKE_INSTALL_NAME_TOOL=true"]);
    run_successfully(cmake);
    let link = fs::read_to_string(project.path("build/CMakeFiles/program.dir/link.txt")).expect("generated");
    assert!(link.contains("-rpath"), "{link}");
}

#[test]
fn the_static_target_has_the_same_libraries_as_that_of_an_archive() {
    let text = fs::read_to_string(root().join("CMakeLists.txt")).expect("it is committed");
    assert!(text.contains(&format!("INTERFACE_LINK_LIBRARIES \"{}\"", STATIC_LIBS.join(";"))));
}
