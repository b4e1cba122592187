//! The verify step: reads both clusters and compares their records.

use std::ops::Range;

use client::TopicPartition;
use futures_util::future::try_join_all;
use parking_lot::Mutex;

use super::comparison::{Comparison, Mismatch};
use super::logs::Logs;
use super::reader::Reader;
use super::topics::Topic;
use super::{Difference, DifferenceKind, MigrateError, Migration, reconnect};

/// Number of partitions that are compared concurrently.
const CONCURRENCY: usize = 8;
/// Number of offsets before the target's log end that must match before a copy resumes.
const TAIL_OFFSETS: i64 = 1_000;
/// Limit on the keys of one partition that are compacted on one side only.
const MAX_UNEXPLAINED_KEYS: usize = 16_000_000;
/// Attempts per partition. Retention can delete the start of a range while it is read.
const MAX_ATTEMPTS: usize = 3;

/// The result of comparing the records on both clusters.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Verification {
    /// Number of partitions that were compared.
    pub partitions: usize,
    /// Number of records that are identical on both clusters.
    pub records: u64,
    /// Number of the source's offsets that had not been copied yet, and were not compared.
    pub remaining_offsets: u64,
    /// Topics that do not exist on the target, or that lack partitions there.
    pub missing_topics: Vec<String>,
    /// The first difference in each partition that has one.
    pub differences: Vec<Difference>,
}

impl Migration {
    /// Compares the offsets, keys, values, headers and timestamps of all committed records that
    /// have been copied so far. Both clusters may be in use.
    ///
    /// # Errors
    /// If a cluster cannot be read, or a source topic was recreated or truncated.
    pub async fn verify(&self) -> Result<Verification, MigrateError> {
        let topics = self.topics().await?;
        let all = topics
            .iter()
            .flat_map(|topic| topic.partitions().map(move |partition| (partition, topic)));
        let (queue, total) = (Mutex::new(all), Mutex::new(Verification::default()));
        let next = || queue.lock().next();
        let workers = self.readers().map(async |mut readers| {
            while let Some((partition, topic)) = next() {
                let mut attempts = 1..MAX_ATTEMPTS;
                let verification = loop {
                    match self.verify_partition(&mut readers, &partition, topic).await {
                        Err(error) if error.is_retriable() && attempts.next().is_some() => {}
                        result => break result?,
                    }
                };
                let mut total = total.lock();
                total.partitions += verification.partitions;
                total.records += verification.records;
                total.remaining_offsets += verification.remaining_offsets;
                total.differences.extend(verification.differences);
            }
            Ok::<_, MigrateError>(())
        });
        try_join_all(workers).await?;
        let mut total = total.into_inner();
        total.differences.sort_by(|a, b| a.partition.cmp(&b.partition));
        let missing = topics.iter().filter(|topic| !topic.is_complete());
        total.missing_topics = missing.map(|topic| topic.name.clone()).collect();
        Ok(total)
    }

    /// Checks that the last records of each target partition are the source's.
    pub(super) async fn verify_tails(&self, logs: &Logs) -> Result<(), MigrateError> {
        let queue = Mutex::new(logs.iter());
        let next = || queue.lock().next();
        let workers = self.readers().map(async |mut readers| {
            while let Some((partition, log)) = next() {
                let overlap = log.overlap();
                let tail = overlap.start.max(overlap.end - TAIL_OFFSETS)..overlap.end;
                let mut comparison = Comparison::new(log.is_compacted);
                if let Some(mismatch) = readers.compare(partition, tail, &mut comparison).await? {
                    return Err(MigrateError::Diverged(difference(partition, mismatch)));
                }
            }
            Ok(())
        });
        try_join_all(workers).await.map(drop)
    }

    async fn verify_partition(
        &self,
        readers: &mut Readers,
        partition: &TopicPartition,
        topic: &Topic,
    ) -> Result<Verification, MigrateError> {
        let mut result = Verification::default();
        let current = || self.partition_logs(vec![(partition.clone(), topic)]);
        for log in current().await?.into_values() {
            let (overlap, mut comparison) = (log.overlap(), Comparison::new(log.is_compacted));
            // Retention is suspended during an import, so it cannot explain a later start.
            let mut mismatch = if log.is_importing && log.target.start > log.source.start {
                Some((log.source.start, DifferenceKind::MissingOnTarget))
            } else {
                readers.compare(partition, overlap.clone(), &mut comparison).await?
            };
            if mismatch.is_none() && comparison.unexplained_keys() > 0 {
                // Compaction may have used records that were written during the comparison.
                for latest in current().await?.into_values() {
                    let source = overlap.end.max(latest.source.start)..latest.last_stable_offset;
                    let target = overlap.end.max(latest.target.start)..latest.target.end;
                    find_superseding_records(
                        &mut readers.source,
                        partition,
                        source,
                        &mut comparison,
                    )
                    .await?;
                    find_superseding_records(
                        &mut readers.target,
                        partition,
                        target,
                        &mut comparison,
                    )
                    .await?;
                }
                mismatch = comparison.first_unexplained();
            }
            result.partitions = 1;
            result.records = comparison.matched;
            result.remaining_offsets = log.remaining_offsets();
            result.differences.extend(mismatch.map(|mismatch| difference(partition, mismatch)));
        }
        Ok(result)
    }

    fn readers(&self) -> impl Iterator<Item = Readers> {
        let (source, target) = (reconnect(&self.source), reconnect(&self.target));
        (0..CONCURRENCY).map(move |_| Readers {
            source: Reader::new(&source, "source"),
            target: Reader::new(&target, "target"),
        })
    }
}

struct Readers {
    source: Reader,
    target: Reader,
}

impl Readers {
    /// Returns the first difference that compaction cannot explain.
    async fn compare(
        &mut self,
        partition: &TopicPartition,
        offsets: Range<i64>,
        comparison: &mut Comparison,
    ) -> Result<Option<Mismatch>, MigrateError> {
        let mut source = self.source.read(partition, offsets.clone())?;
        let mut target = self.target.read(partition, offsets)?;
        loop {
            let next = [source.next_offset().await?, target.next_offset().await?];
            let Some(offset) = next.into_iter().flatten().min() else { return Ok(None) };
            let mismatch =
                comparison.add(source.take(offset).as_ref(), target.take(offset).as_ref());
            if mismatch.is_some() {
                return Ok(mismatch);
            }
            if comparison.unexplained_keys() > MAX_UNEXPLAINED_KEYS {
                let (partition, limit) = (partition.clone(), MAX_UNEXPLAINED_KEYS);
                return Err(MigrateError::TooManyKeys { partition, limit });
            }
        }
    }
}

/// Looks in `offsets` for records that supersede the one-sided ones.
async fn find_superseding_records(
    reader: &mut Reader,
    partition: &TopicPartition,
    offsets: Range<i64>,
    comparison: &mut Comparison,
) -> Result<(), MigrateError> {
    let mut records = reader.read(partition, offsets)?;
    while comparison.unexplained_keys() > 0
        && let Some(record) = records.next_offset().await?.and_then(|offset| records.take(offset))
    {
        comparison.supersede(&record);
    }
    Ok(())
}

fn difference(partition: &TopicPartition, (offset, kind): Mismatch) -> Difference {
    Difference { partition: partition.clone(), offset, kind }
}
