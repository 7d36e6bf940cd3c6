//! Lets cargo build shared libraries for musl. By default, Rust links musl into everything, and cargo then builds no
//! shared library: such a library must use the musl of the program that loads it.

use std::env;
use std::ffi::OsString;
use std::process::Command;

/// maturin sets the same flags, so both share what they build.
const FLAGS: [&str; 2] = ["-C", "target-feature=-crt-static"];

/// The variables that replace the flags of cargo's configuration, in cargo's order of precedence, with their separators.
const FLAG_VARIABLES: [(&str, &str); 2] = [("CARGO_ENCODED_RUSTFLAGS", "\x1f"), ("RUSTFLAGS", " ")];

/// The key of all targets with musl in cargo's configuration.
pub(crate) const ANY_TARGET: &str = "'cfg(target_env = \"musl\")'";

/// Makes a cargo command link musl dynamically. `target` is the one that it builds for, or [`ANY_TARGET`].
pub(crate) fn link_dynamically(cargo: &mut Command, target: &str) {
    add_flags(cargo, target, env::var_os);
}

/// Cargo reads flags from only one place, so ours are added where the user has put theirs.
fn add_flags(cargo: &mut Command, target: &str, variable: impl Fn(&'static str) -> Option<OsString>) {
    for (name, separator) in FLAG_VARIABLES {
        if let Some(mut flags) = variable(name) {
            if !flags.is_empty() {
                flags.push(separator);
            }
            flags.push(FLAGS.join(separator));
            cargo.env(name, flags);
            return;
        }
    }
    cargo.args(["--config", &format!("target.{target}.rustflags={FLAGS:?}")]);
}

#[cfg(test)]
mod tests;
