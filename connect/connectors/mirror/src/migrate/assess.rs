//! Brings everything except records up to date, and determines whether a cut-over is safe.

use std::time::{Duration, Instant};

use client::TopicPartition;

use super::change_tracker::ChangeTracker;
use super::groups::Positions;
use super::topics::Topic;
use super::{Blocker, MigrateError, Migration, Status};

/// Recent changes on the source.
#[derive(Debug)]
pub(super) struct Activity {
    pub(super) ends: ChangeTracker<TopicPartition, i64>,
    groups: ChangeTracker<String, Positions>,
}

impl Activity {
    pub(super) fn new(quiet_period: Duration) -> Self {
        Self { ends: ChangeTracker::new(quiet_period), groups: ChangeTracker::new(quiet_period) }
    }
}

impl Migration {
    pub(super) async fn assess(
        &self,
        topics: &[Topic],
        activity: &mut Activity,
    ) -> Result<Status, MigrateError> {
        let mut status = Status { topics: topics.len(), ..Status::default() };
        status.omissions = self.sync_configs(topics).await?;
        status.omissions.extend(self.sync_acls().await?);
        status.omissions.extend(self.omitted_settings().await);
        status.omissions.extend(self.orphans(topics).await?.iter().map(|name| {
            format!("deletion of topic {name}: its copy is read-only; delete it on the target")
        }));
        let missing = topics.iter().filter(|topic| !topic.is_complete());
        status.blockers.extend(missing.map(|topic| Blocker::TopicMissing(topic.name.clone())));

        let logs = self.logs(topics).await?;
        let ends = logs.iter().map(|(partition, log)| (partition.clone(), log.source.end));
        let advancing = activity.ends.observe(ends, Instant::now());
        self.trim(topics, &logs).await?;
        let groups = self.sync_groups(&logs, &mut status).await?;
        status.partitions = logs.len();
        status.groups = groups.len();
        let committing = activity.groups.observe(groups, Instant::now());

        for (partition, log) in logs {
            status.total_offsets = status.total_offsets.saturating_add(log.total_offsets());
            status.remaining_offsets =
                status.remaining_offsets.saturating_add(log.remaining_offsets());
            if advancing.binary_search(&partition).is_ok() {
                status.blockers.push(Blocker::Advancing(partition));
            } else if log.last_stable_offset < log.source.end {
                status.blockers.push(Blocker::OpenTransaction(partition));
            } else if log.is_behind() {
                status.blockers.push(Blocker::Behind(partition));
            }
        }
        status.blockers.extend(committing.into_iter().map(Blocker::Committing));
        Ok(status)
    }
}
