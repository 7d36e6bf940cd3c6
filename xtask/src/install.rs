//! `cargo xtask install`: installs the C library and its headers where the system's tools find them.

use std::path::{Path, PathBuf};

use gocore_etcd_release::install::{self, Binutils};
use gocore_etcd_release::library;

use crate::Outcome;

const USAGE: &str = "usage: cargo xtask install --prefix DIR [--destdir DIR] [--profile PROFILE]";

/// Builds the library (with the release profile by default) and installs it below DESTDIR + PREFIX.
pub(crate) fn run(args: &[String]) -> Outcome {
    let (mut prefix, mut staged, mut profile) = (None, None, "release");
    for pair in args.chunks(2) {
        match pair {
            [option, value] if option == "--prefix" => prefix = Some(Path::new(value)),
            [option, value] if option == "--destdir" => staged = Some(Path::new(value)),
            [option, value] if option == "--profile" => profile = value,
            _ => return Err(USAGE.to_owned()),
        }
    }
    let to = destination(prefix.ok_or(USAGE)?, staged)?;
    let library = library::build(profile)?.for_users(&Binutils::of_machine())?;
    for file in install::install(&library, &to, "lib")? {
        println!("{}", file.display());
    }
    Ok(())
}

/// The path of the prefix below the staging directory.
fn destination(prefix: &Path, staged: Option<&Path>) -> Result<PathBuf, String> {
    if !prefix.is_absolute() {
        return Err(format!("--prefix {}: must be an absolute path", prefix.display()));
    }
    let below = prefix.strip_prefix("/").unwrap_or(prefix);
    Ok(staged.map_or_else(|| prefix.to_owned(), |staged| staged.join(below)))
}
