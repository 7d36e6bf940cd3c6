//! The C library's archive, and the packages of Debian and Fedora.

use std::fs;
use std::path::{Path, PathBuf};

use gocore_etcd_release::dist;
use gocore_etcd_release::install::ABI_VERSION;
use gocore_etcd_release::platform::Platform;
use gocore_etcd_tests::skip::skips_long_test_outside_ci;
use gocore_etcd_tests::{documents, needs};

use crate::{UserMachine, example_source, packages_dir, release_files_ending_in, run_checked};

/// The first program in C++ of docs/getting-started.md: a lock, a service and a configuration.
fn write_readme_program(user: &UserMachine) -> PathBuf {
    let program = &documents::blocks_of("docs/getting-started.md", "cpp")[0].code;
    let source = user.path("readme.cpp");
    fs::write(&source, program.replace("127.0.0.1:2379", &user.server.endpoint())).expect("written");
    source
}

/// Compiles the program in C with the flags from pkg-config, which finds the library in this directory.
fn build_with_pkg_config(user: &UserMachine, libraries: &Path) -> PathBuf {
    let mut flags = user.command("pkg-config");
    flags.args(["--cflags", "--libs", "gocore_etcd"]).env("PKG_CONFIG_PATH", libraries.join("pkgconfig"));
    let flags = String::from_utf8(run_checked(&mut flags).stdout).expect("text");
    let program = user.path("by-pkg-config");
    let mut cc = user.command("cc");
    cc.arg(example_source()).args(flags.split_whitespace()).arg("-o").arg(&program);
    run_checked(cc.arg(format!("-Wl,-rpath,{}", libraries.display())));
    program
}

/// Builds a CMake project that imports the library with the commands in `import`. Returns its C program and its C++
/// program.
fn build_with_cmake(user: &UserMachine, name: &str, import: &str, prefix: &Path) -> [PathBuf; 2] {
    let project = user.path(name);
    fs::create_dir(&project).expect("a directory");
    let text = format!(
        "cmake_minimum_required(VERSION 3.16)\nproject(uses C CXX)\nset(CMAKE_CXX_STANDARD 17)\n{import}\n\
         add_executable(c {})\ntarget_link_libraries(c PRIVATE gocore_etcd::static)\n\
         add_executable(cpp {})\ntarget_link_libraries(cpp PRIVATE gocore_etcd::gocore_etcd)\n",
        example_source().display(),
        write_readme_program(user).display()
    );
    fs::write(project.join("CMakeLists.txt"), text).expect("written");
    let mut configure = user.command("cmake");
    configure.arg("-S").arg(&project).arg("-B").arg(project.join("build"));
    run_checked(configure.arg(format!("-DCMAKE_PREFIX_PATH={}", prefix.display())));
    run_checked(user.command("cmake").arg("--build").arg(project.join("build")));
    ["c", "cpp"].map(|program| project.join("build").join(program))
}

