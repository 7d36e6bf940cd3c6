//! Builds the Python package as a wheel and installs it into an empty environment, as users do.
//!
//! The tools (maturin, pytest, …) are installed once, in a virtual environment below `target/python/`, with the
//! versions from `python/tools.txt`. The demo needs only maturin, so the others follow when something asks for them.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, anyhow};

use crate::build_cache::build_if_changed;
use crate::paths;

mod etcd3;
mod newest;
mod packages;

pub use etcd3::etcd3_wheel;
pub use packages::{create_wheels_dir, portable_wheels, sdist, wheel, wheel_for};

/// The files that determine the content of the wheel.
const SOURCES: [&str; 9] = [
    "Cargo.toml",
    "Cargo.lock",
    "core",
    "python/Cargo.toml",
    "python/pyproject.toml",
    "python/README.md",
    "python/gocore_etcd",
    "python/src",
    "python/tools.txt",
];

const TOOLS: &str = include_str!("../../../python/tools.txt");
const ORIGINAL_ETCD3: &str = include_str!("../../../python/tests/etcd3_api/original.txt");
/// The compiler zig, which links for every Linux, and the wrapper with which cargo uses it.
const ZIG: &str = "ziglang==0.17.1\ncargo-zigbuild==0.24.1\n";

/// The path of a Python interpreter, from the machine or from a virtual environment.
#[derive(Clone, Debug)]
pub struct Python(PathBuf);

impl Python {
    /// The machine's `python3`, or `$GOCORE_ETCD_PYTHON`.
    pub fn of_machine() -> Self {
        Self(env::var_os("GOCORE_ETCD_PYTHON").map_or_else(|| PathBuf::from("python3"), PathBuf::from))
    }

    /// The interpreter at this path.
    pub fn at(path: &Path) -> Self {
        Self(path.to_owned())
    }

    /// The path of the interpreter, or its name on PATH.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Other supported interpreters on this machine, one per version, from PATH and from pyenv.
    pub fn other_versions() -> Vec<Self> {
        let version = |python: &Python| python.output(["-c", "import sys, venv; print(sys.version_info[:2])"]).ok();
        let pyenv = env::var_os("PYENV_ROOT").map(PathBuf::from);
        let pyenv = pyenv.or_else(|| Some(PathBuf::from(env::var_os("HOME")?).join(".pyenv")));
        let pyenv = pyenv.and_then(|root| fs::read_dir(root.join("versions")).ok()).into_iter().flatten().flatten();
        let bin_dirs: Vec<_> =
            std::iter::once(PathBuf::new()).chain(pyenv.map(|entry| entry.path().join("bin"))).collect();
        let mut known = vec![version(&Self::of_machine())];
        let mut others = Vec::new();
        for minor in 11..20 {
            for bin_dir in &bin_dirs {
                let python = Self(bin_dir.join(format!("python3.{minor}")));
                let version = version(&python);
                if version.is_some() && !known.contains(&version) {
                    known.push(version);
                    others.push(python);
                }
            }
        }
        others
    }

    /// The interpreter of the environment with the tools. Installs them from PyPI if necessary.
    ///
    /// # Errors
    /// If a step fails; the error names it.
    pub fn with_tools() -> Result<Self> {
        let python = Self::with_maturin()?;
        let list = python_work_dir()?.join("tools/requirements.txt");
        build_if_changed(&list, &[""; 0], TOOLS, || {
            eprintln!("gocore_etcd: installing python/tools.txt from PyPI, once ...");
            python.install_requirements(&list, TOOLS)
        })?;
        Ok(python)
    }

    /// The same interpreter as [`Python::with_tools`], but the tools other than maturin may be missing.
    fn with_maturin() -> Result<Self> {
        let maturin = TOOLS.lines().find(|line| line.starts_with("maturin==")).context("tools.txt has no maturin")?;
        let venv_dir = python_work_dir()?.join("tools");
        let python = Self(venv_dir.join("bin/python"));
        // It starts empty after each change of the list, so that a removed tool does not stay.
        build_if_changed(&venv_dir, &[""; 0], TOOLS, || {
            eprintln!("gocore_etcd: installing {maturin} from PyPI, once ...");
            Self::of_machine().run(["-m", "venv", "--clear", &venv_dir.to_string_lossy()])?;
            python.install_requirements(&venv_dir.join("maturin.txt"), maturin)
        })?;
        Ok(python)
    }

    /// The interpreter of an environment with the package and the tools. Builds and installs the package again if a
    /// source has changed.
    ///
    /// # Errors
    /// If a step fails; the error names it.
    pub fn with_package() -> Result<Self> {
        Self::with_tools()?;
        Self::with_package_only()
    }

    /// The same interpreter as [`Python::with_package`], for programs that import none of the tools.
    ///
    /// # Errors
    /// If a step fails; the error names it.
    pub fn with_package_only() -> Result<Self> {
        let (dir, machine) = (python_work_dir()?, Self::of_machine());
        let (venv_dir, out) = (dir.join("package"), dir.join("wheel"));
        let version = machine.output(["-c", "import sys; print(sys.executable, sys.version)"])?;
        build_if_changed(&venv_dir, &SOURCES, &version, || {
            eprintln!("gocore_etcd: building the Python package ...");
            // Remove the previous wheel, so that the directory contains only one.
            let _ = fs::remove_dir_all(&out);
            machine.install_package(&wheel("dev", &out)?, &venv_dir).map(drop)
        })?;
        Ok(Self(venv_dir.join("bin/python")))
    }

