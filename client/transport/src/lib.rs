//! Connections between clients and brokers, and among brokers: sockets, TLS and the SASL exchange.
//!
//! It must not know what the requests on a connection mean, other than those that log in.

pub mod http;
mod protocol_name;

pub use protocol_name::SecurityProtocol;