#[tokio::test]
async fn the_archive_works_for_c_and_cpp_in_any_directory() {
    if skips_long_test_outside_ci("the C library from its archive") {
        return;
    }
    needs!(Python);
    let user = UserMachine::new().await;
    let endpoint = user.server.endpoint();
    let tree = user.unpack(Platform::of_machine(), "anywhere");
    user.run_example(user.command(build_with_pkg_config(&user, &tree.join("lib"))).arg(&endpoint)).await;

    let manual = user.path("by-hand");
    let mut cc = user.command("cc");
    cc.arg(example_source()).arg("-I").arg(tree.join("include")).arg(tree.join("lib/libgocore_etcd.a"));
    run_checked(cc.args(["-pthread", "-ldl", "-lm", "-o"]).arg(&manual));
    user.run_example(user.command(manual).arg(&endpoint)).await;

    for program in build_with_cmake(&user, "found", "find_package(gocore_etcd REQUIRED)", &tree) {
        user.run_example(user.command(program).arg(&endpoint)).await;
    }
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn fetch_content_of_cmake_takes_the_archive() {
    needs!(Python);
    let user = UserMachine::new().await;
    let archive = packages_dir().join(format!("{}.tar.gz", dist::name(Platform::of_machine())));
    let sums = fs::read_to_string(packages_dir().join(dist::CHECKSUMS_FILE)).expect("the checksums");
    let name = archive.file_name().expect("a name").to_string_lossy();
    let sum = sums.lines().find_map(|line| line.strip_suffix(&*name)).expect("its checksum").trim();
    let fetch = format!(
        "include(FetchContent)\nFetchContent_Declare(gocore_etcd URL {} URL_HASH SHA256={sum})\n\
         FetchContent_MakeAvailable(gocore_etcd)",
        archive.display()
    );
    for program in build_with_cmake(&user, "fetched", &fetch, Path::new("/nowhere")) {
        user.run_example(user.command(program).arg(user.server.endpoint())).await;
    }
}

#[tokio::test]
async fn the_packages_of_debian_work_in_a_root_of_their_own() {
    if skips_long_test_outside_ci("the C library from its .deb") {
        return;
    }
    needs!(Python);
    let user = UserMachine::new().await;
    let root = user.path("root");
    let mut packages = release_files_ending_in(&format!("_{}.deb", Platform::of_machine().debian_architecture()));
    packages.retain(|package| package.to_string_lossy().contains("/lib"));
    let names: Vec<_> = packages.iter().map(|package| package.file_name().expect("a name").to_string_lossy()).collect();
    let runtime = format!("libgocore-etcd{ABI_VERSION}");
    assert!(names[0].starts_with("libgocore-etcd-dev_") && names[1].starts_with(&format!("{runtime}_")), "{names:?}");
    for package in &packages {
        run_checked(user.command("dpkg").arg("-x").arg(package).arg(&root));
    }
    let field = |package: &Path, name: &str| {
        let output = run_checked(user.command("dpkg-deb").arg("--field").arg(package).arg(name));
        String::from_utf8(output.stdout).expect("text").trim().to_owned()
    };
    assert_eq!(field(&packages[0], "Depends"), format!("{runtime} (= {})", dist::VERSION));
    assert_eq!(field(&packages[1], "Depends"), "libc6 (>= 2.28)");
    let shlibs = run_checked(user.command("dpkg-deb").arg("--info").arg(&packages[1]).arg("shlibs")).stdout;
    assert_eq!(
        String::from_utf8_lossy(&shlibs),
        format!("libgocore_etcd {ABI_VERSION} {runtime} (>= {})\n", dist::VERSION)
    );

    let libraries = format!("lib/{}-linux-gnu", Platform::of_machine().architecture());
    let shared = root.join("usr").join(&libraries).join("libgocore_etcd.so");
    let notes = run_checked(user.command("readelf").arg("--notes").arg(shared)).stdout;
    assert!(String::from_utf8_lossy(&notes).contains("NT_GNU_BUILD_ID"));
    // As on Debian itself, CMake finds the package through this link.
    std::os::unix::fs::symlink("usr/lib", root.join("lib")).expect("a link");
    build_and_run_below(&user, &root, &libraries).await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn the_packages_of_fedora_work_in_a_root_of_their_own() {
    needs!(Python);
    let user = UserMachine::new().await;
    let mut packages = release_files_ending_in(&format!(".{}.rpm", Platform::of_machine().architecture()));
    packages.retain(|package| package.to_string_lossy().contains("/lib"));
    assert_eq!(packages.len(), 2, "{packages:?}");
    for package in packages {
        // CMake unpacks them too, and is installed already.
        run_checked(user.command("cmake").args(["-E", "tar", "xf"]).arg(package));
    }
    build_and_run_below(&user, &user.path("usr"), "lib64").await;
}

/// Builds programs with the library that was unpacked below this prefix, and runs them.
async fn build_and_run_below(user: &UserMachine, prefix: &Path, libraries: &str) {
    let endpoint = user.server.endpoint();
    user.run_example(user.command(build_with_pkg_config(user, &prefix.join(libraries))).arg(&endpoint)).await;
    // Fedora's CMake has this setting by default, and Debian's does not.
    let find = "set_property(GLOBAL PROPERTY FIND_LIBRARY_USE_LIB64_PATHS ON)\nfind_package(gocore_etcd REQUIRED)";
    for program in build_with_cmake(user, "found", find, prefix) {
        user.run_example(user.command(program).arg(&endpoint)).await;
    }
}
