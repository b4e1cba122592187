//! Kerberos 5 (RFC 4120) as the SASL mechanism GSSAPI (RFC 4121, RFC 4752), for brokers and for clients.
//!
//! | module | what |
//! |---|---|
//! | `acceptor`, `negotiation`, `replays` | the broker's half of a login, and the logins that it has seen |
//! | `initiator`, `kdc` | the client's half, and its requests for tickets |
//! | `keytab`, `conf` | the contents of a keytab and of `krb5.conf` |
//! | `messages`, `wrap`, `encoding` | what both halves send, and its DER |
//! | `name`, `key` | a principal's name; a key with the ciphers of `picky-krb` |
//!
//! It must not know sockets, threads, files or the clock: time is a parameter, in microseconds since 1970.
//!
//! Invariant: no input makes it panic, or allocate more than in proportion to that input.
//! Invariant: no `Debug` or `Display` of this crate shows a key.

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
