//! Configurations in a real etcd: a saved document is read as a whole, and a failed save changes nothing.

mod conflicts;
mod faults;
mod fixtures;
mod history;
mod limits;
mod routes;
mod saving;
mod together;
mod watching;
