//! Finds the missing and corrupt objects of a restore point that has failed verification.
//!
//! Verification reads a partition in order, and stops at its first bad object. This module checks each
//! object separately, so that no error hides another.

use std::collections::BTreeMap;
use std::sync::Arc;

use archive::{ArchiveError, Bucket, Chunk, Entry, Point, PointReader};
use futures_util::{StreamExt, stream};

const CONCURRENT_OBJECTS: usize = 8;

/// The first error of each object.
#[derive(Debug, Default)]
pub(super) struct Damage(BTreeMap<String, ArchiveError>);

impl Damage {
    pub(super) fn add(&mut self, error: ArchiveError) {
        let key = object(&error).map_or_else(|| error.to_string(), str::to_owned);
        self.0.entry(key).or_insert(error);
    }

    pub(super) fn errors(&self) -> impl Iterator<Item = &ArchiveError> {
        self.0.values()
    }

    /// Checks the index of each tail, and the pages and chunks of `partitions`.
    pub(super) async fn scan(&mut self, bucket: &Bucket, point: &Point, partitions: &[&Entry]) {
        let tails = point.tails.iter().map(|tail| async move {
            let only_tail = Point { tails: vec![tail.clone()], ..Point::default() };
            let reader = PointReader::new(bucket, Arc::new(only_tail)).await?;
            reader.damage().cloned().map_or(Ok(()), Err)
        });
        self.run(tails).await;
        for page in partitions.iter().flat_map(|entry| entry.chunks.pages_from(entry.start)) {
            if self.is_store_failing() {
                return;
            }
            match page.load(bucket).await {
                Ok(chunks) => self.run(chunks.iter().map(|chunk| check_chunk(bucket, chunk))).await,
                Err(error) => self.add(error),
            }
        }
    }

    async fn run(
        &mut self,
        checks: impl Iterator<Item = impl Future<Output = Result<(), ArchiveError>>>,
    ) {
        let mut results = stream::iter(checks).buffer_unordered(CONCURRENT_OBJECTS);
        while !self.is_store_failing()
            && let Some(result) = results.next().await
        {
            result.unwrap_or_else(|error| self.add(error));
        }
    }

    /// Returns whether a request has failed. More requests would only repeat that error.
    fn is_store_failing(&self) -> bool {
        self.errors().any(ArchiveError::is_transient)
    }
}

/// Returns the name of the object that an error is about.
pub(super) fn object(error: &ArchiveError) -> Option<&str> {
    match error {
        ArchiveError::Store { object, .. }
        | ArchiveError::Inaccessible { object, .. }
        | ArchiveError::Missing { object }
        | ArchiveError::Corrupt { object, .. }
        | ArchiveError::Cold { object }
        | ArchiveError::Version { object, .. }
        | ArchiveError::NoSource { object } => Some(object),
        _ => None,
    }
}

async fn check_chunk(bucket: &Bucket, chunk: &Chunk) -> Result<(), ArchiveError> {
    for block in chunk.index(bucket).await?.blocks {
        bucket.block(&chunk.key, &block).await?;
    }
    Ok(())
}
