//! The crate as a dependency of a project outside the repository, as docs/rust.md shows it.

use std::fs;
use std::process::Command;

use gocore_etcd_release::paths;
use gocore_etcd_tests::cargo::{cargo, remove_package_env};
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::{Pki, Server, ServerOptions, documents};
use tempfile::TempDir;

use crate::certificates::assert_verdicts;

/// A program that connects with `ca.pem`, and prints the error.
const PRINTS_ERROR: &str = r#"
use gocore_etcd_core::{Client, ClientConfig, TlsConfig};

#[tokio::main]
async fn main() {
    let config = ClientConfig::new(std::env::var("ETCDCTL_ENDPOINTS")).tls(TlsConfig::new().ca("ca.pem"));
    if let Err(error) = Client::connect(config).await {
        print!("{error:?}");
    }
}
"#;

struct Project(TempDir);

impl Project {
    fn new(dependencies: &str) -> Self {
        let project = Self(tempfile::tempdir().expect("a directory"));
        let package = "[package]\nname = \"elsewhere\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\n";
        fs::create_dir(project.0.path().join("src")).expect("a directory");
        project.write("Cargo.toml", package.to_owned() + dependencies);
        // With the versions, profile and folder of the workspace's build, most packages are built already.
        project.write("Cargo.lock", fs::read(paths::workspace().join("Cargo.lock")).expect("read"));
        project
    }

    fn write(&self, file: &str, content: impl AsRef<[u8]>) {
        fs::write(self.0.path().join(file), content).expect("written");
    }

    /// Builds and runs the program, which must cause no warning. Returns its output.
    async fn run(&self, program: &str, endpoint: &str) -> String {
        if fs::read_to_string(self.0.path().join("src/main.rs")).ok().as_deref() != Some(program) {
            self.write("src/main.rs", program);
        }
        let mut run = Command::new("cargo");
        remove_package_env(&mut run).current_dir(&self.0).args(["run", "--quiet"]).env("ETCDCTL_ENDPOINTS", endpoint);
        // The machine may have no protoc; the script tools/protoc provides one.
        run.env("PROTOC", paths::workspace().join("tools/protoc"));
        run.args(["--config", "profile.dev.debug=false", "--config", "profile.dev.incremental=false"]);
        run.env("CARGO_TARGET_DIR", paths::target());
        let output = tokio::process::Command::from(run).output().await.expect("cargo runs");
        let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert!(output.status.success() && !err.contains("warning"), "{out}\n{err}");
        out.into_owned()
    }
}

/// The first block of the guide in this language that contains the text.
fn block_with(language: &str, text: &str) -> String {
    let blocks = documents::blocks_of("docs/rust.md", language);
    blocks.into_iter().map(|block| block.code).find(|code| code.contains(text)).expect("the guide has such a block")
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_project_elsewhere_uses_the_crate_as_a_git_dependency() {
    let server = Server::plain().await;
    let repository = format!("file://{}", paths::workspace().display());
    let project = Project::new(&block_with("toml", "git = ").replace("https://…/gocore_etcd", &repository));
    let program = block_with("rust", "127.0.0.1:2379").replace("127.0.0.1:2379", &server.endpoint());
    assert!(project.run(&program, "").await.starts_with("written at revision "));
}

/// The workspace always has the feature `tls`, so only a project elsewhere can have this one alone.
#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn with_aws_lc_rs_alone_the_client_has_tls_and_rustls_has_one_provider() {
    let path = format!("path = {:?}", paths::workspace().join("core").display().to_string());
    let project = Project::new(&block_with("toml", "aws-lc-rs").replace("git = \"https://…/gocore_etcd\"", &path));
    let guide = block_with("rust", "install_default");
    let install = guide.lines().find(|line| line.contains("install_default")).expect("a line");
    // This panics if there are two providers. It installs one, so it comes after the client has found its own.
    let own_tls = "#[allow(deprecated)] let _builder = rustls::ClientConfig::builder();\n    println!(";
    let without_installing = guide.replace(install, "").replace("println!(", own_tls);

    let pki = Pki::new();
    project.write("client.pem", &pki.client.cert);
    project.write("client.key", &pki.client.key);
    let mutual = Server::start(ServerOptions::new().mutual_tls(&pki)).await;
    let auto = Server::start(ServerOptions::new().auto_tls()).await;
    for program in [guide, without_installing] {
        for (server, ca) in [(&mutual, pki.ca.cert_file.clone()), (&auto, auto.auto_tls_certificate())] {
            project.write("ca.pem", fs::read(ca).expect("read"));
            assert_eq!(project.run(&program, &server.endpoint()).await, "connected: true\n");
        }
    }

    if !Need::Command(&["openssl", "version"]).omits_part() {
        assert_verdicts(async |endpoint, ca| {
            project.write("ca.pem", ca);
            Some(project.run(PRINTS_ERROR, endpoint).await).filter(|error| !error.is_empty())
        })
        .await;
    }
}

/// aws-lc takes minutes to build.
#[test]
fn nothing_in_the_workspace_turns_on_aws_lc() {
    let tree = cargo(&["tree", "--locked", "--workspace", "--prefix", "none"]).output().expect("cargo runs");
    let packages = String::from_utf8_lossy(&tree.stdout);
    assert!(packages.contains("\nring v") && !packages.contains("aws-lc"), "{tree:?}");
}
