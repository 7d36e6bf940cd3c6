//! Runs the fuzz target that `GOCORE_ETCD_FUZZ` names. Without that variable, it writes the first inputs of each target
//! into a folder with the target's name, prints the names, and exits.

#![cfg_attr(feature = "link", no_main)]

use std::sync::LazyLock;
use std::{env, fs, process};

use gocore_etcd_core::fuzz::{TARGETS, Target};

static TARGET: LazyLock<&Target> = LazyLock::new(|| {
    let Ok(name) = env::var("GOCORE_ETCD_FUZZ") else {
        TARGETS.iter().for_each(write_seeds);
        process::exit(0)
    };
    TARGETS.iter().find(|target| target.name == name).expect("the name of a target")
});

fn write_seeds(target: &Target) {
    fs::create_dir_all(target.name).expect("a folder for the inputs");
    for (index, seed) in target.seeds.iter().enumerate() {
        fs::write(format!("{}/seed-{index}", target.name), seed).expect("a file for an input");
    }
    println!("{}", target.name);
}

libfuzzer_sys::fuzz_target!(init: { LazyLock::force(&TARGET); }, |input: &[u8]| (TARGET.run)(input));

#[cfg(not(feature = "link"))]
fn main() -> process::ExitCode {
    eprintln!("this program was built without libFuzzer: run `cargo xtask fuzz`");
    process::ExitCode::FAILURE
}
