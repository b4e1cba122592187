//! Connections between clients and brokers, and among brokers: sockets, TLS and the SASL exchange.
//!
//! This crate must not depend on any requests other than those for authentication.

mod client_security;
mod error;
pub mod http;
#[cfg_attr(not(feature = "kerberos"), path = "kerberos/absent.rs")]
pub mod kerberos;
mod layers;
mod login;
mod protocol_name;
mod reloading;
mod settings;
pub mod socket;
mod store;
mod stream;
pub mod tls;
pub mod upgrade;

pub use client_security::{ClientSecurity, Secured};
pub use error::ConnectError;
pub use layers::laid_over;
pub use login::{LOGIN_CORRELATION_ID, LoginChannel};
pub use protocol_name::SecurityProtocol;
pub use settings::{Properties, SettingsError};
pub use stream::Stream;
