//! An installed copy of etcd-cpp-apiv3, which the user names with `--cpp-peer`.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use gocore_etcd_tests::c::{compile_if_changed, compiler};

use crate::build;

pub(crate) const NAME: &str = "etcd-cpp-apiv3";
pub(crate) const LEFT_OUT: &str = "etcd-cpp-apiv3 is left out; --cpp-peer PREFIX names an installed copy";

/// The names of its library: with only the blocking client, and with both clients.
const LIBRARIES: [&str; 2] = ["libetcd-cpp-api-core.so", "libetcd-cpp-api.so"];

pub(crate) struct CppPeer {
    include: PathBuf,
    library: PathBuf,
    pub(crate) version: String,
}

impl CppPeer {
    pub(crate) fn find(prefix: &Path) -> Result<CppPeer> {
        let prefix = prefix.canonicalize().with_context(|| format!("--cpp-peer {}", prefix.display()))?;
        let multiarch = format!("lib/{}-linux-gnu", std::env::consts::ARCH);
        let directories = ["lib", "lib64", &multiarch].map(|directory| prefix.join(directory));
        let mut candidates = directories.iter().flat_map(|directory| LIBRARIES.map(|name| directory.join(name)));
        let library = candidates
            .find(|library| library.exists())
            .with_context(|| format!("--cpp-peer: {} has no lib/{}", prefix.display(), LIBRARIES.join(" or lib/")))?;
        let version = version_beside(&library).unwrap_or_else(|| "of an unknown version".to_owned());
        Ok(CppPeer { include: prefix.join("include"), library, version })
    }

    /// Compiles our program `clients/cpp/NAME.cpp`, which uses this library.
    pub(crate) fn compile(&self, name: &str) -> Result<PathBuf> {
        let source = build::cpp_source(name);
        let program = build::directory().join(name);
        let directory = self.library.parent().context("the library has no directory")?;
        let mut compiler = compiler("g++", "gnu++17");
        compiler.args(["-O2", "-pthread", "-isystem"]).arg(&self.include).arg(&source).arg(&self.library);
        compiler.arg(format!("-Wl,-rpath,{},--disable-new-dtags", directory.display()));
        compile_if_changed(compiler, &program, &[&source, &self.library])?;
        Ok(program)
    }
}

/// The version in the library's package for CMake.
fn version_beside(library: &Path) -> Option<String> {
    let text =
        fs::read_to_string(library.with_file_name("cmake/etcd-cpp-api/etcd-cpp-api-config-version.cmake")).ok()?;
    Some(text.split_once("set(PACKAGE_VERSION \"")?.1.split_once('"')?.0.to_owned())
}
