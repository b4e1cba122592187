//! The copy step: copies records and keeps everything else up to date.

use std::collections::HashSet;
use std::ops::ControlFlow;

use protocol::Uuid;

use super::assess::Activity;
use super::topics::Topic;
use super::{MigrateError, Migration, Status};
use crate::RETRY_WAIT;

impl Migration {
    /// Copies continuously from the target's log end offsets. Calls `report` after each update of
    /// the status, and returns when that breaks. Retries after retriable errors.
    ///
    /// # Errors
    /// If a target topic holds other data, a source topic was recreated or truncated, or a cluster
    /// rejects a request permanently.
    pub async fn copy(
        &self,
        mut report: impl FnMut(&Status) -> ControlFlow<()>,
    ) -> Result<(), MigrateError> {
        let (mut known_ids, mut activity) =
            (HashSet::new(), Activity::new(self.options.quiet_period));
        loop {
            match self.copy_until_topics_change(&mut known_ids, &mut activity, &mut report).await {
                Ok(ControlFlow::Break(())) => return Ok(()),
                Ok(ControlFlow::Continue(())) => {}
                Err(error) if error.is_retriable() => {
                    tracing::warn!("{error}; retrying");
                    tokio::time::sleep(RETRY_WAIT).await;
                }
                Err(error) => return Err(error),
            }
        }
    }

    async fn copy_until_topics_change(
        &self,
        known_ids: &mut HashSet<Uuid>,
        activity: &mut Activity,
        report: &mut impl FnMut(&Status) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, MigrateError> {
        let topics = self.prepare(known_ids).await?;
        // Otherwise, the target's default cleanup policy could apply to the first records.
        self.sync_configs(&topics).await?;
        let logs = self.logs(&topics).await?;
        self.verify_tails(&logs).await?;
        let monitor = async {
            loop {
                let current = self.prepare(known_ids).await?;
                if !current.iter().map(fingerprint).eq(topics.iter().map(fingerprint)) {
                    return Ok(ControlFlow::Continue(()));
                }
                if report(&self.assess(&current, activity).await?).is_break() {
                    return Ok(ControlFlow::Break(()));
                }
                tokio::time::sleep(self.options.sync_interval).await;
            }
        };
        tokio::select! {
            Err(error) = self.copy_records(&topics, &logs) => Err(error),
            result = monitor => result,
        }
    }
}

/// Returns the properties of a topic that must not change while its records are copied.
fn fingerprint(topic: &Topic) -> (&str, &str, usize, Option<Uuid>) {
    let target_id = topic.target.as_ref().map(|target| target.description.topic_id);
    (&topic.name, &topic.origin, topic.source.partition_count(), target_id)
}
