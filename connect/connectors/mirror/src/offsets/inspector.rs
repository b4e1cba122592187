//! Finds out whether other producers have written to a copy, by reading the gaps between a task's
//! copies.

mod reading;

use std::ops::Range;

use client::{Client, ConsumerRecord, TopicPartition};
use protocol::Uuid;

use super::gaps::GapReport;
use super::{ForeignWriteMarker, OffsetSync, Runs, SyncLog, is_other_topic};
use crate::error::ClusterError;
use reading::find;

/// A partition of a task.
#[derive(Clone, Debug)]
pub(crate) struct ReplicatedPartition {
    pub(crate) original: TopicPartition,
    pub(crate) copy: TopicPartition,
    pub(crate) target_topic_id: Uuid,
    /// The offset of the original at which the stored source offset lets the task begin.
    pub(crate) resumed_at: Option<i64>,
}

pub(super) struct Inspector {
    target: Client,
    pub(super) partitions: Vec<ReplicatedPartition>,
    /// The offset syncs of earlier tasks, until they are needed and read; then the last one of each
    /// partition.
    unread: Option<SyncLog>,
    previous_syncs: Vec<Option<OffsetSync>>,
    /// Partitions that it has marked. Their gaps are not read again.
    is_marked: Vec<bool>,
    writes_transactions: Option<bool>,
}

impl Inspector {
    pub(super) fn new(
        target: Client,
        log: SyncLog,
        partitions: Vec<ReplicatedPartition>,
    ) -> Inspector {
        let (previous_syncs, is_marked) =
            (vec![None; partitions.len()], vec![false; partitions.len()]);
        Inspector {
            target,
            partitions,
            unread: Some(log),
            previous_syncs,
            is_marked,
            writes_transactions: None,
        }
    }

    /// For the partition with this index. After a failure it is called again with the same.
    pub(super) async fn mark(
        &mut self,
        index: usize,
        report: &GapReport,
    ) -> Result<Option<ForeignWriteMarker>, ClusterError> {
        let mut end = None;
        if report.lacks_marker {
            self.writes_transactions = Some(false);
        }
        if let Some(offset) = report.single {
            if self.writes_transactions.is_none() {
                self.writes_transactions = Some(!self.has_record(index, offset..offset + 1).await?);
            }
            end = (self.writes_transactions == Some(false)).then_some(offset + 1);
        }
        // A coordinator that takes over may write a marker again, so a lone gap proves nothing.
        if let Some(gap) = &report.gap
            && (self.is_marked[index]
                || report.count > 1
                || self.has_record(index, gap.clone()).await?)
        {
            end = end.max(Some(gap.end));
        }
        if let (None, Some(first @ 1..)) = (end, report.first_copy) {
            end = self.has_foreign_records_before(index, first).await?.then_some(first);
        }
        self.is_marked[index] |= end.is_some();
        Ok(end.map(|end| ForeignWriteMarker {
            end,
            target_topic_id: self.partitions[index].target_topic_id,
        }))
    }

    async fn has_record(&self, index: usize, offsets: Range<i64>) -> Result<bool, ClusterError> {
        Ok(find(&self.target, &self.partitions[index].copy, offsets, |_| true).await?.is_some())
    }

    /// Between the last offset sync of earlier tasks and the `first` copy of this one.
    async fn has_foreign_records_before(
        &mut self,
        index: usize,
        first: i64,
    ) -> Result<bool, ClusterError> {
        if let Some(log) = &mut self.unread {
            log.catch_up().await?;
            let last = |partition: &ReplicatedPartition| {
                log.syncs.get(&partition.original).and_then(Runs::last)
            };
            self.previous_syncs = self.partitions.iter().map(last).collect();
            self.unread = None;
        }
        let partition = &self.partitions[index];
        let Some((start, copies)) = unsynced(partition, self.previous_syncs[index]) else {
            return Ok(false);
        };
        if first - start <= copies {
            return Ok(false);
        }
        let (target, copy, mut records) = (&self.target, &partition.copy, 0);
        let is_too_many = |_: &ConsumerRecord| {
            records += 1;
            records > copies
        };
        let Some(extra) = find(target, copy, start..first, is_too_many).await? else {
            return Ok(false);
        };
        // A task that was killed without exactly-once has copied more than its source offset says,
        // and this one copies that again.
        let Some(first_copy) = find(target, copy, first..first + 1, |_| true).await? else {
            return Ok(true);
        };
        let is_same = |record: &ConsumerRecord| {
            (record.timestamp_ms, &record.key, &record.value)
                == (first_copy.timestamp_ms, &first_copy.key, &first_copy.value)
        };
        Ok(find(target, copy, start..extra.offset + 1, is_same).await?.is_none())
    }
}

/// Returns the last sync's target end and the number of unsynced copies that can follow it, or
/// `None` if the task starts before that end.
fn unsynced(partition: &ReplicatedPartition, last: Option<OffsetSync>) -> Option<(i64, i64)> {
    let Some(OffsetSync { run, ids }) = last else {
        return Some((0, partition.resumed_at.unwrap_or(0)));
    };
    let copies = partition.resumed_at.map(|at| at - run.source_end()).filter(|count| *count >= 0);
    if is_other_topic(ids.target, partition.target_topic_id) {
        return Some((0, copies.unwrap_or(0)));
    }
    Some((run.target_end(), copies?))
}
