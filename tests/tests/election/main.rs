//! The guarantees that only elections have, tested with a real etcd. Each file contains one group of guarantees. What
//! they share with locks is tested in `tests/tests/lock`.

mod basics;
mod candidacy;
mod documented_leader;
mod fixtures;
mod observers;
mod permissions;
mod proclamations;
mod restored;
mod run;
