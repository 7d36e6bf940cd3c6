//! The crate as a dependency of a project outside the repository, as docs/rust.md shows it.

use std::fs;
use std::path::Path;
use std::process::Command;

use gocore_etcd_release::paths;
use gocore_etcd_tests::cargo::remove_package_env;
use gocore_etcd_tests::{Server, documents};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_project_elsewhere_uses_the_crate_as_a_git_dependency() {
    let server = Server::plain().await;
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").canonicalize().expect("the workspace");
    let project = tempfile::tempdir().expect("a directory");
    let manifest = &documents::blocks_of("docs/rust.md", "toml")[0].code;
    let manifest = manifest.replace("https://…/gocore_etcd", &format!("file://{}", root.display()));
    let package = "[package]\nname = \"elsewhere\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\n";
    fs::write(project.path().join("Cargo.toml"), package.to_owned() + &manifest).expect("written");
    fs::create_dir(project.path().join("src")).expect("a directory");
    let program = documents::blocks_of("docs/rust.md", "rust")[0].code.replace("127.0.0.1:2379", &server.endpoint());
    fs::write(project.path().join("src/main.rs"), program).expect("written");

    let mut run = Command::new("cargo");
    remove_package_env(&mut run).current_dir(project.path()).args(["run", "--quiet"]);
    // The machine may have no protoc; the script tools/protoc provides one.
    run.env("PROTOC", root.join("tools/protoc"));
    // With the versions, profile and folder of the workspace's build, most packages are built already.
    fs::copy(root.join("Cargo.lock"), project.path().join("Cargo.lock")).expect("copied");
    run.args(["--config", "profile.dev.debug=false", "--config", "profile.dev.incremental=false"]);
    run.env("CARGO_TARGET_DIR", paths::target());
    let output = tokio::task::spawn_blocking(move || run.output()).await.expect("no panic").expect("cargo runs");
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success() && out.starts_with("written at revision "), "{out}\n{err}");
}
