//! A read-only PostgreSQL endpoint for topics and views.
//!
//! [`Endpoint`] accepts connections. For each one, `handshake` negotiates TLS and logs the user in,
//! and `connection` then moves messages between the socket and a `backend`, which runs them in a
//! [`sql_session::Session`]. `wire`, `values`, `startup` and `backend` never touch a socket.
//!
//! `pgwire` supplies the message codecs. Its server API is not used, because it has none of the
//! limits below, and replaces invalid UTF-8 in a query instead of rejecting it.
//!
//! # Invariants
//!
//! - A session reads with the credentials of its user, and the engine knows it by a name that the
//!   brokers verified. A token's name is only signed, so rows are shared only under the same token.
//!   A name that the client only claimed is used for nothing but the audit log.
//! - A password never crosses a network without TLS.
//! - A connection's buffers, prepared statements and portals are bounded. Rows are produced only as
//!   fast as the client reads them.
//! - Statement text is logged only with [`EndpointConfig::logs_statements`], and values never are.

#![doc(hidden)]

mod auth;
mod backend;
mod budget;
mod config;
mod connection;
mod endpoint;
mod handshake;
mod metrics;
mod sessions;
mod socket;
mod startup;
mod values;
mod wire;

pub use config::{EndpointConfig, StartError};
pub use endpoint::Endpoint;
