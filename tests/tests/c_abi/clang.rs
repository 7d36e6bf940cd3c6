//! The C++ headers with clang and libc++. Where the machine lacks them, Debian's are unpacked.

use std::env::consts::ARCH;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use gocore_etcd_tests::c::{Library, STRICT, compile_if_changed};
use gocore_etcd_tests::skip::omits_long_part_outside_ci;
use gocore_etcd_tests::{Server, debian, omit_or_fail_in_ci};

use crate::fixtures::{library, program_path, programs_dir, root, run, run_successfully};

pub(crate) struct Clang {
    /// The packages that are not installed.
    tree: PathBuf,
}

impl Clang {
    /// None if the test must do without, which this reports.
    pub(crate) fn get() -> Option<&'static Self> {
        static CLANG: LazyLock<Result<Clang, String>> = LazyLock::new(|| {
            let tree = debian::unpack_together(&["clang", "libc++-dev", "libc++abi-dev"]);
            tree.map(|tree| Clang { tree }).map_err(|why| format!("{why:#}"))
        });
        let what = "C++ with clang and libc++, which must be downloaded";
        if omits_long_part_outside_ci(what) {
            return None;
        }
        CLANG.as_ref().inspect_err(|why| omit_or_fail_in_ci(what, why)).ok()
    }

    /// A file or directory below the unpacked `usr/lib/llvm-N`.
    fn unpacked(&self, path: &str) -> Option<PathBuf> {
        let directories = fs::read_dir(self.tree.join("usr/lib")).ok()?.flatten();
        let mut llvm = directories.filter(|entry| entry.file_name().to_string_lossy().starts_with("llvm-"));
        llvm.find_map(|entry| Some(entry.path().join(path)).filter(|path| path.exists()))
    }

    fn libraries(&self) -> PathBuf {
        self.tree.join(format!("usr/lib/{ARCH}-linux-gnu"))
    }

    /// The compiler, with our headers and the system's libstdc++.
    pub(crate) fn command(&self) -> Command {
        let mut clang = Command::new(self.unpacked("bin/clang++").unwrap_or_else(|| "clang++".into()));
        clang.env("LD_LIBRARY_PATH", self.libraries()).args(STRICT).arg("-I").arg(root().join("include"));
        clang
    }

    pub(crate) fn command_with_libcxx(&self) -> Command {
        let mut clang = self.command();
        clang.arg("-stdlib=libc++");
        if let Some(headers) = self.unpacked("include/c++/v1") {
            // Without linking, `-stdlib` then has no effect, and clang would warn of that.
            clang.args(["-Wno-unused-command-line-argument", "-nostdinc++", "-isystem"]).arg(headers);
        }
        clang
    }

    /// Compiles a file of the repository with these further arguments, and returns the path of the result.
    pub(crate) fn compile(&self, source: &str, args: &[&str]) -> PathBuf {
        let source = root().join(source);
        let libraries = self.libraries();
        let mut clang = self.command_with_libcxx();
        clang
            .args(["-std=c++17", "-pthread"])
            .arg(&source)
            .args(args)
            .args(["-lgocore_etcd", "-Wl,--disable-new-dtags"]);
        Library::linked(library(), programs_dir()).expect("links");
        for dir in [programs_dir(), &libraries].into_iter().chain(self.unpacked("lib").as_deref()) {
            clang.arg("-L").arg(dir).arg(format!("-Wl,-rpath,{}", dir.display()));
        }
        let program = program_path(&source, &("clang", args));
        let inputs: [&Path; 2] = [&source, &root().join("ffi/abi/symbols.txt")];
        compile_if_changed(clang, &program, &inputs).unwrap_or_else(|why| panic!("{why:#}"));
        program
    }
}

#[tokio::test]
async fn settings_in_a_struct_are_the_same_with_libcxx() {
    let Some(clang) = Clang::get() else { return };
    let server = Server::plain().await;
    for source in ["typed_settings.cpp", "typed_writes.cpp"] {
        let program = clang.compile(&format!("tests/tests/c_abi/programs/{source}"), &["-Wshadow"]);
        run(program, vec![server.endpoint()]).await;
    }
}

/// libc++ compares the addresses of types, and libstdc++ their names.
#[test]
fn an_error_from_a_library_with_hidden_symbols_is_caught_as_error() {
    let Some(clang) = Clang::get() else { return };
    let source = "tests/tests/c_abi/programs/hidden_symbols.cpp";
    let library = clang.compile(source, &["-DLIBRARY", "-fPIC", "-shared", "-fvisibility=hidden"]);
    run_successfully(Command::new(clang.compile(source, &[&library.to_string_lossy()])));
}
