//! The guarantees that locks and elections share, because they have one implementation
//! (`core/src/coordination/lock_queue`). Most tests run for both, see `lock_or_election.rs`. What only elections have is
//! tested in `tests/tests/election`.
//!
//! A contender is a key in the queue of a lock or election. A session is the lease that a client's contenders share. A
//! call is "warm" if its session already exists, and "cold" if it must create one.

mod basics;
mod busy_programs;
mod cancel;
mod close;
mod cluster;
mod etcd_tools;
mod exclusion;
mod fixtures;
mod foreign;
mod job_host;
mod job_steering;
mod job_stops;
mod jobs;
mod lock_or_election;
mod lost_response;
mod margin;
mod no_space;
mod operators;
mod restarts;
mod restored;
mod restored_by_etcdutl;
mod restored_names;
mod running_work;
mod schedule;
mod shared;
mod unavailable;
mod unnoticed;
