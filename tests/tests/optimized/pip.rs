//! Installs the Python package from its sources as users do: the sdist, and from git, without protoc.

use std::env;
use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use gocore_etcd_tests::cargo::{output_of, remove_package_env};
use gocore_etcd_tests::python::{self, Python};
use gocore_etcd_tests::{Server, documents, needs};
use tempfile::TempDir;

/// A machine with only Rust, a C compiler and Python. Nothing is built or unpacked yet, not even for tools/protoc.
struct FreshMachine {
    dir: TempDir,
    path: OsString,
    server: Server,
}

impl FreshMachine {
    async fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let cargo_home = env::var_os("CARGO_HOME").map(PathBuf::from);
        let cargo_home =
            cargo_home.or_else(|| Some(PathBuf::from(env::var_os("HOME")?).join(".cargo"))).expect("a home");
        // Share the downloaded crates, but not their unpacked sources in `registry/src`.
        link_entries(&cargo_home, &dir.path().join("cargo"), "registry");
        link_entries(&cargo_home.join("registry"), &dir.path().join("cargo/registry"), "src");
        Self { path: path_without_protoc(dir.path()), dir, server: Server::plain().await }
    }

    /// Installs the package into an empty environment, as the documents say, and acquires a lock there.
    fn install_and_lock(&self, package: &str) {
        println!("{package}");
        let env = self.dir.path().join("env");
        let env_path = env.to_str().expect("text");
        Python::of_machine().run(["-m", "venv", "--clear", env_path]).unwrap_or_else(|why| panic!("{why:#}"));
        let python = Python::at(&env.join("bin/python"));
        let mut install = python.command();
        install.args(["-m", "pip", "--disable-pip-version-check", "install", "--no-deps", package]);
        remove_package_env(&mut install).env_remove("PROTOC").env("PATH", &self.path).current_dir("/");
        install.env("CARGO_HOME", self.dir.path().join("cargo"));
        // All builds use the same folder, so that common parts are built once.
        install.env("CARGO_TARGET_DIR", self.dir.path().join("target"));
        output_of(&mut install).unwrap_or_else(|why| panic!("{why:#}"));
        let program = &documents::blocks_of("docs/python.md", "python")[0].code;
        assert!(program.contains("client.lock("), "{program}");
        let mut run = python.command();
        run.current_dir("/").args(["-c", &program.replace("127.0.0.1:2379", &self.server.endpoint())]);
        output_of(&mut run).unwrap_or_else(|why| panic!("{why:#}"));
        let list_files = "import importlib.metadata as m; print(*m.files('gocore-etcd'))";
        let files = python.output(["-c", list_files]).expect("it is installed");
        assert!(files.contains("licenses/LICENSE"), "{files}");
        // A build from git is not distributed, so it needs no licences of third parties.
        assert!(files.contains("licenses/THIRD_PARTY_LICENSES") || package.starts_with("git"), "{files}");
    }
}

/// Creates `to` with links to all entries of `from`, except `left_out`.
fn link_entries(from: &Path, to: &Path, left_out: &str) {
    fs::create_dir(to).expect("a directory");
    for entry in fs::read_dir(from).expect("a directory").flatten().filter(|entry| entry.file_name() != left_out) {
        symlink(entry.path(), to.join(entry.file_name())).expect("linked");
    }
}

/// The PATH, where each directory with protoc is replaced by one below `scratch` that has its other programs.
fn path_without_protoc(scratch: &Path) -> OsString {
    let path = env::var_os("PATH").unwrap_or_default();
    let dirs = env::split_paths(&path).enumerate().map(|(number, dir)| {
        if !dir.join("protoc").exists() {
            return dir;
        }
        let others = scratch.join(format!("bin-{number}"));
        link_entries(&dir, &others, "protoc");
        others
    });
    env::join_paths(dirs).expect("no directory has a colon")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn the_package_installs_from_git_and_from_the_sdist_where_there_is_no_protoc() {
    needs!(Python);
    let machine = FreshMachine::new().await;
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").canonicalize().expect("the workspace");
    tokio::task::block_in_place(|| {
        machine.install_and_lock(&format!("git+file://{}#subdirectory=python", repository.display()));
        let sdist = python::sdist(machine.dir.path()).unwrap_or_else(|why| panic!("{why:#}"));
        machine.install_and_lock(sdist.to_str().expect("text"));
    });
}
