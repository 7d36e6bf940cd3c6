//! The promises of keys and values, tested with a real etcd. Each file contains one group of promises.

mod cluster;
mod faults;
mod keys;
mod leases;
mod leases_by_id;
mod own_layout;
mod pages;
mod previous;
mod ranges;
mod refused;
mod story;
mod together;
mod txns;
