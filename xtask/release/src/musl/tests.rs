use std::fs;

use super::*;
use crate::cargo::{cargo, output_of};

/// rustc only prints its configuration, so the test needs no standard library and no linker for musl.
#[test]
fn cargo_builds_a_shared_library_for_musl_and_keeps_the_flags_of_the_user() {
    const TARGET: &str = "x86_64-unknown-linux-musl";
    for (target, variables) in [
        (ANY_TARGET, &[][..]),
        (TARGET, &[]),
        (ANY_TARGET, &[("RUSTFLAGS", "--cfg of_user")]),
        (ANY_TARGET, &[("CARGO_ENCODED_RUSTFLAGS", "")]),
        (ANY_TARGET, &[("CARGO_ENCODED_RUSTFLAGS", "--cfg\x1fof_user"), ("RUSTFLAGS", "ignored")]),
    ] {
        let dir = tempfile::tempdir().expect("a directory");
        let manifest = "[package]\nname = 'empty'\nedition = '2024'\n[lib]\npath = 'lib.rs'\ncrate-type = ['cdylib']";
        fs::write(dir.path().join("Cargo.toml"), manifest).expect("written");
        fs::write(dir.path().join("lib.rs"), "").expect("written");
        let mut build = cargo(&["rustc", "--target", TARGET, "--target-dir", "target"]);
        build.current_dir(&dir).env_remove("RUSTFLAGS").env_remove("CARGO_ENCODED_RUSTFLAGS");
        build.envs(variables.iter().copied());
        add_flags(&mut build, target, |name| variables.iter().find(|set| set.0 == name).map(|set| set.1.into()));

        let printed = output_of(build.args(["--", "--print", "cfg"])).unwrap_or_else(|why| panic!("{why:#}"));
        assert!(printed.contains("musl") && !printed.contains("crt-static"), "{variables:?}: {printed}");
        let has_own_flag = variables.iter().any(|(_, flags)| flags.contains("of_user"));
        assert_eq!(printed.contains("of_user"), has_own_flag, "{variables:?}: {printed}");
    }
}
