//! Built-in connectors. Those with heavy dependencies live in separate crates.

pub mod file;
