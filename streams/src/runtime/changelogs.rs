//! Changelog I/O: writes commits, queries end offsets, detects truncation, and applies committed
//! records to the state of restoring tasks.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{
    AutoOffsetReset, ConsumerConfig, ConsumerRecord, Isolation, OffsetSpec, TopicPartition,
};

use super::context::WorkerContext;
use super::error::SessionError;
use super::limits;
use super::polled::Polled;
use super::sender::Sender;
use crate::platform::{Consumer, OffsetWithEpoch, now_ms, planted};
use crate::raw_record::Output;
use crate::store::changelog::COMMIT_HEADER;
use crate::store::epochs::UNKNOWN;
use crate::store::{CACHE_BYTES, buffer_bytes};
use crate::task::{Restoring, Task, store_specs};
use crate::topology::Guarantee;

const POLL_RECORDS: usize = 5_000;
/// Maximum bytes fetched but not applied.
const FETCHED_BYTES: usize = 16 * 1024 * 1024;
/// Fetch size per changelog partition.
const PARTITION_FETCH_BYTES: u32 = 4 * 1024 * 1024;
/// Maximum bytes applied but not written, capped by the worker's cache size. Each write creates a
/// table that the engine must compact.
const MAX_UNWRITTEN_BYTES: u64 = 64 * 1024 * 1024;

/// A task and the changelog of each of its stores.
#[derive(Debug)]
pub(super) struct RestoringTask {
    pub task: Restoring,
    pub changelogs: Vec<Changelog>,
    /// The shortest tombstone retention of the changelogs.
    pub retention_ms: i64,
}

#[derive(Debug)]
pub(super) struct Changelog {
    pub id: TopicPartition,
    /// The high watermark when the reading began.
    pub end: i64,
    /// Leader epoch at the end.
    pub epoch: i32,
}

impl RestoringTask {
    /// Clears local state that has lagged a changelog for longer than its tombstone retention.
    fn clear_if_outdated(&mut self) -> Result<(), SessionError> {
        planted!(OutdatedStoreKept, return Ok(()));
        let RestoringTask { task, changelogs, retention_ms } = self;
        // Allow one offset for the state's own transaction marker. Another owner would have written
        // more.
        let is_behind =
            changelogs.iter().enumerate().any(|(store, log)| log.end - 1 > task.next_offset(store));
        let age_ms = task.local_age_ms(now_ms());
        if is_behind && age_ms > Some(retention_ms.unsigned_abs()) {
            tracing::info!(task = %task.id(), age_ms,
                "the local state is older than delete.retention.ms of its changelog, and is rebuilt from it");
            task.clear_local()?;
        }
        Ok(())
    }

    /// Returns the number of offsets left to read.
    pub(super) fn lag(&self) -> i64 {
        let stores = self.changelogs.iter().enumerate();
        stores.map(|(store, log)| (log.end - self.task.next_offset(store)).max(0)).sum()
    }
}

#[derive(Debug)]
pub(super) struct ChangelogConsumer {
    pub consumer: Consumer,
    /// The changelogs whose records are applied, each with the index of its task and of its store.
    pub store_indexes: BTreeMap<TopicPartition, (usize, usize)>,
}

impl WorkerContext {
    /// Writes claims and returns their offsets. Later writes by previous owners are ignored.
    pub(super) fn write_claims(
        &self,
        sender: &mut Sender,
        claims: Vec<Output>,
    ) -> Result<Vec<i64>, SessionError> {
        let written =
            self.wait(sender.write_changelogs(claims.into_iter(), Guarantee::AtLeastOnce))??;
        if written.iter().any(|claim| claim.offset < 0) {
            return Err(SessionError::ClaimNotFound);
        }
        Ok(written.iter().map(|claim| claim.offset).collect())
    }

    /// Writes commit records and returns their offsets. The last offset of each changelog is always
    /// known.
    pub(super) fn write_changelogs(
        &self,
        sender: &mut Sender,
        outputs: impl Iterator<Item = Output>,
        guarantee: Guarantee,
    ) -> Result<Vec<i64>, SessionError> {
        let mut written = self.wait(sender.write_changelogs(outputs, guarantee))??;
        let changelogs =
            written.chunk_by_mut(|a, b| (a.partition, &a.topic) == (b.partition, &b.topic));
        // The broker deduplicated a retried batch and returned no offset. Assume that it is at the
        // end. The task detects if another worker has written.
        for last in changelogs.filter_map(<[_]>::last_mut).filter(|last| last.offset < 0) {
            let id = TopicPartition::new(last.topic.clone(), last.partition);
            for (_, end) in self.ends(&BTreeMap::from([(id, ())]))? {
                last.offset = end.offset - 1;
            }
        }
        Ok(written.iter().map(|record| record.offset).collect())
    }

