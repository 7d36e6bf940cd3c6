//! A clone that was moved with its `target/` works on itself.

use std::fs;
use std::path::Path;

use gocore_etcd_release::cargo::{cargo, output_of};
use gocore_etcd_release::paths::workspace;

/// Writes a workspace with our configuration of cargo, and a program that prints the result of our `workspace()`.
fn write_small_clone(root: &Path) {
    for file in [".cargo/config.toml", "Cargo.lock", "xtask/release/src/paths.rs"] {
        let to = root.join(file);
        fs::create_dir_all(to.parent().expect("a parent")).expect("created");
        fs::copy(workspace().join(file), to).expect("copied");
    }
    for (file, text) in [
        ("Cargo.toml", "[workspace]\nresolver = '3'\nmembers = ['xtask/release']"),
        ("xtask/release/Cargo.toml", "[package]\nname = 'xtask'\nedition = '2024'\n[dependencies]\nlibc = '0.2'"),
        ("xtask/release/src/main.rs", r#"mod paths; fn main() { print!("{}", paths::workspace().display()) }"#),
    ] {
        fs::write(root.join(file), text).expect("written");
    }
}

fn assert_finds_itself(root: &Path) {
    let mut xtask = cargo(&["--offline", "xtask"]);
    xtask.current_dir(root).env("CARGO_TARGET_DIR", "target");
    assert_eq!(Path::new(&output_of(&mut xtask).unwrap_or_else(|why| panic!("{why:#}"))), root);
}

#[test]
fn xtask_works_on_the_clone_in_which_it_runs() {
    let dir = tempfile::tempdir().expect("a directory");
    let [original, moved] = ["original", "moved"].map(|name| dir.path().canonicalize().expect("exists").join(name));
    write_small_clone(&original);
    assert_finds_itself(&original);
    fs::rename(&original, &moved).expect("moved");
    assert_finds_itself(&moved);
}
