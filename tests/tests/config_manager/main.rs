//! Configuration from files and from etcd, as programs, editors and operators change it.

mod bridge;
mod cache;
mod cached_writes;
mod custom;
mod denial;
mod enums;
mod etcd;
mod expansion;
mod file_writers;
mod files;
mod fixtures;
mod flags;
mod late_refusal;
mod lists;
mod manager;
mod names;
mod overlays;
mod passed_over;
mod process;
mod reports;
mod serde_oracle;
mod set;
mod similar_names;
mod typed;
mod untyped;
mod without_defaults;
