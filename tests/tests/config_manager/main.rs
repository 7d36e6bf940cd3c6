//! Configuration from files and from etcd, as programs, editors and operators change it.

mod away;
mod both;
mod bridge;
mod enums;
mod etcd;
mod files;
mod flags;
mod manager;
mod place;
mod story;
mod untyped;
