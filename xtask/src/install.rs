//! `cargo xtask install`: installs the C library and its headers where the system's tools find them.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use gocore_etcd_release::install::{self, Binutils};
use gocore_etcd_release::library;

#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Options {
    /// Where the files will be used, such as /usr/local
    #[arg(long, value_name = "DIR")]
    prefix: PathBuf,
    /// Put the prefix below this directory
    #[arg(long, value_name = "DIR")]
    destdir: Option<PathBuf>,
    /// The profile of cargo. `dist` takes longer to build, and is smaller and faster. `dev` is unoptimized, and shares
    /// its build with the demo and the tests
    #[arg(long, default_value = "release")]
    profile: String,
    /// With the profile `dev`, build only the library, without sharing the build
    #[arg(long)]
    library_only: bool,
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let to = destination(&options.prefix, options.destdir.as_deref())?;
    let library = match options.profile.as_str() {
        "dev" if !options.library_only => library::of_workspace()?,
        profile => library::build(profile)?,
    };
    let library = library.stripped(&Binutils::of_machine())?;
    for file in install::install(&library, &to, "lib")? {
        println!("{}", file.display());
    }
    Ok(())
}

/// The path of the prefix below the staging directory.
fn destination(prefix: &Path, staging_dir: Option<&Path>) -> Result<PathBuf> {
    ensure!(prefix.is_absolute(), "--prefix {}: must be an absolute path", prefix.display());
    let below = prefix.strip_prefix("/").unwrap_or(prefix);
    Ok(staging_dir.map_or_else(|| prefix.to_owned(), |staging_dir| staging_dir.join(below)))
}
