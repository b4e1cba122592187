//! TLS 1.2 and 1.3, configured by Kafka's `ssl.*` keys.

mod acceptor;
mod algorithms;
mod chain;
mod connector;
mod name_constraints;
mod own;
pub(crate) mod pinned;
mod read_ahead;
mod signature;
mod subject;
mod trust;
mod verifier;

pub use acceptor::{Accepted, Acceptor, HandshakeError};
#[doc(hidden)]
pub use algorithms::crypto_provider;
pub(crate) use connector::{client_config, connect};
pub use own::{has_trust_store, own_principal};
pub(crate) use read_ahead::ReadAhead;
pub use verifier::ServerVerifier;
