//! [`Writer`]: the partitions of a task, and their way into HDFS.

use std::collections::BTreeMap;

use connect_api::{DataError, OpenedPartition, SinkOffsets, SinkRecord, TopicPartition};

use super::memory::{self, BUDGET};
use super::partition::Partition;
use super::{recovery, run_concurrently};
use crate::error::SinkError;
use crate::hadoop::Hdfs;
use crate::hive::Hive;
use crate::settings::Settings;

/// Every call can be retried after a transient failure.
pub(super) struct Writer {
    settings: Settings,
    hdfs: Hdfs,
    hive: Option<Hive>,
    pub(super) partitions: BTreeMap<TopicPartition, Partition>,
    /// Upper bound on buffered bytes, recomputed when it exceeds the budget.
    memory: usize,
}

impl Writer {
    pub(super) fn new(settings: Settings) -> Writer {
        let hdfs = Hdfs::new(settings.cluster.clone());
        let hive = settings.hive.clone().map(Hive::new);
        Writer { settings, hdfs, hive, partitions: BTreeMap::new(), memory: 0 }
    }

    /// Returns the start offsets of partitions that have files.
    pub(super) async fn open(
        &mut self,
        partitions: &[OpenedPartition],
    ) -> Result<SinkOffsets, SinkError> {
        let mut starts = SinkOffsets::new();
        for (name, partition) in recovery::open(&self.settings, &self.hdfs, partitions).await? {
            starts.extend(
                partition.position.unconfirmed_offset().map(|offset| (name.clone(), offset)),
            );
            self.partitions.insert(name, partition);
        }
        Ok(starts)
    }

    /// Returns the reason if the record is rejected.
    pub(super) fn write(
        &mut self,
        record: &SinkRecord,
        now_ms: i64,
    ) -> Result<Option<DataError>, SinkError> {
        let partition = self.partitions.get_mut(&record.original);
        let partition = partition
            .ok_or_else(|| SinkError::Restart(format!("{} is not open", record.original)))?;
        Ok(partition.write(&self.settings, record, now_ms)?.map(|added| self.memory += added).err())
    }

    pub(super) fn is_over_budget(&self) -> bool {
        self.memory > BUDGET
    }

    pub(super) async fn free_memory(&mut self) -> Result<(), SinkError> {
        let files = self.partitions.values_mut().map(|partition| &mut partition.files);
        let buffered = memory::reduce(files.collect(), BUDGET / 2)?;
        self.send().await?;
        self.memory = buffered;
        Ok(())
    }

    pub(super) fn rotate_due_files(&mut self, now_ms: i64) -> Result<(), SinkError> {
        let files = self.partitions.values_mut().map(|partition| &mut partition.files);
        files
            .filter(|files| files.due_ms().is_some_and(|due| due <= now_ms))
            .try_for_each(|files| files.close())
    }

    /// Uploads flushed bytes.
    pub(super) async fn send(&mut self) -> Result<(), SinkError> {
        let mut uploads = Vec::new();
        for Partition { files, temporary_dir, .. } in self.partitions.values_mut() {
            for file in files.unsent() {
                uploads.push(file.send(&self.hdfs, temporary_dir));
            }
        }
        run_concurrently(uploads).await
    }

    pub(super) async fn commit(&mut self) -> Result<(), SinkError> {
        self.send().await?;
        if let Some(hive) = &mut self.hive {
            let mut files = Vec::new();
            for (name, partition) in &self.partitions {
                for file in &partition.files.closed {
                    files.extend(
                        file.schema
                            .as_ref()
                            .map(|schema| (&*name.topic, schema, file.dir.as_str())),
                    );
                }
            }
            hive.prepare(&self.settings, &self.hdfs, files).await?;
        }
        let mut commits = Vec::new();
        for (name, partition) in &mut self.partitions {
            if partition.has_files_to_commit() {
                commits.push(partition.commit(&self.settings, &self.hdfs, name));
            }
        }
        run_concurrently(commits).await
    }

    /// Closes and commits these partitions' files, and removes their temporary directories.
    pub(super) async fn finish(&mut self, names: &[TopicPartition]) -> Result<(), SinkError> {
        let mut dirs = Vec::new();
        for name in names {
            if let Some(partition) = self.partitions.get_mut(name) {
                partition.files.close()?;
                dirs.push(partition.temporary_dir.clone());
            }
        }
        let committed = self.commit().await;
        if let Err(SinkError::Retriable(_)) = committed {
            return committed;
        }
        let removals: Vec<_> = dirs.iter().map(|dir| self.hdfs.remove(dir)).collect();
        committed.and(run_concurrently(removals).await)
    }
}
