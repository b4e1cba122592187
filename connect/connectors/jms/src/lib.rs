//! The source and sink connectors for JMS brokers.
//!
//! They use the class names and keys of Confluent's JMS and ActiveMQ connectors, over AMQP 1.0 or
//! STOMP 1.2. This crate must not depend on the worker, REST or Kafka's protocol.
//!
//! * `source`: messages become records. `sink`: records become messages.
//! * `link`: a consumer and a producer of either protocol. `amqp` and `stomp` are all that differs
//!   between the two.
//! * `broker`, `url`, `keys`, `check`: addresses, credentials and their validation.
//! * `socket`, `window`: the connection, and how much is read from it.
//! * `message`, `json`, `error`: shared types.
//!
//! Invariants:
//! * A message is acknowledged only after Kafka has its record, and only on the connection that it
//!   came on.
//! * When a sink's `put` has returned, each record is accepted by the broker or reported.
//! * Nothing ends a durable subscription.
//! * No error has a password, or the text of a URL.

mod amqp;
mod broker;
mod check;
mod error;
mod json;
mod keys;
mod link;
mod message;
#[cfg(any(test, feature = "fuzz"))]
pub mod parsers;
mod sink;
mod socket;
mod source;
mod stomp;
#[cfg(test)]
mod tests;
mod url;
mod window;

use connect_api::Plugin;

use keys::{ACTIVEMQ, JNDI};
use sink::JmsSinkConnector;
use source::JmsSourceConnector;

/// The connectors, by their class names.
pub fn plugins() -> Vec<Plugin> {
    vec![
        Plugin::Source("io.confluent.connect.jms.JmsSourceConnector", || {
            Box::new(JmsSourceConnector(&JNDI))
        }),
        Plugin::Sink("io.confluent.connect.jms.JmsSinkConnector", || {
            Box::new(JmsSinkConnector(&JNDI))
        }),
        Plugin::Source("io.confluent.connect.activemq.ActiveMQSourceConnector", || {
            Box::new(JmsSourceConnector(&ACTIVEMQ))
        }),
        Plugin::Sink("io.confluent.connect.jms.ActiveMqSinkConnector", || {
            Box::new(JmsSinkConnector(&ACTIVEMQ))
        }),
    ]
}

/// Property tests that are quick, and the same in each run.
#[cfg(test)]
fn seeded() -> proptest::test_runner::Config {
    let rng_seed = proptest::test_runner::RngSeed::Fixed(1);
    proptest::test_runner::Config { rng_seed, failure_persistence: None, ..Default::default() }
}
