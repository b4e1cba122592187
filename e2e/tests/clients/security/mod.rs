//! Security tests. Apache Kafka and Vltava use the same `server.properties` and must respond alike.

mod authentication;
mod authorization;
pub(crate) mod brokers;
pub(crate) mod certificates;
mod deployment;
mod kerberos;
mod secrets;

const DRIVERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clients/security");
