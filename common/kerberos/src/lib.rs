//! Kerberos 5 (RFC 4120) as the SASL mechanism GSSAPI (RFC 4121, RFC 4752), for brokers and for
//! clients.
//!
//! | module | purpose |
//! |---|---|
//! | `acceptor`, `negotiation`, `replays` | broker-side authentication and the replay cache |
//! | `initiator`, `kdc` | client-side authentication and ticket requests |
//! | `keytab`, `conf` | the contents of a keytab and of `krb5.conf` |
//! | `messages`, `wrap`, `encoding` | shared messages and their DER encoding |
//! | `name`, `key` | a principal's name; a key with the ciphers of `picky-krb` |
//!
//! This crate uses no I/O, threads or clock. Time is a parameter, in microseconds since the Unix
//! epoch.
//!
//! No input causes a panic or a disproportionate allocation. No `Debug` or `Display` output
//! contains a key.

mod acceptor;
mod conf;
mod encoding;
mod error;
mod initiator;
mod kdc;
mod key;
mod keytab;
mod messages;
mod name;
mod negotiation;
mod replays;
#[cfg(test)]
mod tests;
mod wrap;

pub use acceptor::{Accepted, Service};
pub use conf::Conf;
pub use error::KerberosError;
pub use initiator::{Established, Initiator};
pub use kdc::{KdcRequest, Ticket, is_kdc_unavailable};
pub use keytab::Keytab;
pub use name::Name;
pub use replays::Replays;

/// In microseconds.
const SECOND: i64 = 1_000_000;
