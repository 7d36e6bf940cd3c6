//! The guarantees of service discovery, tested with a real etcd. Each file contains one group of guarantees.

mod fixtures;
mod listing;
mod pages;
mod view;
mod watch;
