//! The promises of the C library, tested by programs in C and C++ with the header, the built library and a real etcd.
//! Each file contains one group of promises.

#![cfg(target_os = "linux")]

mod asan;
mod asio;
mod bundles;
mod clang;
mod classes;
mod docs;
mod documented_watches;
mod every_call;
mod examples;
mod fixtures;
mod formats;
mod header;
mod install;
mod libuv;
mod manager_async;
mod misuse;
mod parse;
mod programs;
mod readme;
mod structs;
mod tsan;
