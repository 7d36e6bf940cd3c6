//! The guarantees of keys and values, tested with a real etcd. Each file contains one group of guarantees.

mod abandoned_grants;
mod batching;
mod cluster;
mod faults;
mod fixtures;
mod guards;
mod invalid_arguments;
mod keys;
mod late_writes;
mod leases;
mod leases_by_id;
mod own_layout;
mod pages;
mod previous;
mod ranges;
mod refused_txns;
mod serializable;
mod sorted_and_filtered;
mod txns;
