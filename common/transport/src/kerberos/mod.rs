//! I/O and clock access for SASL/GSSAPI. The logic is in the `kerberos` crate.

mod acceptor;
mod client;
mod files;
mod kdc;
mod tickets;

use std::time::{SystemTime, UNIX_EPOCH};

pub use acceptor::Acceptor;
pub(crate) use client::Client;

/// Reason that Kerberos is unavailable in this build, if it is.
pub const MISSING: Option<&str> = None;

/// Returns microseconds since the Unix epoch.
fn now() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(elapsed.as_micros()).unwrap_or(0)
}
