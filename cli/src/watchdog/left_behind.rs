//! Names the processes that a command has left running.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use super::tree::{descendants, has_own_proc};

/// How many processes a message names.
const MAX_NAMED: usize = 10;

/// The names of a few programs that run below this process and can be signalled. Daemons are omitted, which have a
/// session of their own: tools such as ssh and gpg start them only for later calls. So is what reads from a daemon's
/// pipe, as ssh's proxy does.
pub(super) fn names() -> Vec<String> {
    // SAFETY: plain system calls; 0 is no signal.
    let (ours, daemons): (Vec<i32>, Vec<i32>) = unsafe {
        let found = descendants().into_iter().filter(|pid| libc::kill(*pid, 0) == 0);
        found.partition(|pid| libc::getsid(*pid) == libc::getsid(0))
    };
    let pipes_of_daemons: BTreeSet<_> = daemons.into_iter().flat_map(pipes).collect();
    let serves_daemon = |pid: &i32| input(*pid).is_some_and(|input| pipes_of_daemons.contains(&input));
    let names: BTreeSet<_> = ours.into_iter().filter(|pid| !serves_daemon(pid)).take(MAX_NAMED).map(name).collect();
    names.into_iter().collect()
}

/// Without its arguments, which may contain secrets.
fn name(pid: i32) -> String {
    let name = proc_path(pid, "comm").and_then(|path| fs::read_to_string(path).ok());
    name.map_or_else(|| format!("process {pid}"), |name| name.trim_end().to_owned())
}

fn input(pid: i32) -> Option<PathBuf> {
    fs::read_link(proc_path(pid, "fd/0")?).ok()
}

/// The open pipes and sockets of a process. Unlike files, they have no absolute path.
fn pipes(pid: i32) -> impl Iterator<Item = PathBuf> {
    let descriptors = proc_path(pid, "fd").and_then(|path| fs::read_dir(path).ok()).into_iter().flatten().flatten();
    descriptors.filter_map(|descriptor| fs::read_link(descriptor.path()).ok()).filter(|target| target.is_relative())
}

fn proc_path(pid: i32, name: &str) -> Option<String> {
    has_own_proc().then(|| format!("/proc/{pid}/{name}"))
}
