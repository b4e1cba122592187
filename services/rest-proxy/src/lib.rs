//! A REST proxy with Confluent's APIs v2 and v3: it produces, consumes in groups and administers a cluster over HTTP.
//!
//! It knows Kafka through `client` alone; it must not know Connect's worker, the broker's insides, or Kubernetes.
//!
//! * [`RestProxy::start`] runs an instance with a [`ProxyConfig`].
//!
//! Inside, each part knows only those before it:
//!
//! * `settings`: the keys of `kafka-rest.properties`.
//! * `json_text`: JSON that is split or rewritten without being parsed.
//! * `schemas` and `embedded`: keys and values between JSON and bytes.
//! * `sessions`: who sent a request, and that caller's client. `produce` and `consumers` work with it.
//! * `http`: what all routes share. `v2` and `v3` are the routes.
//!
//! Invariants:
//!
//! * The proxy has no rights of its own: a request reaches brokers and registry with its caller's login, or with none. Only a
//!   proxy without logins may have a password for the registry.
//! * A record is answered with an offset only after the brokers have acknowledged it.
//! * A consumer's position passes a record only when an answer that has it is written to the socket.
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
