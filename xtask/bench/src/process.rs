//! The processor time, memory and descriptors of a process.

use std::fs;
use std::io;
use std::time::Duration;

use anyhow::{Context, Result};

/// The processor time that all threads of a process have used so far.
#[cfg(target_os = "linux")]
pub(crate) fn cpu_time(id: u32) -> Result<Duration> {
    let (mut clock, mut time) = (0, libc::timespec { tv_sec: 0, tv_nsec: 0 });
    // SAFETY: both calls write only to the variables that they are given.
    let read = unsafe {
        match libc::clock_getcpuclockid(id as libc::pid_t, &mut clock) {
            0 if libc::clock_gettime(clock, &mut time) == 0 => Ok(()),
            0 => Err(io::Error::last_os_error()),
            error => Err(io::Error::from_raw_os_error(error)),
        }
    };
    read.with_context(|| format!("the processor time of {id}"))?;
    Ok(Duration::new(time.tv_sec as u64, time.tv_nsec as u32))
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn cpu_time(id: u32) -> Result<Duration> {
    anyhow::bail!("the processor time of {id}: measured on Linux only")
}

/// The resident memory of a process, in bytes.
pub(crate) fn memory(id: u32) -> Result<u64> {
    bytes_in_status(id, "VmRSS:")
}

/// The most resident memory that a process has had, in bytes.
pub(crate) fn peak_memory(id: u32) -> Result<u64> {
    bytes_in_status(id, "VmHWM:")
}

fn bytes_in_status(id: u32, label: &str) -> Result<u64> {
    let path = format!("/proc/{id}/status");
    let status = fs::read_to_string(&path).with_context(|| path.to_string())?;
    let kilobytes = status.lines().find_map(|line| line.strip_prefix(label)?.trim().strip_suffix(" kB")?.parse().ok());
    kilobytes.map(|kilobytes: u64| kilobytes * 1024).with_context(|| format!("{path}: no {label}"))
}

/// The number of sockets that a process has open.
pub(crate) fn sockets(id: u32) -> Result<usize> {
    let path = format!("/proc/{id}/fd");
    let targets = fs::read_dir(&path).context(path)?.flatten().filter_map(|entry| fs::read_link(entry.path()).ok());
    Ok(targets.filter(|target| target.to_string_lossy().starts_with("socket:")).count())
}

/// Lets this process open as many descriptors as it may, as Go's runtime does.
pub(crate) fn raise_descriptor_limit() -> Result<()> {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: both calls use only the values that they are given.
    let is_raised = unsafe {
        libc::getrlimit(libc::RLIMIT_NOFILE, &mut limit) == 0
            && libc::setrlimit(libc::RLIMIT_NOFILE, &libc::rlimit { rlim_cur: limit.rlim_max, ..limit }) == 0
    };
    if is_raised { Ok(()) } else { Err(io::Error::last_os_error()).context("the limit of descriptors") }
}
