//! The finish step: makes the target topics ordinary and writable.

use client::{ConfigOp, TopicPartition};
use protocol::records::IMPORT_CONFIG;
use tokio::time::Instant;

use super::assess::Activity;
use super::import::Importer;
use super::logs::offset_bounds;
use super::topics::Topic;
use super::{Blocker, MigrateError, Migration, Status};
use crate::POLL_WAIT;
use crate::error::{ClusterError, ErrorContext};
use crate::source::target_topics::VISIBILITY_TIMEOUT;

impl Migration {
    /// Observes the source for the quiet period, and copies its final configs, ACLs and group
    /// positions. If a cut-over is safe, takes the target topics out of import mode. It copies no
    /// records.
    ///
    /// # Errors
    /// [`MigrateError::NotReady`] if a cut-over is not safe, or as [`Migration::copy`].
    pub async fn finish(&self) -> Result<Status, MigrateError> {
        let mut activity = Activity::new(self.options.quiet_period);
        let topics = self.topics().await?;
        // Positions must not be committed to a topic that holds other data.
        self.verify_tails(&self.logs(&topics).await?).await?;
        self.assess(&topics, &mut activity).await?;
        tokio::time::sleep(self.options.quiet_period).await;
        let topics = self.topics().await?;
        let status = self.assess(&topics, &mut activity).await?;
        if !status.is_ready() {
            return Err(MigrateError::NotReady(status.blockers));
        }
        // Copying the positions of many groups takes time.
        if let Some((partition, _)) = self.find_advanced_partition(&topics, &activity).await? {
            return Err(MigrateError::NotReady(vec![Blocker::Advancing(partition)]));
        }
        for topic in topics.iter().filter(|topic| topic.is_importing()) {
            let change = vec![(IMPORT_CONFIG.to_owned(), ConfigOp::Delete)];
            let result = self.target.admin().alter_topic_configs(&topic.name, change).await;
            result.context(format_args!("make topic {} writable", topic.name))?;
        }
        if let Some((partition, offset)) = self.find_advanced_partition(&topics, &activity).await? {
            return Err(MigrateError::WrittenDuringCutOver { partition, offset });
        }
        self.wait_until_writable().await?;
        Ok(status)
    }

    /// Returns a source partition that has grown since it was last observed, and its end then.
    async fn find_advanced_partition(
        &self,
        topics: &[Topic],
        activity: &Activity,
    ) -> Result<Option<(TopicPartition, i64)>, ClusterError> {
        let partitions = Vec::from_iter(topics.iter().flat_map(Topic::partitions));
        let bounds = offset_bounds(&self.source.admin(), &partitions, "source").await?;
        Ok(bounds.into_iter().find_map(|(partition, offsets)| {
            let observed = *activity.ends.get(&partition)?;
            (observed < offsets.end).then_some((partition, observed))
        }))
    }

    /// Waits for the leaders, because producers do not retry a write that import mode rejects.
    async fn wait_until_writable(&self) -> Result<(), MigrateError> {
        let deadline = Instant::now() + VISIBILITY_TIMEOUT;
        while !Importer::new(self.target.clone(), &self.topics().await?)
            .has_left_import_mode()
            .await?
        {
            if Instant::now() > deadline {
                let action = "confirm that the topics are writable".to_owned();
                return Err(ClusterError::Timeout(action).into());
            }
            tokio::time::sleep(POLL_WAIT).await;
        }
        Ok(())
    }
}
