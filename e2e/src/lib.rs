//! Support for end-to-end tests, which run the `vltava` binary as users do.
//!
//! Each directory in `tests` is a suite that `cargo xtask test --all` runs with the binary and the
//! servers that it needs. Plain `cargo test` does not select them. `cluster` has the scripts that
//! create a kind cluster.
//!
//! This crate depends on no product crate, so the tests observe only what a user can.

pub mod admin;
pub mod brokers;
pub mod dashboard;
pub mod database;
pub mod delivery;
pub mod disk;
pub mod duckdb;
pub mod event_time;
pub mod kubectl;
pub mod lake;
pub mod link;
pub mod monitor;
pub mod node;
pub mod orders;
pub mod placement;
pub mod platform;
pub mod postgres;
pub mod process;
pub mod realm;
pub mod report;
pub mod s3;
pub mod scenario;
pub mod search;
pub mod text;
pub mod transcript;
pub mod users;
pub mod verify;
pub mod vltava;
pub mod volume;
pub mod wait;
pub mod warnings;

pub use test_install as install;
