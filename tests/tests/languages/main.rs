//! Programs in different processes and languages share locks and elections. Each language has an agent, a program that
//! the tests control (`gocore_etcd_tests::agents`), and all agents use the same protocol.

mod durations;
mod exclusion;
mod fixtures;
mod leaders;
mod loss_detection;
mod readers;
mod settings;
mod unavailable;
