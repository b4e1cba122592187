//! `cargo xtask test` knows these tests by the name of their module, and runs them in the background.

mod simulated;
