//! Registrations in a real etcd: a service instance stays until its owner deregisters it, and comes back if it is
//! removed.

mod basics;
mod closing_many;
mod conflict;
mod deregistration;
mod fixtures;
mod frozen_leader;
mod health_check;
mod pause;
mod reregistration;
mod restored;
