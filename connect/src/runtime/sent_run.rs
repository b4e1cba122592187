//! Consecutive records of a source that were handed to the producer together.

use std::sync::Arc;

use client::{Deliveries, ProduceError};
use futures_util::future::BoxFuture;
use protocol::Str;
use tokio::sync::OwnedSemaphorePermit;

use super::acknowledgements::Acknowledgements;
use super::committer::Submitted;
use crate::api::OffsetMap;

pub(super) struct Origin {
    pub(super) partition: Arc<OffsetMap>,
    pub(super) offset: OffsetMap,
    /// `false` if the record was filtered out or skipped.
    pub(super) is_sent: bool,
}

pub(super) struct SentRun {
    /// Origins of all records, in order.
    pub(super) origins: Vec<Origin>,
    /// Topics of the sent records, in order.
    pub(super) topics: Vec<Str>,
    /// Waits for all sent records, and returns those that have failed, in order, by their index in
    /// `topics`.
    pub(super) failures: BoxFuture<'static, Vec<(usize, ProduceError)>>,
    /// Permits that limit the number of records awaiting the committer.
    pub(super) places: Option<OwnedSemaphorePermit>,
    /// Set if the task requests acknowledgements.
    pub(super) to_acknowledge: Option<(Arc<Deliveries>, Acknowledgements)>,
}

impl From<Submitted> for SentRun {
    fn from(Submitted { delivery, topic, partition, offset }: Submitted) -> SentRun {
        let origins = vec![Origin { partition, offset, is_sent: delivery.is_some() }];
        let failures = Box::pin(async move {
            let Some(delivery) = delivery else { return Vec::new() };
            Vec::from_iter(delivery.await.err().map(|error| (0, error)))
        });
        SentRun { origins, topics: vec![topic], failures, places: None, to_acknowledge: None }
    }
}
