//! Keeps the features of the libraries the same in every command, so that each is compiled once.
//!
//! `cargo xtask test` excludes the optional components. Without this crate, the libraries that they
//! share with the rest would get fewer features than in `cargo run`, and Cargo would rebuild most of
//! the workspace. The crate has no tests, so `cargo test` does not build it.
