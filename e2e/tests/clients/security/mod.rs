//! Security tests. Apache Kafka and Vltava use the same `server.properties` and must respond alike.

mod brokers;
mod certificates;
mod kerberos;
mod logins;
mod rights;
mod secrets;
mod site;

const DRIVERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/clients/security");
