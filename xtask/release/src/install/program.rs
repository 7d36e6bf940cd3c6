//! Installs the command line program with its completions.

use std::path::{Path, PathBuf};

use anyhow::Result;

use super::Installer;
use crate::platform::Platform;
use crate::program::NAME;

/// Where bash, zsh and fish look for the completion of a program, and the content of that file. The file only asks the
/// program for the completion script, so the completion fits its version.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash-completion/completions/gocore-etcd", "eval \"$(gocore-etcd completion bash)\"\n"),
    (
        "zsh/site-functions/_gocore-etcd",
        "#compdef gocore-etcd\neval \"$(gocore-etcd completion zsh)\"\n_gocore-etcd \"$@\"\n",
    ),
    ("fish/vendor_completions.d/gocore-etcd.fish", "gocore-etcd completion fish | source\n"),
];

/// Installs the program, its completions and its licences below the prefix `to`. Returns the installed files.
///
/// # Errors
/// If a step fails; the error names it.
pub(crate) fn install_program(program: &Path, platform: Platform, to: &Path) -> Result<Vec<PathBuf>> {
    let mut target = Installer { to: to.to_owned(), lib: String::new(), installed: Vec::new() };
    target.file(program, &format!("bin/{NAME}"), 0o755)?;
    for (name, text) in COMPLETIONS {
        target.text(text, &format!("share/{name}"))?;
    }
    target.licences("gocore-etcd-cli", &platform.with_musl().triple(), &format!("share/doc/{NAME}"))?;
    Ok(target.installed)
}
