//! A REST proxy with Confluent's APIs v2 and v3: it produces, consumes in groups and administers a
//! cluster over HTTP.
//!
//! This crate accesses Kafka only through `client`. It must not depend on the Connect worker,
//! broker internals or Kubernetes.
//!
//! * [`RestProxy::start`] runs an instance with a [`ProxyConfig`].
//!
//! Each module depends only on those listed before it:
//!
//! * `settings`: the keys of `kafka-rest.properties`.
//! * `json_text`: JSON that is split or rewritten without being parsed.
//! * `schemas` and `embedded`: conversion of keys and values between JSON and bytes.
//! * `sessions`: authentication and per-caller clients, used by `produce` and `consumers`.
//! * `http`: the layer shared by the routes in `v2` and `v3`.
//!
//! Invariants:
//!
//! * The proxy has no permissions itself. Requests reach the brokers and registry with the caller's
//!   credentials, or anonymously. Only a proxy without authentication may have a registry password.
//! * A record's offset is returned only after the brokers have acknowledged it.
//! * A consumer advances past a record only after the response containing it is written to the
//!   socket.
//! * Sessions, consumer instances and the bytes of requests are limited.

mod app;
mod config;
mod consumers;
mod embedded;
mod error;
mod http;
mod json_text;
mod metrics;
mod produce;
mod schemas;
mod sessions;
mod settings;
mod start;
mod v2;
mod v3;

pub use config::ProxyConfig;
pub use start::{ProxyHandle, RestProxy, StartError};
