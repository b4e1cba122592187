//! [`TopicHistory`].

use futures_util::future::BoxFuture;

use crate::ConnectError;

/// Tells a source task which topics were written before, for example by a connector that it replaces.
pub trait TopicHistory: Send + Sync + std::fmt::Debug {
    /// Returns those of `topics` that have had a record, even if it has expired since. Omits topics
    /// that do not exist, or that the connector may not describe.
    fn written<'a>(
        &'a self,
        topics: &'a [String],
    ) -> BoxFuture<'a, Result<Vec<String>, ConnectError>>;
}
