//! The proxy as a process, and what takes too long for the quick tests.

// Each binary uses a part of them.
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
