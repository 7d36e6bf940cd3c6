//! `gocore-etcd`, the command line program, from the archives, the packages of Debian and its wheel.

use std::path::Path;
use std::process::Command;

use gocore_etcd_release::platform::Platform;
use gocore_etcd_tests::needs;
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::skip::skips_long_test_outside_ci;

use crate::other_platforms::{can_run, emulator};
use crate::{UserMachine, packages_dir, release_files_ending_in, run_checked};

/// The installers of programs, with what they need.
const INSTALLERS: &str = "argcomplete==3.9.3\nclick==8.5.1\nfilelock==4.7.0\npackaging==26.4\npipx==1.21.8\nplatformdirs==4.16.0\nuserpath==1.9.2\nuv==0.13.15";

/// Runs a command with a lock. `program` starts `gocore-etcd`, through an emulator if it needs one.
fn assert_runs_under_lock(user: &UserMachine, mut program: Command) {
    program.args(["--endpoints", &user.server.endpoint(), "lock", "jobs/cleanup", "--", "echo", "locked"]);
    assert_eq!(run_checked(&mut program).stdout, b"locked\n");
}

/// bash finds the completion for the program, which must be on its PATH.
fn bash_completes(user: &UserMachine, prefix: &Path) {
    let script = prefix.join("share/bash-completion/completions/gocore-etcd");
    let shell_code = "PATH=$1:$PATH; . \"$2\"; COMP_WORDS=(gocore-etcd serv) COMP_CWORD=1; \
                      function=$(complete -p gocore-etcd | sed 's/.*-F //; s/ .*//'); \
                      $function gocore-etcd serv gocore-etcd; echo \"${COMPREPLY[@]}\"";
    let mut bash = user.command("bash");
    let output = run_checked(bash.args(["-c", shell_code, "bash"]).arg(prefix.join("bin")).arg(script));
    assert_eq!(output.stdout, b"services\n", "{output:?}");
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn the_program_in_every_archive_runs() {
    needs!(Python);
    let user = UserMachine::new().await;
    for platform in Platform::ALL {
        if !can_run(platform, &format!("the command line program for {}", platform.name())) {
            continue;
        }
        let tree = user.unpack(platform, "programs");
        let program = tree.join("bin/gocore-etcd");
        if platform.architecture() == "x86_64" {
            assert_runs_under_lock(&user, user.command(program));
            bash_completes(&user, &tree);
        } else {
            // The emulator lacks a system call that `lock` needs to supervise its command.
            let mut run = user.command(emulator());
            run_checked(run.arg(program).args(["--endpoints", &user.server.endpoint(), "locks"]));
        }
    }
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn the_program_from_its_package_of_debian_needs_no_other() {
    needs!(Python);
    let user = UserMachine::new().await;
    let package = release_files_ending_in(&format!("_{}.deb", Platform::of_machine().debian_architecture()));
    let package = package.iter().find(|file| file.to_string_lossy().contains("/gocore-etcd_")).expect("the package");
    run_checked(user.command("dpkg").arg("-x").arg(package).arg(user.path("root")));
    let depends = run_checked(user.command("dpkg-deb").arg("--field").arg(package).arg("Depends")).stdout;
    assert_eq!(String::from_utf8_lossy(&depends).trim(), "");
    let prefix = user.path("root").join("usr");
    assert_runs_under_lock(&user, user.command(prefix.join("bin/gocore-etcd")));
    bash_completes(&user, &prefix);
}

#[tokio::test]
async fn pip_installs_the_program_from_its_wheel() {
    if skips_long_test_outside_ci("the command line program from its wheel") {
        return;
    }
    needs!(Python);
    let user = UserMachine::new().await;
    run_checked(user.command(Python::of_machine().path()).args(["-m", "venv", "env"]));
    let install = ["install", "--disable-pip-version-check", "--no-index", "gocore-etcd-cli", "--find-links"];
    run_checked(user.command(user.path("env/bin/pip")).args(install).arg(packages_dir()));
    assert_runs_under_lock(&user, user.command(user.path("env/bin/gocore-etcd")));
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn pipx_and_uv_install_the_program_from_its_wheel() {
    needs!(Python);
    let user = UserMachine::new().await;
    let installers = Python::with_requirements("installers", INSTALLERS).expect("the installers");

    let mut pipx = user.command(installers.path());
    pipx.args(["-m", "pipx", "install", "gocore-etcd-cli"]);
    pipx.arg(format!("--pip-args=--no-index --find-links {}", packages_dir().display()));
    for (name, folder) in [("PIPX_HOME", "pipx"), ("PIPX_BIN_DIR", "pipx/bin"), ("PIPX_MAN_DIR", "pipx/man")] {
        pipx.env(name, user.path(folder));
    }
    run_checked(&mut pipx);
    assert_runs_under_lock(&user, user.command(user.path("pipx/bin/gocore-etcd")));

    let mut uv = user.command(installers.path());
    uv.args(["-m", "uv", "tool", "install", "--no-cache", "--no-index", "gocore-etcd-cli", "--find-links"]);
    uv.arg(packages_dir()).env("UV_TOOL_DIR", user.path("uv")).env("UV_TOOL_BIN_DIR", user.path("uv-bin"));
    run_checked(&mut uv);
    assert_runs_under_lock(&user, user.command(user.path("uv-bin/gocore-etcd")));
}
