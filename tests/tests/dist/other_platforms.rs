//! The C library on other systems than this one: with musl's loader, and on Arm in an emulator.

use std::env;
use std::path::PathBuf;

use gocore_etcd_release::dist;
use gocore_etcd_release::platform::Platform;
use gocore_etcd_release::zig::Zig;
use gocore_etcd_tests::{debian, skip_or_fail_in_ci};

use crate::{UserMachine, example_source, packages_dir, run_checked};

/// Unpacks the archive of a platform, and compiles the C example for it, with these arguments. Returns the directory
/// of the libraries, and the program.
fn compile_for(user: &UserMachine, platform: Platform, args: &[&str]) -> (PathBuf, PathBuf) {
    let (tree, program) = (user.unpack(platform, "release"), user.path("program"));
    let zig = Zig::get().expect("a compiler").cc(platform);
    let mut cc = user.command(zig.get_program());
    cc.args(zig.get_args())
        .arg(example_source())
        .arg("-I")
        .arg(tree.join("include"))
        .arg("-L")
        .arg(tree.join("lib"))
        .args(args);
    run_checked(cc.arg("-o").arg(&program));
    (tree.join("lib"), program)
}

/// A package of Debian, unpacked.
fn unpacked(package: &str, path_in_package: &str) -> PathBuf {
    debian::unpack_package(package, path_in_package).unwrap_or_else(|why| panic!("{why:#}"))
}

/// The emulator for programs on Arm.
pub(crate) fn emulator() -> PathBuf {
    // Since Debian 13, the static program is in qemu-user, and the other package has only a link to it.
    let program = |package, path| Some(debian::unpack_package(package, path).ok()?.join(path)).filter(|it| it.exists());
    program("qemu-user-static", "./usr/bin/qemu-aarch64-static")
        .unwrap_or_else(|| unpacked("qemu-user", "./usr/bin/qemu-aarch64").join("usr/bin/qemu-aarch64"))
}

/// Whether this machine can run the packages of this platform, and has them. If not, this reports it. The
/// packages that the tests build themselves are not for Arm.
pub(crate) fn can_run(platform: Platform, what: &str) -> bool {
    if env::consts::ARCH != "x86_64" {
        skip_or_fail_in_ci(what, "this machine is not x86-64");
        return false;
    }
    let is_there = packages_dir().join(format!("{}.tar.gz", dist::name(platform))).exists();
    if !is_there {
        skip_or_fail_in_ci(what, "only with GOCORE_ETCD_DIST, the directory of a release for all platforms");
    }
    is_there
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_program_in_c_runs_with_the_loader_of_musl() {
    if !can_run(Platform::X86_64Musl, "the C library with musl") {
        return;
    }
    let user = UserMachine::new().await;
    let (libraries, program) = compile_for(&user, Platform::X86_64Musl, &["-l:libgocore_etcd.so"]);
    let musl = unpacked("musl", ".");
    // Distributions after Debian 12 have moved /lib to /usr/lib.
    let loaders = ["lib", "usr/lib"].map(|lib| musl.join(lib).join("x86_64-linux-musl/libc.so"));
    let mut run = user.command(loaders.iter().find(|loader| loader.exists()).expect("the package has musl's loader"));
    run.arg("--library-path").arg(libraries).arg(program).arg(user.server.endpoint());
    user.run_example(&mut run).await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_static_program_in_c_with_musl_needs_no_library_at_all() {
    if !can_run(Platform::X86_64Musl, "the static C library with musl") {
        return;
    }
    let user = UserMachine::new().await;
    let (_, program) = compile_for(&user, Platform::X86_64Musl, &["-static", "-l:libgocore_etcd.a", "-lunwind"]);
    user.run_example(user.command(program).arg(user.server.endpoint())).await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_program_in_c_runs_on_arm() {
    if !can_run(Platform::Aarch64, "the C library on Arm") {
        return;
    }
    let user = UserMachine::new().await;
    let (libraries, program) = compile_for(&user, Platform::Aarch64, &["-l:libgocore_etcd.so"]);
    let system = unpacked("libc6-arm64-cross", "./usr/aarch64-linux-gnu").join("usr/aarch64-linux-gnu");
    let mut run = user.command(emulator());
    run.arg("-L").arg(system).args(["-E", &format!("LD_LIBRARY_PATH={}", libraries.display())]);
    user.run_example(run.arg(program).arg(user.server.endpoint())).await;
}
