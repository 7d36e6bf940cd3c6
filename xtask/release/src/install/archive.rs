//! Makes the built libraries ready for users. Removes debug symbols, and hides all symbols of the static library except
//! the functions of the header: other libraries written in Rust also contain Rust's standard library, and the linker
//! refuses a symbol that is defined twice.

use std::collections::BTreeSet;
use std::env;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::cargo::output_of;
use crate::paths::workspace;
use crate::zig::Zig;

/// The sections with LLVM bitcode, which are removed. It is of no use once the objects are combined, and tools that
/// look for bitcode fail on it.
const BITCODE: [&str; 2] = [".llvmbc", ".llvmcmd"];
/// Each function has sections of its own, so that the linker can leave it out. Their names, such as `.text.FUNCTION`,
/// take 3 MB, and no linker needs them.
const PER_FUNCTION_SECTIONS: [&str; 2] = [".text", ".gcc_except_table"];

/// The programs that work on object files.
#[derive(Clone, Debug)]
pub struct Binutils {
    ld: Vec<OsString>,
    objcopy: Vec<OsString>,
    ar: Vec<OsString>,
    /// Whether `objcopy` can rename many sections. GNU's takes minutes for those of a debug build.
    can_rename_sections: bool,
    /// Where the programs find their own libraries.
    libraries: Option<PathBuf>,
}

impl Binutils {
    /// The tools of this machine, for its own architecture. `LD`, `OBJCOPY` and `AR` in the environment select others.
    pub fn of_machine() -> Self {
        let tool = |variable: &str, default: &str| {
            let chosen = env::var_os(variable).filter(|chosen| !chosen.is_empty());
            vec![chosen.unwrap_or_else(|| OsString::from(default))]
        };
        Self {
            ld: tool("LD", "ld"),
            objcopy: tool("OBJCOPY", "objcopy"),
            ar: tool("AR", "ar"),
            can_rename_sections: false,
            libraries: None,
        }
    }

    /// The tools that come with rustup and zig, for every architecture.
    ///
    /// # Errors
    /// If rustc does not print their location.
    pub fn from_rustup_and_zig(zig: &Zig) -> Result<Self> {
        let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
        let output =
            output_of(rustc.current_dir(workspace()).args(["--print", "sysroot", "--print", "target-libdir"]))?;
        let (sysroot, libraries) = output.trim().split_once('\n').context("rustc printed no sysroot")?;
        let (sysroot, bin) = (Path::new(sysroot), Path::new(libraries).with_file_name("bin"));
        Ok(Self {
            ld: vec![bin.join("rust-lld").into(), "-flavor".into(), "gnu".into()],
            objcopy: vec![bin.join("rust-objcopy").into()],
            ar: argv_of(&zig.command("ar")),
            can_rename_sections: true,
            libraries: Some(sysroot.join("lib")),
        })
    }

    fn command(&self, argv: &[OsString]) -> Command {
        let mut command = Command::new(&argv[0]);
        command.args(&argv[1..]);
        if let Some(libraries) = &self.libraries {
            command.env("LD_LIBRARY_PATH", libraries);
        }
        command
    }
}

/// Combines the archive that cargo has built to one object in which only the functions of the header are global.
/// Returns the path of the new archive in `dir`.
///
/// # Errors
/// The output of the tool that failed.
pub(crate) fn with_only_our_symbols(archive: &Path, dir: &Path, tools: &Binutils) -> Result<PathBuf> {
    let dir_name = || dir.display().to_string();
    fs::create_dir_all(dir).with_context(dir_name)?;
    eprintln!("gocore_etcd: hiding the internal symbols of the static library ...");
    let symbols = workspace().join("ffi/abi/symbols.txt");
    let names = fs::read_to_string(&symbols).with_context(|| symbols.display().to_string())?;
    let [combined, object, map, renames_file] =
        ["combined.o", "gocore_etcd.o", "sections", "renamed"].map(|name| dir.join(name));
    let output_archive = dir.join("libgocore_etcd.a");

    // Dissolve section groups, which would otherwise be merged with those of other libraries. Unused sections stay: if
    // they were left out here, weak symbols of the system that only they use would become ordinary ones.
    let mut ld = tools.command(&tools.ld);
    ld.args(["-r", "--force-group-allocation", "-o"]).arg(&combined);
    ld.args(names.lines().map(|name| format!("--undefined={name}"))).arg(archive);
    output_of(ld.arg(format!("-Map={}", map.display())))?;
    let sections = fs::read_to_string(&map).with_context(dir_name)?;
    let arguments = if tools.can_rename_sections { rename_section_arguments(&sections) } else { String::new() };
    fs::write(&renames_file, arguments).with_context(dir_name)?;
    let mut objcopy = tools.command(&tools.objcopy);
    objcopy.arg("--strip-debug").args(BITCODE.map(|section| format!("--remove-section={section}")));
    objcopy.arg(format!("--keep-global-symbols={}", symbols.display())).arg(format!("@{}", renames_file.display()));
    objcopy.arg(&combined).arg(&object);
    output_of(&mut objcopy)?;
    // Remove the old archive, because `ar` would add to it.
    drop(fs::remove_file(&output_archive));
    output_of(tools.command(&tools.ar).arg("rcs").arg(&output_archive).arg(&object))?;
    for temporary in [combined, object, map, renames_file] {
        fs::remove_file(&temporary).with_context(dir_name)?;
    }
    Ok(output_archive)
}

/// The arguments of objcopy that give the sections of all functions the same name. `map` is the linker's list of
/// sections.
fn rename_section_arguments(map: &str) -> String {
    let sections: BTreeSet<_> = map.split_whitespace().filter(|word| word.starts_with('.')).collect();
    let rename_argument = |section: &str| {
        let name = PER_FUNCTION_SECTIONS
            .into_iter()
            .find(|name| section.strip_prefix(name).is_some_and(|rest| rest.starts_with('.')))?;
        Some(format!("--rename-section={section}={name}\n"))
    };
    sections.into_iter().filter_map(rename_argument).collect()
}

/// Copies the shared library into `dir`, without the names and line numbers that only a debugger reads.
///
/// # Errors
/// The output of the tool that failed.
pub(crate) fn without_debug_symbols(shared: &Path, dir: &Path, tools: &Binutils) -> Result<PathBuf> {
    fs::create_dir_all(dir).with_context(|| dir.display().to_string())?;
    let stripped = dir.join("libgocore_etcd.so");
    output_of(tools.command(&tools.objcopy).arg("--strip-unneeded").arg(shared).arg(&stripped))?;
    Ok(stripped)
}

fn argv_of(command: &Command) -> Vec<OsString> {
    std::iter::once(command.get_program()).chain(command.get_args()).map(OsString::from).collect()
}
