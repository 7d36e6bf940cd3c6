//! Runs `gocore-etcd` as users type it, with a real etcd.

#![cfg(target_os = "linux")]

mod certificates;
mod check;
mod completion;
mod config;
mod jobs;
mod lead;
mod locks;
mod reading;
mod recipes;
mod register;
mod schedule;
mod shell;
mod signals;
mod takeover;
mod test_server;
mod text;
mod unattended;
mod unavailable;
mod unlock;
mod usage;
mod waiting_jobs;
