//! Slow tests and tests of the proxy as a process.

// Each test binary uses only some of the helpers.
#[allow(dead_code)]
#[path = "../it/secured.rs"]
mod secured;
#[allow(dead_code)]
#[path = "../it/support.rs"]
mod support;

mod rest {
    mod kills;
    mod page;
    mod revoked;
}
