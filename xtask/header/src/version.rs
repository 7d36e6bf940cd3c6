//! The macros with the version of the workspace, which cbindgen cannot compute.

use anyhow::Result;

use crate::item::comment;

const NUMBER_COMMENT: &str = "\
The version of this header as one number for `#if`: major * 10000 + minor * 100 + patch, so 0.15.0 is 1500.
gocore_etcd_version has the version of the loaded library.";

pub(crate) fn macros() -> Result<String> {
    let major: u32 = env!("CARGO_PKG_VERSION_MAJOR").parse()?;
    let minor: u32 = env!("CARGO_PKG_VERSION_MINOR").parse()?;
    let patch: u32 = env!("CARGO_PKG_VERSION_PATCH").parse()?;
    let macros = [
        ("MAJOR", major, "The major version of this header."),
        ("MINOR", minor, "The minor version of this header."),
        ("PATCH", patch, "The patch version of this header."),
        ("NUMBER", major * 10_000 + minor * 100 + patch, NUMBER_COMMENT),
    ];
    let define = |(name, value, text)| format!("\n{}\n#define GOCORE_ETCD_VERSION_{name} {value}\n", comment(text));
    Ok(macros.map(define).concat())
}
