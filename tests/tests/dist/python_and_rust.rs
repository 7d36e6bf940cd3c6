//! The packages of Python and Rust, and the checksums of all files of a release.

use std::fs;

use gocore_etcd_release::cargo::cargo;
use gocore_etcd_release::dist;
use gocore_etcd_release::python::Python;
use gocore_etcd_tests::skip::skips_long_test_outside_ci;
use gocore_etcd_tests::{documents, needs};

use crate::{UserMachine, packages_dir, release_files_ending_in, root, run_checked};

#[tokio::test]
async fn pip_installs_the_wheel_without_an_index() {
    if skips_long_test_outside_ci("the wheel from a file") {
        return;
    }
    needs!(Python);
    let user = UserMachine::new().await;
    run_checked(user.command(Python::of_machine().path()).args(["-m", "venv", "env"]));
    let mut install = user.command("env/bin/python");
    install.args(["-m", "pip", "install", "--disable-pip-version-check", "--no-index", "gocore-etcd", "--find-links"]);
    run_checked(install.arg(packages_dir()));
    let files = "import importlib.metadata as m; print(*m.files('gocore-etcd'))";
    let files =
        String::from_utf8(run_checked(user.command("env/bin/python").args(["-c", files])).stdout).expect("text");
    assert!(files.contains("licenses/LICENSE") && files.contains("licenses/THIRD_PARTY_LICENSES"), "{files}");
    let program = &documents::blocks_of("README.md", "python")[0].code;
    let program = program.replace("127.0.0.1:2379", &user.server.endpoint());
    user.run_example(user.command("env/bin/python").args(["-c", &program])).await;
}

/// A program for python-etcd3, with each way to import its modules.
const ETCD3_PROGRAM: &str = r#"
import importlib.util, sys
import etcd3, etcd3.etcdrpc, etcd3.exceptions, etcd3.locks, etcd3.transactions
import etcd3.utils as utils
from etcd3.client import Etcd3Client
from etcd3.events import PutEvent

assert not importlib.util.find_spec("grpc") and not importlib.util.find_spec("google")
assert importlib.import_module("etcd3.etcdrpc.rpc_pb2").ResponseHeader is etcd3.etcdrpc.ResponseHeader
host, port = sys.argv[1].rsplit(":", 1)
etcd: Etcd3Client = etcd3.client(host.removeprefix("http://"), int(port))
with etcd.lock("k") as lock:
    assert isinstance(lock, etcd3.locks.Lock)
    revision: int = etcd.put("/k", utils.to_bytes("v")).header.revision
assert isinstance(etcd.watch_once("/k", start_revision=revision), PutEvent)
"#;

#[tokio::test]
async fn the_wheel_etcd3_replaces_the_original_and_satisfies_its_requirement() {
    if skips_long_test_outside_ci("the wheel etcd3") {
        return;
    }
    needs!(Python);
    let user = UserMachine::new().await;
    run_checked(user.command(Python::of_machine().path()).args(["-m", "venv", "env"]));
    let install = ["-m", "pip", "install", "--disable-pip-version-check", "etcd3==0.12.0"];
    run_checked(user.command("env/bin/python").args(install).arg("--no-deps"));
    let ours = ["--upgrade", "--no-index", "--find-links"];
    run_checked(user.command("env/bin/python").args(install).args(ours).arg(packages_dir()));
    run_checked(user.command("env/bin/python").args(["-m", "pip", "check"]));
    fs::write(user.path("program.py"), ETCD3_PROGRAM).expect("written");
    run_checked(user.command("env/bin/python").args(["program.py", &user.server.endpoint()]));
    let tools = Python::with_tools().expect("the tools");
    let mypy = ["-m", "mypy", "--strict", "--python-executable=env/bin/python", "program.py"];
    run_checked(user.command(tools.path()).args(mypy));
}

