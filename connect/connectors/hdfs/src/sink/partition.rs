//! [`Partition`]: task state of one Kafka partition.

use connect_api::{SinkRecord, TopicPartition};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::files::{Files, WriteResult};
use crate::error::SinkError;
use crate::hadoop::Hdfs;
use crate::protocol::{Commit, Ownership, Position, RecordStatus};
use crate::settings::Settings;

#[derive(Debug)]
pub(super) struct Partition {
    pub(super) files: Files,
    pub(super) position: Position,
    pub(super) ownership: Ownership,
    pub(super) temporary_dir: String,
    /// The commit in progress and its first offset.
    commit: Option<(Commit, i64)>,
}

impl Partition {
    pub(super) fn new(
        settings: &Settings,
        ownership: Ownership,
        has_group_offset: bool,
    ) -> Partition {
        Partition {
            files: Files::new(settings.layout.rotation()),
            position: Position::new(ownership.last(), has_group_offset),
            temporary_dir: ownership.temporary_dir(),
            ownership,
            commit: None,
        }
    }

    pub(super) fn write(
        &mut self,
        settings: &Settings,
        record: &SinkRecord,
        now_ms: i64,
    ) -> Result<WriteResult, SinkError> {
        if record.record.topic != record.original.topic {
            return Err(SinkError::Fatal(format!(
                "a transformation has changed the topic of a record of {}, and the names of files need the original; \
                 use topics.dir and hive.table.name in its place",
                record.original.topic
            )));
        }
        let fingerprint = fingerprint(record);
        match self.position.check(record.offset, fingerprint, &self.ownership.dirs().topic)? {
            RecordStatus::Written => Ok(Ok(0)),
            RecordStatus::New => self.files.write(settings, record, fingerprint, now_ms),
        }
    }

    pub(super) fn has_files_to_commit(&self) -> bool {
        self.commit.is_some() || !self.files.closed.is_empty()
    }

    /// Returns the committable offset, given all records before `put`.
    pub(super) fn safe_offset(&self, put: i64) -> Option<i64> {
        let first_uncommitted =
            self.commit.as_ref().map(|(_, first)| *first).or_else(|| self.files.first_offset());
        self.position
            .unconfirmed_offset()
            .is_none()
            .then(|| first_uncommitted.map_or(put, |first| first.min(put)))
    }

    /// Commits closed and uploaded files. Can be retried after a transient failure.
    pub(super) async fn commit(
        &mut self,
        settings: &Settings,
        hdfs: &Hdfs,
        name: &TopicPartition,
    ) -> Result<(), SinkError> {
        while self.has_files_to_commit() {
            if self.commit.is_none() {
                self.commit = Some(self.begin_commit(settings, name)?);
            }
            if let Some((commit, _)) = &mut self.commit {
                hdfs.run(commit).await?;
            }
            self.commit = None;
        }
        Ok(())
    }

    fn begin_commit(
        &mut self,
        settings: &Settings,
        name: &TopicPartition,
    ) -> Result<(Commit, i64), SinkError> {
        let unsent = || SinkError::Restart(format!("a file of {name} was not sent"));
        let (first, last) =
            self.files.first_offset().zip(self.files.last_closed).ok_or_else(unsent)?;
        let files = self.files.closed.iter().map(|file| {
            Ok((
                file.temporary.path().ok_or_else(unsent)?.to_owned(),
                file.destination(settings, name)?,
            ))
        });
        let commit = self.ownership.commit(files.collect::<Result<_, SinkError>>()?, last);
        self.files.closed = Vec::new();
        Ok((commit, first))
    }
}

/// Persisted in HDFS tokens, so the algorithm must never change.
fn fingerprint(record: &SinkRecord) -> u64 {
    let time = record.record.timestamp_ms.unwrap_or(-1).cast_unsigned();
    let parts = [&record.raw.key, &record.raw.value];
    parts
        .iter()
        .fold(time, |seed, part| xxh3_64_with_seed(part.as_deref().unwrap_or_default(), seed))
}
