//! The commands with which Go builds programs for the demo and the tests.

use std::path::Path;
use std::process::Command;

use crate::paths::workspace;

/// The module that builds etcd.
pub const ETCD_MODULE: &str = "tools/etcd";

/// The flags of each command that compiles. Go's cache shares a package only between commands with the same flags.
pub const FLAGS: [&str; 2] = ["-trimpath", "-gcflags=all=-dwarf=false"];

/// Runs the program `go` in a module of the workspace.
pub fn command(go: &Path, module: &str) -> Command {
    let mut command = Command::new(go);
    command.current_dir(workspace().join(module)).env_remove("GOFLAGS");
    // Without cgo no C compiler is needed.
    command.env("CGO_ENABLED", "0");
    // The compiler takes a fifth less time if it collects no garbage. Few packages reach the limit.
    command.env("GOGC", "off").env("GOMEMLIMIT", "1GiB");
    command
}

/// `go build`, without the package.
pub fn build(go: &Path, module: &str, output: &Path) -> Command {
    let mut build = command(go, module);
    // Without symbols linking is faster and the file is a third smaller.
    build.arg("build").args(FLAGS).args(["-ldflags=-s -w", "-o"]).arg(output);
    build
}