#[test]
fn auditwheel_accepts_every_wheel_for_glibc() {
    if skips_long_test_outside_ci("the wheels with auditwheel") {
        return;
    }
    needs!(Python);
    let tools = Python::with_tools().expect("the tools");
    // On a machine with glibc, auditwheel cannot read wheels for musl.
    // The wheel of the command line has a static program, which needs no glibc.
    let files = release_files_ending_in(".whl");
    let with_tag = |tag| files.iter().filter_map(|wheel| wheel.to_str()).filter(move |wheel| wheel.contains(tag));
    let (abi3, free_threaded) = (with_tag("abi3-manylinux"), with_tag("t-manylinux"));
    assert_eq!(abi3.clone().count(), free_threaded.clone().count(), "{files:?}");
    for wheel in abi3.chain(free_threaded) {
        let output = tools.output(["-m", "auditwheel", "show", wheel]).expect("auditwheel");
        let needs_supported_glibc = (17..=28).any(|minor| output.contains(&format!("\"manylinux_2_{minor}_")));
        assert!(needs_supported_glibc, "{wheel}: {output}");
    }
}

#[test]
fn the_sdist_has_the_profiles_of_the_workspace() {
    if skips_long_test_outside_ci("the profiles of the sdist") {
        return;
    }
    needs!(Python);
    let name = format!("gocore_etcd-{}", dist::VERSION);
    let mut tar = std::process::Command::new("tar");
    tar.arg("xOf").arg(packages_dir().join(format!("{name}.tar.gz"))).arg(format!("{name}/Cargo.toml"));
    let packed = String::from_utf8(run_checked(&mut tar).stdout).expect("text");
    let manifest = fs::read_to_string(root().join("Cargo.toml")).expect("it is committed");
    let profiles = &manifest[manifest.find("[profile.").expect("a profile")..];
    assert!(profiles.contains("[profile.dist]") && packed.contains(profiles), "{packed}");
}

/// Packagers build with `--locked`.
#[test]
fn the_lock_file_of_the_sdist_fits_its_workspace() {
    if skips_long_test_outside_ci("the lock file of the sdist") {
        return;
    }
    needs!(Python);
    let name = format!("gocore_etcd-{}", dist::VERSION);
    let folder = tempfile::tempdir().expect("a directory");
    let sdist = packages_dir().join(format!("{name}.tar.gz"));
    run_checked(std::process::Command::new("tar").arg("xf").arg(sdist).current_dir(folder.path()));
    run_checked(cargo(&["tree", "--locked", "--package", "gocore-etcd-python"]).current_dir(folder.path().join(name)));
}

#[test]
fn the_checksums_name_every_file() {
    if skips_long_test_outside_ci("the checksums of a release") {
        return;
    }
    needs!(Python);
    let sums = fs::read_to_string(packages_dir().join(dist::CHECKSUMS_FILE)).expect("the checksums");
    let mut listed: Vec<_> = sums.lines().filter_map(|line| line.split_once("  ")).map(|(_, name)| name).collect();
    let files = release_files_ending_in("");
    let found: Vec<_> = files.iter().map(|file| file.file_name().expect("a name").to_string_lossy()).collect();
    listed.push(dist::CHECKSUMS_FILE);
    listed.sort_unstable();
    assert_eq!(listed, found);
    for kind in [".tar.gz", ".deb", ".rpm", ".whl", ".crate"] {
        assert!(found.iter().any(|name| name.ends_with(kind) && name.contains(dist::VERSION)), "{kind}: {found:?}");
    }
}

/// A program that has the crate as a dependency. Only the C compiler and protoc come from elsewhere.
#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn the_crate_builds_outside_the_workspace() {
    needs!(Python);
    let dir = tempfile::tempdir().expect("a directory");
    let name = format!("gocore-etcd-core-{}", dist::VERSION);
    let mut tar = std::process::Command::new("tar");
    run_checked(tar.arg("xf").arg(packages_dir().join(format!("{name}.crate"))).arg("-C").arg(dir.path()));
    let mut cargo = std::process::Command::new("cargo");
    cargo.current_dir(dir.path().join(name)).args(["check", "--lib"]);
    cargo.env("PROTOC", root().join("tools/protoc")).env("CARGO_TARGET_DIR", dir.path().join("target"));
    run_checked(gocore_etcd_release::cargo::remove_package_env(&mut cargo));
}
