//! `gocore-etcd`, the command line program, from the archives and from the packages of Debian.

use std::path::Path;
use std::process::Command;

use gocore_etcd_release::platform::Platform;
use gocore_etcd_tests::skip::is_omitted;

use crate::elsewhere::{emulator, has};
use crate::{User, files, succeeded};

/// Runs a command with a lock. `start` is the program, with an emulator before it if it needs one.
fn holds_a_lock(user: &User, mut start: Command) {
    start.args(["--endpoints", &user.server.endpoint(), "lock", "jobs/cleanup", "--", "echo", "locked"]);
    assert_eq!(succeeded(&mut start).stdout, b"locked\n");
}

/// bash finds the completion for the program, which must be on its PATH.
fn bash_completes(user: &User, prefix: &Path) {
    let script = prefix.join("share/bash-completion/completions/gocore-etcd");
    let ask = "PATH=$1:$PATH; . \"$2\"; COMP_WORDS=(gocore-etcd serv) COMP_CWORD=1; \
               _gocore__etcd gocore-etcd serv gocore-etcd; echo \"${COMPREPLY[@]}\"";
    let mut bash = user.command("bash");
    let output = succeeded(bash.args(["-c", ask, "bash"]).arg(prefix.join("bin")).arg(script));
    assert_eq!(output.stdout, b"services\n", "{output:?}");
}

#[tokio::test]
async fn the_program_in_every_archive_runs() {
    if is_omitted("the command line program from the archives") {
        return;
    }
    let user = User::new().await;
    for platform in Platform::ALL {
        if !has(platform, &format!("the command line program for {}", platform.name())) {
            continue;
        }
        let tree = user.unpacked(platform, "programs");
        let program = tree.join("bin/gocore-etcd");
        if platform.architecture() == "x86_64" {
            holds_a_lock(&user, user.command(program));
            bash_completes(&user, &tree);
        } else {
            // The emulator lacks a system call that `lock` needs to supervise its command.
            let mut run = user.command(emulator());
            succeeded(run.arg(program).args(["--endpoints", &user.server.endpoint(), "locks"]));
        }
    }
}

#[tokio::test]
async fn the_program_from_its_package_of_debian_needs_no_other() {
    if is_omitted("the command line program from its .deb") {
        return;
    }
    let user = User::new().await;
    let package = files(&format!("_{}.deb", Platform::of_machine().debian_architecture()));
    let package = package.iter().find(|file| file.to_string_lossy().contains("/gocore-etcd_")).expect("the package");
    succeeded(user.command("dpkg").arg("-x").arg(package).arg(user.place("root")));
    let depends = succeeded(user.command("dpkg-deb").arg("--field").arg(package).arg("Depends")).stdout;
    assert_eq!(String::from_utf8_lossy(&depends).trim(), "");
    let prefix = user.place("root").join("usr");
    holds_a_lock(&user, user.command(prefix.join("bin/gocore-etcd")));
    bash_completes(&user, &prefix);
}
