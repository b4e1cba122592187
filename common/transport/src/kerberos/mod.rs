//! The files, the sockets and the clock of SASL/GSSAPI. The crate `kerberos` decides.

mod acceptor;
mod client;
mod files;
mod kdc;
mod tickets;

use std::time::{SystemTime, UNIX_EPOCH};

pub use acceptor::Acceptor;
pub(crate) use client::Client;

/// Why this program has no Kerberos, if it has none.
pub const MISSING: Option<&str> = None;

/// In microseconds since 1970.
fn now() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(elapsed.as_micros()).unwrap_or(0)
}
