//! Checks that a restore point can be restored.

use std::sync::Arc;

use futures_util::{StreamExt, TryStreamExt, stream};
use serde::de::IgnoredAny;

use crate::{ArchiveError, Bucket, Point, PointReader, TopicId};

const CONCURRENT_PARTITIONS: usize = 8;

/// The result of [`verify`].
#[derive(Debug, Default)]
pub struct Verified {
    /// The partitions that were read completely, and their bytes.
    pub partitions: usize,
    pub bytes: u64,
    /// The other partitions, each with its first error.
    pub failures: Vec<(String, ArchiveError)>,
}

/// Reads the metadata and every batch of the topics that `is_selected` accepts.
///
/// # Errors
/// If an object that all partitions need cannot be read.
pub async fn verify(
    bucket: &Bucket,
    point: Arc<Point>,
    is_selected: impl Fn(&str) -> bool,
) -> Result<Verified, ArchiveError> {
    bucket.read::<IgnoredAny>(&point.metadata, None).await?;
    let reader = PointReader::new(bucket, Arc::clone(&point)).await?;
    let mut checks = Vec::new();
    for (id, topic) in point.topics.iter().filter(|(_, topic)| is_selected(&topic.name)) {
        for (partition, _) in (0..).zip(&topic.partitions) {
            checks.push(read_all(&reader, *id, partition, format!("{}-{partition}", topic.name)));
        }
    }
    let mut results = stream::iter(checks).buffered(CONCURRENT_PARTITIONS);
    let mut verified = Verified::default();
    while let Some(result) = results.next().await {
        match result {
            Ok(bytes) => {
                verified.partitions += 1;
                verified.bytes += bytes;
            }
            Err(failure) => verified.failures.push(failure),
        }
    }
    Ok(verified)
}

async fn read_all(
    reader: &PointReader,
    topic: TopicId,
    partition: i32,
    name: String,
) -> Result<u64, (String, ArchiveError)> {
    let sizes = reader.read(topic, partition, 0).map_ok(|piece| piece.bytes);
    let total = sizes.try_fold(0, |total, bytes| std::future::ready(Ok(total + bytes)));
    total.await.map_err(|error| (name, error))
}