    /// Returns the changelogs' end offsets.
    pub(super) fn ends<T>(
        &self,
        changelogs: &BTreeMap<TopicPartition, T>,
    ) -> Result<Vec<(TopicPartition, OffsetWithEpoch)>, SessionError> {
        if changelogs.is_empty() {
            return Ok(Vec::new());
        }
        let requests: Vec<_> =
            changelogs.keys().map(|id| (id.clone(), OffsetSpec::Latest)).collect();
        let listed = self.wait(self.admin.list_offsets_with_epochs(&requests))?;
        listed.into_iter().map(|(id, listed)| Ok((id, listed?))).collect()
    }

    pub(super) fn log_starts<T>(
        &self,
        partitions: &BTreeMap<TopicPartition, T>,
    ) -> Result<BTreeMap<TopicPartition, i64>, SessionError> {
        if partitions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let requests: Vec<_> =
            partitions.keys().map(|id| (id.clone(), OffsetSpec::Earliest)).collect();
        let listed = self.wait(self.admin.list_offsets(&requests))?;
        listed.into_iter().map(|(id, listed)| Ok((id, listed?.offset))).collect()
    }

    /// Returns whether a changelog has lost records that the local state includes. The state's
    /// position is an offset and the preceding record's leader epoch. Replacement records have a
    /// higher epoch.
    pub(super) fn has_lost(
        &self,
        id: &TopicPartition,
        (end, end_epoch): (i64, i32),
        (next, epoch): (i64, i32),
    ) -> Result<bool, SessionError> {
        if next > end {
            return Ok(true);
        }
        if next == 0 || epoch < 0 || epoch == end_epoch {
            return Ok(false);
        }
        match self.wait(self.admin.end_of_epoch(id, epoch))? {
            Ok(end) => Ok((0..next).contains(&end)),
            Err(error) if error.is_retriable() => Err(error.into()),
            Err(error) => {
                tracing::warn!(changelog = %id, %error,
                    "cannot check the changelog for truncation with its leader");
                Ok(false)
            }
        }
    }

    /// Refreshes the changelogs' leader epochs before writing. Keeps the known epochs if there is
    /// no response.
    pub(super) fn record_epochs(&self, mut tasks: Vec<&mut Task>) -> Result<(), SessionError> {
        let mut changelogs = BTreeMap::new();
        for (i, task) in tasks.iter().enumerate() {
            let id = task.id();
            let specs = store_specs(&self.topology, id.subtopology);
            for (store, spec) in specs.iter().enumerate() {
                let topic = spec.changelog(&self.application_id);
                changelogs.insert(TopicPartition::new(topic, id.partition), (i, store));
            }
        }
        let ends = match self.ends(&changelogs) {
            Err(SessionError::Client(error)) => {
                tracing::debug!(%error, "asking for the leader epochs of changelogs");
                return Ok(());
            }
            ends => ends?,
        };
        for (id, listed) in ends {
            if let Some((task, store)) = changelogs.get(&id) {
                tasks[*task].record_changelog_epoch(*store, listed.offset, listed.leader_epoch);
            }
        }
        Ok(())
    }

    /// Fetches the changelog end offsets, and handles state that is ahead of them or too old to
    /// resume.
    pub(super) fn begin_restoring(
        &self,
        tasks: Vec<Restoring>,
    ) -> Result<Vec<RestoringTask>, SessionError> {
        let ids = |task: &Restoring| -> Vec<TopicPartition> {
            let topics = task.specs().iter().map(|spec| spec.changelog(&self.application_id));
            topics.map(|topic| TopicPartition::new(topic, task.id().partition)).collect()
        };
        let requested_ms = now_ms();
        let all = tasks.iter().flat_map(ids).map(|id| (id, ())).collect();
        let ends: BTreeMap<_, _> = self.ends(&all)?.into_iter().collect();
        let starts = self.log_starts(&all)?;
        let retentions = self.wait(limits::tombstone_retentions(&self.admin, all.keys()))??;
        let changelog = |id| {
            let (end, epoch) = ends.get(&id).map_or((0, -1), |at| (at.offset, at.leader_epoch));
            Changelog { id, end, epoch }
        };
        let begin = |mut task: Restoring| {
            task.set_wall_clock(requested_ms);
            let changelogs: Vec<Changelog> = ids(&task).into_iter().map(changelog).collect();
            for (store, log) in changelogs.iter().enumerate() {
                task.record_log_start(store, starts.get(&log.id).copied().unwrap_or(0))?;
            }
            let mut truncated_stores = Vec::new();
            for (store, log) in changelogs.iter().enumerate() {
                if self.has_lost(&log.id, (log.end, log.epoch), task.position(store))? {
                    truncated_stores.push(store);
                }
            }
            let retention_ms = retentions.shortest_ms(changelogs.iter().map(|log| &log.id));
            let mut reading = RestoringTask { task, changelogs, retention_ms };
            match truncated_stores.is_empty() {
                true => reading.clear_if_outdated()?,
                false => reading.task.compare(truncated_stores)?,
            }
            Ok(reading)
        };
        tasks.into_iter().map(begin).collect()
    }

