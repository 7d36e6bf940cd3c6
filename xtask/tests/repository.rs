//! `tools/set-repository`, on copies of the files that it changes.

use std::fs;
use std::process::Command;

use gocore_etcd_release::paths::workspace;

const ADDRESS: &str = "https://git.example/owner/name";
const CHANGED: [&str; 12] = [
    "core/Cargo.toml",
    "core/common/Cargo.toml",
    "core/settings/Cargo.toml",
    "xtask/release/Cargo.toml",
    "python/pyproject.toml",
    "xtask/docs/mkdocs.yml",
    "README.md",
    "core/README.md",
    "python/README.md",
    "docs/reference/c-building.md",
    "docs/installing.md",
    "docs/rust.md",
];

#[test]
fn the_address_reaches_the_metadata_and_the_links() {
    let copy = tempfile::tempdir().expect("a directory");
    for file in CHANGED.into_iter().chain(["Cargo.toml"]) {
        let to = copy.path().join(file);
        fs::create_dir_all(to.parent().expect("a parent")).expect("created");
        fs::copy(workspace().join(file), to).expect("copied");
    }
    let run = |address| {
        Command::new(workspace().join("tools/set-repository"))
            .arg(address)
            .current_dir(&copy)
            .output()
            .expect("it runs")
    };
    assert_eq!(run("owner/name").status.code(), Some(2));
    let output = run(ADDRESS);
    assert!(output.status.success(), "{output:?}");
    for file in CHANGED {
        let text = fs::read_to_string(copy.path().join(file)).expect("read");
        assert!(text.contains(ADDRESS) && !text.contains("https://…") && !text.contains("](docs/"), "{file}:\n{text}");
    }
    for page in ["README.md", "docs/installing.md"] {
        let text = fs::read_to_string(copy.path().join(page)).expect("read");
        assert!(!text.contains("published yet") && !text.contains("packages yet"), "{page}:\n{text}");
    }
    let front_page = fs::read_to_string(copy.path().join("core/README.md")).expect("read");
    assert!(front_page.split("](").skip(1).all(|link| link.starts_with(ADDRESS)), "{front_page}");
    assert_eq!(run(ADDRESS).status.code(), Some(1), "a second run would repeat keys");
}
