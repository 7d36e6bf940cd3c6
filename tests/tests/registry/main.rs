//! Registrations in a real etcd: an instance stays until its owner deregisters it, and comes back if it is removed.

mod basics;
mod conflict;
mod deregistration;
mod fixtures;
mod health_check;
mod pause;
mod reregistration;
