//! The promises of service discovery, tested with a real etcd. Each file contains one group of promises.

mod fixtures;
mod listing;
mod view;
mod watch;
