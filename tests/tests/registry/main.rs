//! Registrations in a real etcd: an instance stays until its owner deregisters it, and comes back if it is removed.

mod basics;
mod comes_back;
mod conflict;
mod ends;
mod health_check;
mod pause;
mod story;
