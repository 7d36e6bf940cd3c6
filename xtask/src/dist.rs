//! `cargo xtask dist`: builds everything that a release consists of.

use std::path::PathBuf;

use anyhow::Result;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use gocore_etcd_release::platform::Platform;
use gocore_etcd_release::{dist, paths};

#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Options {
    /// The profile of cargo
    #[arg(long, default_value = dist::PROFILE)]
    profile: String,
    /// Where to put the files. Other files in it stay [default: target/artifacts]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Only these platforms
    #[arg(value_parser = platform_parser())]
    platforms: Vec<Platform>,
}

pub(crate) fn platform_parser() -> impl TypedValueParser<Value = Platform> {
    PossibleValuesParser::new(Platform::ALL.map(Platform::name)).try_map(|name| Platform::named(&name).ok_or("unknown"))
}

pub(crate) fn run(options: Options) -> Result<()> {
    // Not `dist`: cargo builds the profile of that name there.
    let out = options.out.unwrap_or_else(|| paths::target().join("artifacts"));
    let platforms = if options.platforms.is_empty() { &Platform::ALL[..] } else { &options.platforms };
    for file in dist::make(platforms, &options.profile, &out)? {
        println!("{}", file.display());
    }
    Ok(())
}
