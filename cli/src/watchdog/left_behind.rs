//! Names the processes that a command has left running.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use rustix::process::{Pid, test_kill_process};

use super::tree::{descendants, has_own_proc};

/// How many processes a message names.
const MAX_NAMED: usize = 10;

/// The names of a few programs that run below this process and can be signalled. Daemons are omitted, which have a
/// session of their own: tools such as ssh and gpg start them only for later calls. So is what reads from a daemon's
/// pipe, as ssh's proxy does.
pub(super) fn names() -> Vec<String> {
    let can_be_signalled = |pid: &i32| Pid::from_raw(*pid).is_some_and(|pid| test_kill_process(pid).is_ok());
    // SAFETY: plain system calls. Not those of rustix, which cannot return the 0 of a session outside our PID namespace.
    let is_in_our_session = |pid: &i32| unsafe { libc::getsid(*pid) == libc::getsid(0) };
    let (ours, daemons): (Vec<_>, Vec<_>) =
        descendants().into_iter().filter(can_be_signalled).partition(is_in_our_session);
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
