//! Reports to the member which connectors and tasks the config topic has.

use std::time::Duration;

use client::{OffsetSpec, TopicPartition};
use connect_group::{Job, Work};
use protocol::Str;
use tokio::sync::watch;

use super::{JoinResult, Shared};
use crate::herder::HerderError;

pub(super) const BACKOFF: Duration = Duration::from_millis(250);

impl Shared {
    pub(super) async fn watch_configs(&self, mut changes: watch::Receiver<u64>) {
        loop {
            while let Err(error) = self.catch_up().await {
                tracing::debug!(%error, "cannot read the config topic; trying again");
                tokio::time::sleep(BACKOFF).await;
            }
            while *self.configs.lock().await == self.work() {
                tokio::select! {
                    () = self.config_read_requested.notified() => break,
                    changed = changes.changed() => if changed.is_err() { return },
                }
            }
        }
    }

    async fn catch_up(&self) -> Result<(), HerderError> {
        self.read_configs().await?;
        let awaited = self.member.lock().awaited_offset();
        if let Some(offset) = awaited
            && self.end_offset().await? < offset
        {
            self.mismatch.lock().is_certain = true;
            let protocol = self.member.lock().protocol();
            self.join_result.send_replace(JoinResult::OtherConfigTopic(protocol));
        }
        Ok(())
    }

    pub(super) async fn read_configs(&self) -> Result<(), HerderError> {
        let mut last_reported = self.configs.lock().await;
        loop {
            let offset = self.config_offset();
            self.worker.read_configs().await?;
            let work = self.work();
            // If a record arrived meanwhile, `work` may or may not include it.
            if offset == self.config_offset() {
                self.update(|member, _| member.config_read(offset, work.clone()));
                *last_reported = work;
                return Ok(());
            }
        }
    }

    /// Returns the config offset as Java workers compute it, excluding trailing transaction
    /// markers.
    pub(super) fn config_offset(&self) -> i64 {
        self.worker.config_log.last_offset().map_or(-1, |last| last + 1)
    }

    async fn end_offset(&self) -> Result<i64, HerderError> {
        let partition = TopicPartition::new(Str::copy(self.worker.config_log.topic()), 0);
        let admin = self.worker.shared.client.admin();
        let ends = admin.list_offsets(&[(partition, OffsetSpec::Latest)]).await;
        let end = ends.into_iter().next().map(|(_, end)| end).transpose()?;
        Ok(end.map_or(0, |end| end.offset))
    }

    fn work(&self) -> Work {
        let machine = self.worker.machine.lock();
        let connectors = machine.config().connectors().iter();
        connectors.flat_map(|(name, entry)| Job::all_of(name, entry.task_count())).collect()
    }
}