    /// A feed of the changelogs for which `is_selected` holds, given the offset from which each is to
    /// be read.
    pub(super) fn open_changelog_consumer(
        &self,
        tasks: &[RestoringTask],
        is_selected: impl Fn(&Changelog, i64) -> bool,
    ) -> Result<Option<ChangelogConsumer>, SessionError> {
        let mut store_indexes = BTreeMap::new();
        let mut starts = Vec::new();
        for (index, RestoringTask { task, changelogs, .. }) in tasks.iter().enumerate() {
            for (store, log) in changelogs.iter().enumerate() {
                let next = task.next_offset(store);
                if is_selected(log, next) {
                    store_indexes.insert(log.id.clone(), (index, store));
                    // With the epoch, the consumer notices if the changelog loses records before
                    // the first one comes.
                    let epoch = if next == 0 { UNKNOWN } else { task.position(store).1 };
                    starts.push((&log.id, next, epoch));
                }
            }
        }
        if store_indexes.is_empty() {
            return Ok(None);
        }
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            isolation: Isolation::ReadCommitted,
            max_poll_records: POLL_RECORDS,
            max_partition_fetch_bytes: PARTITION_FETCH_BYTES,
            ..ConsumerConfig::default()
        };
        let consumer = Consumer::new(&self.client, config);
        consumer.limit_buffer(buffer_bytes(FETCHED_BYTES));
        consumer.assign(store_indexes.keys().cloned().collect());
        starts
            .into_iter()
            .try_for_each(|(id, next, epoch)| consumer.seek_behind(id, next, epoch))?;
        Ok(Some(ChangelogConsumer { consumer, store_indexes }))
    }
}

impl ChangelogConsumer {
    pub(super) fn poll(
        &self,
        context: &WorkerContext,
        wait: Duration,
    ) -> Result<Vec<ConsumerRecord>, SessionError> {
        Ok(context.wait(self.consumer.poll(wait))??)
    }

    /// Applies the records of the last poll.
    pub(super) fn apply(
        &self,
        records: Vec<ConsumerRecord>,
        tasks: &mut [RestoringTask],
    ) -> Result<(), SessionError> {
        let mut polled = Polled::new(records);
        while let Some((id, records)) = polled.next_partition() {
            let rows = records.filter_map(|record| {
                let header = record.headers.into_iter().find(|(name, _)| *name == COMMIT_HEADER);
                let row = (record.key?, record.value, record.timestamp_ms);
                Some((record.offset, row, header.and_then(|(_, value)| value)))
            });
            let target = self.store_indexes.get(&id);
            let target = target.and_then(|(index, store)| Some((tasks.get_mut(*index)?, *store)));
            if let Some((RestoringTask { task, .. }, store)) = target {
                task.apply(store, rows)?;
                task.record_epoch(store, self.consumer.leader_epoch(&id).unwrap_or(-1));
            }
        }
        self.record_truncations(tasks);
        Ok(())
    }

    /// Detects truncation from consumer rewinds. No record reveals it if the replacements were
    /// aborted.
    fn record_truncations(&self, tasks: &mut [RestoringTask]) {
        for (id, &(index, store)) in &self.store_indexes {
            if let Some(RestoringTask { task, .. }) = tasks.get_mut(index)
                && let Some(position) = self.consumer.position(id)
                && position < task.next_offset(store)
            {
                task.truncate_to(store, position);
            }
        }
    }
}

/// Flushes the task with the most buffered rows if the total exceeds the limit.
pub(super) fn limit_memory(tasks: &mut [RestoringTask]) -> Result<(), SessionError> {
    let bytes = |restoring: &RestoringTask| restoring.task.unwritten_bytes() as u64;
    let is_only_task = tasks.len() == 1;
    if tasks.iter().map(bytes).sum::<u64>() > MAX_UNWRITTEN_BYTES.min(*CACHE_BYTES)
        && let Some(largest) = tasks.iter_mut().max_by_key(|restoring| bytes(restoring))
    {
        // The buffers of several tasks would add up to more than the limit.
        match is_only_task {
            true => largest.task.checkpoint_keeping_buffers()?,
            false => largest.task.checkpoint()?,
        }
    }
    Ok(())
}
