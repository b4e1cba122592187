//! [`TopicWriter`].

use futures_util::future::BoxFuture;

use crate::{ConnectError, RawRecord};

/// Writes a sink's own records, such as a server's responses, with the connector's Kafka identity.
/// Topics that the worker reserves are rejected.
pub trait TopicWriter: Send + Sync + std::fmt::Debug {
    /// Creates a topic unless it exists. A replication factor of -1 selects the cluster's default.
    fn create<'a>(
        &'a self,
        topic: &'a str,
        partitions: i32,
        replication_factor: i16,
    ) -> BoxFuture<'a, Result<(), ConnectError>>;

    /// Writes records, and waits until Kafka has acknowledged all of them.
    fn write<'a>(
        &'a self,
        topic: &'a str,
        records: &'a [RawRecord],
    ) -> BoxFuture<'a, Result<(), ConnectError>>;
}
