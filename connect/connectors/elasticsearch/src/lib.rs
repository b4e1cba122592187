//! The sink connector for Elasticsearch and OpenSearch.
//!
//! It accepts the class names and keys of Confluent's and Aiven's connectors. This crate must not
//! depend on the worker, REST or Kafka's protocol.
//!
//! ```text
//! task, writer:  record ▶ indexes (create, map) ▶ action, document_id, document ▶ bulk ▶ http
//!                records that are not written ▶ rejected ▶ reporter (the worker's error handler, and the log)
//! ```
//!
//! Invariants:
//! * The writes of one document share a lane, and a lane has one request in flight.
//! * An offset is committed only when each record before it is written, is replaced by a later one,
//!   or has gone through `reporter`.
//! * Requests begin only within `put` and `pre_commit`, before which the worker checks that it
//!   still owns the task.
//! * No error or log line has a password or an API key.

mod action;
mod bulk;
mod comparison;
mod connector;
mod document;
mod document_id;
mod http;
mod id_collisions;
mod indexes;
mod keys;
mod mapping;
mod rejected;
mod reporter;
mod settings;
mod task;
mod template;
#[cfg(test)]
mod tests;
mod writer;

use connect_api::{Plugin, SinkConnector};

use connector::SearchSinkConnector;
use keys::Vendor;

/// The connector, by each of its class names. Aiven's changed its spelling in version 4.
pub fn plugins() -> Vec<Plugin> {
    let aiven = || Box::new(SearchSinkConnector(Vendor::Aiven)) as Box<dyn SinkConnector>;
    vec![
        Plugin::Sink("io.confluent.connect.elasticsearch.ElasticsearchSinkConnector", || {
            Box::new(SearchSinkConnector(Vendor::Confluent))
        }),
        Plugin::Sink("io.aiven.kafka.connect.opensearch.OpenSearchSinkConnector", aiven),
        Plugin::Sink("io.aiven.kafka.connect.opensearch.OpensearchSinkConnector", aiven),
    ]
}
