//! Keeps the optional connectors in Cargo's feature resolution when a command excludes them.
//!
//! `cargo xtask test` does not compile these connectors. Without this crate, the libraries that they
//! share with the rest would get fewer features, and the next command that includes a connector
//! would rebuild most of the workspace. The crate has no tests, so `cargo test` does not build it.