    /// The interpreter of an environment with the compiler zig (100 MB) and cargo-zigbuild. Installs it from PyPI if
    /// necessary.
    ///
    /// # Errors
    /// If a step fails; the error names it.
    pub fn with_zig() -> Result<Self> {
        Self::with_requirements("zig", ZIG)
    }

    /// The interpreter of an environment with python-etcd3. Installs it from PyPI if necessary.
    ///
    /// # Errors
    /// If a step fails; the error names it.
    pub fn with_original_etcd3() -> Result<Self> {
        Self::with_requirements("original-etcd3", ORIGINAL_ETCD3)
    }

    /// The interpreter of the environment `name`, with exactly these packages: the text of a requirements file that
    /// names every version. Installs them from PyPI if necessary.
    ///
    /// # Errors
    /// If a step fails; the error names it.
    pub fn with_requirements(name: &str, requirements: &str) -> Result<Self> {
        let venv_dir = python_work_dir()?.join(name);
        let python = Self(venv_dir.join("bin/python"));
        build_if_changed(&venv_dir, &[""; 0], requirements, || {
            eprintln!("gocore_etcd: installing the environment `{name}` from PyPI, once ...");
            Self::of_machine().run(["-m", "venv", "--clear", &venv_dir.to_string_lossy()])?;
            python.install_requirements(&venv_dir.join("requirements.txt"), requirements)
        })?;
        Ok(python)
    }

    /// Writes the requirements to the file `list`, and installs them without their dependencies.
    fn install_requirements(&self, list: &Path, requirements: &str) -> Result<()> {
        fs::write(list, requirements).with_context(|| list.display().to_string())?;
        // Most of their modules are never imported, and compiling all takes longer than the installation itself.
        let install = ["-m", "pip", "--quiet", "--disable-pip-version-check", "install", "--no-deps", "--no-compile"];
        self.run(install.into_iter().chain(["-r", &list.to_string_lossy()]))
    }

    /// What this interpreter lacks to build and run the package; None if nothing is missing.
    pub fn missing_requirement(&self) -> Option<String> {
        let name = self.0.display();
        let probe = "import sys, venv, ensurepip; print(sys.version_info >= (3, 11), sys.version.split()[0])";
        match self.output(["-c", probe]).as_deref().map(str::trim) {
            Err(_) => Some(format!("there is no {name} with venv")),
            Ok(output) => match output.strip_prefix("False ") {
                Some(version) => Some(format!("{name} is {version}, older than 3.11")),
                None => Self::with_maturin().err().map(|why| {
                    format!(
                        "its tools could not be installed from PyPI: {}",
                        format!("{why:#}").lines().last().unwrap_or_default()
                    )
                }),
            },
        }
    }

    /// Creates an environment in `dir`, installs this wheel or sdist into it, and makes pytest available.
    ///
    /// # Errors
    /// If a step fails; the error names it.
    pub fn install(&self, package: &Path, dir: &Path) -> Result<Self> {
        Self::with_tools()?;
        self.install_package(package, dir)
    }

    /// As [`Python::install`], but the environment has the tools only once [`Python::with_tools`] has installed them.
    fn install_package(&self, package: &Path, dir: &Path) -> Result<Self> {
        let (venv_dir, package) = (dir.to_string_lossy(), package.to_string_lossy());
        self.run(["-m", "venv", "--clear", "--without-pip", &venv_dir])?;
        let python = Self(dir.join("bin/python"));
        let tools = Self::with_maturin()?;
        let interpreter = python.0.to_string_lossy().into_owned();
        let quiet = ["-m", "pip", "--quiet", "--disable-pip-version-check", "--python", &interpreter];
        tools.run(quiet.into_iter().chain(["install", "--no-index", "--no-deps", &package]))?;
        python.add_tools()?;
        Ok(python)
    }

    /// Appends the tools' packages to the search path, so that the environment's own packages have precedence.
    fn add_tools(&self) -> Result<()> {
        let site = "import site; print(site.getsitepackages()[0])";
        let (own_site, tools_site) = (self.output(["-c", site])?, Self::with_maturin()?.output(["-c", site])?);
        Ok(fs::write(Path::new(own_site.trim()).join("tools.pth"), tools_site)?)
    }

    /// A command that runs this interpreter, without the environment variables that change Python's search path or
    /// turn off its bytecode cache.
    pub fn command(&self) -> Command {
        let mut command = Command::new(&self.0);
        command.env_remove("PYTHONPATH").env_remove("PYTHONHOME").env_remove("PYTHONDONTWRITEBYTECODE");
        command.stdin(Stdio::null());
        command
    }

    /// Runs the interpreter and discards its output.
    ///
    /// # Errors
    /// If it fails, with its output on stderr.
    pub fn run<'a>(&self, args: impl IntoIterator<Item = &'a str>) -> Result<()> {
        self.output(args).map(drop)
    }

    /// Runs the interpreter and returns its output.
    ///
    /// # Errors
    /// If it fails, with its output on stderr.
    pub fn output<'a>(&self, args: impl IntoIterator<Item = &'a str>) -> Result<String> {
        let mut command = self.command();
        command.args(args);
        let output = command.output().with_context(|| self.0.display().to_string())?;
        if output.status.success() {
            return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
        }
        Err(anyhow!("{command:?}: {}\n{}", output.status, String::from_utf8_lossy(&output.stderr)))
    }
}

fn python_work_dir() -> Result<PathBuf> {
    let dir = paths::target().join("python");
    fs::create_dir_all(&dir).with_context(|| dir.display().to_string())?;
    Ok(dir)
}
