//! The revert step: returns to the source after clients have written to the target.
//!
//! ```text
//! check that both clusters are idle ▶ freeze ▶ record the source's end offsets
//!     ▶ append the records ▶ commit the translated positions ▶ record the completion
//! ```
//!
//! The target stays frozen, and keeps all of its records. A repeated call resumes, but skips the
//! completed topics, whose groups may have advanced on the source.
//!
//! Kafka has no conditional append, so two processes could both append a record. Each therefore
//! stops once another has written a cut-over, and one that starts later sees the source advance.

use std::collections::{BTreeMap, BTreeSet};

use client::TopicPartition;

use super::copy_back::{Appended, Span};
use super::cut_over::{CutOver, CutOvers};
use super::groups::{Groups, Positions, commit};
use super::logs::{Logs, logs_of};
use super::mode::Mode;
use super::share_groups::state_omission;
use super::topics::{Failures, Selection, Topic};
use super::{Blocker, MigrateError, Migration, Outcome};
use crate::source::target_topics::saturating_i32;

impl Migration {
    /// Appends the committed records that the target has received since the cut-over to the source,
    /// and commits the equivalent position of each group there. The target topics become read-only.
    ///
    /// The appended records get consecutive offsets, so these can be lower than on the target.
    ///
    /// # Errors
    /// [`MigrateError::NotReady`] if clients are running, or if a cluster cannot be read. The
    /// errors of single topics and groups are in the result.
    pub async fn revert(&self) -> Result<Outcome, MigrateError> {
        let mut outcome = Outcome::default();
        let revision = self.revision().await?;
        let (mut selection, mut cut_overs) = Box::pin(self.select_reverted(&mut outcome)).await?;
        // Nothing is frozen unless every topic can be reverted, since applications use several.
        if selection.failures.is_empty() && !selection.topics.is_empty() {
            Box::pin(self.freeze_if_idle(&mut selection, &cut_overs, &mut outcome)).await?;
            if selection.failures.is_empty() {
                Box::pin(self.revert_frozen(
                    &mut selection,
                    &mut cut_overs,
                    revision,
                    &mut outcome,
                ))
                .await?;
            }
        }
        outcome.topics.sort();
        outcome.errors.extend(selection.failures.iter().cloned());
        Ok(outcome)
    }

    /// Returns the topics that remain to be reverted, and their recorded cut-overs.
    async fn select_reverted(
        &self,
        outcome: &mut Outcome,
    ) -> Result<(Selection, CutOvers), MigrateError> {
        let mut selection = self.topics().await?;
        let prefix = format!("{}/", self.source_id);
        for (topic, import_source) in self.only_on_target(&selection).await? {
            // A read-only copy has only records that the source also had.
            if !import_source.starts_with(&prefix) {
                selection.failures.add(&topic, MigrateError::OnlyOnTarget { topic: topic.clone() });
            }
        }
        let mut cut_overs = self.cut_overs(&selection.topics).await?;
        let mut excluded_before = BTreeSet::new();
        selection.topics.retain(|topic| {
            let reverted =
                cut_overs.get(&topic.name).filter(|it| it.is_reverted && topic.is_frozen());
            if let Some(cut_over) = reverted {
                outcome.topics.push(topic.name.clone());
                excluded_before.extend(cut_over.excluded_groups.iter().cloned());
            } else if topic.is_importing() {
                outcome.omissions.insert(format!(
                    "group positions in topic {}: it is not cut over, so groups resume at their \
                     positions on the source",
                    topic.name
                ));
            }
            topic.is_released() && reverted.is_none()
        });
        for pattern in excluded_before {
            if !self.options.excluded_groups.contains(&pattern) {
                outcome.errors.push(MigrateError::GroupsNotReverted { pattern });
            }
        }
        selection.require(Topic::check_partition_count);
        cut_overs
            .retain(|name, it| selection.get(name).is_some_and(|topic| topic.origin == it.origin));
        outcome.omissions.insert(
            "changes to configs and ACLs, and deletions of topics and records, on the target"
                .to_owned(),
        );
        Ok((selection, cut_overs))
    }

    async fn freeze_if_idle(
        &self,
        selection: &mut Selection,
        cut_overs: &CutOvers,
        outcome: &mut Outcome,
    ) -> Result<(), MigrateError> {
        let earlier = self.logs(selection).await;
        // Without a cut-over, only an empty source topic is known to have none of the records.
        selection.require(|topic| {
            let is_empty = || logs_of(&earlier, &topic.name).all(|(_, log)| log.source.end == 0);
            if cut_overs.contains_key(&topic.name) || is_empty() {
                return Ok(());
            }
            Err(MigrateError::NoCutOver { topic: topic.name.clone() })
        });
        if !selection.failures.is_empty() {
            return Ok(());
        }
        tokio::time::sleep(self.options.quiet_period).await;
        let logs = self.logs(selection).await;
        let source = self.groups(&self.source.admin(), "source").await;
        let target = self.groups(&self.target.admin(), "target").await;
        let mut blockers = pending_writes(&logs);
        for (partition, log) in &logs {
            let ends = (log.source.end, log.target.end);
            if earlier.get(partition).is_none_or(|it| (it.source.end, it.target.end) != ends) {
                blockers.push(Blocker::Advancing(partition.clone()));
            }
        }
        blockers.extend(active_groups(&source, &logs).into_iter().map(Blocker::SourceMembers));
        blockers.extend(active_groups(&target, &logs).into_iter().map(Blocker::TargetMembers));
        require_none(blockers)?;
        selection.failures.groups.extend(source.errors.into_iter().chain(target.errors));
        if selection.failures.is_empty() {
            self.create_cut_over_topic().await?;
            let unconfirmed =
                self.set_mode(&Vec::from_iter(&selection.topics), Mode::Frozen).await?;
            let is_outdated =
                unconfirmed.iter().any(|it| matches!(it, MigrateError::OutdatedTarget { .. }));
            selection.failures.extend(unconfirmed);
            // Repeating the step cannot help, so the clients must be able to resume on the target.
            if is_outdated {
                let still_frozen = self.unfreeze(&selection.topics, cut_overs).await?;
                outcome.errors.extend(still_frozen.topics.into_values());
            }
        }
        Ok(())
    }

    async fn revert_frozen(
        &self,
        selection: &mut Selection,
        cut_overs: &mut CutOvers,
        revision: i64,
        outcome: &mut Outcome,
    ) -> Result<(), MigrateError> {
        let logs = self.logs(selection).await;
        let groups = self.groups(&self.target.admin(), "target").await;
        let mut blockers = pending_writes(&logs);
        blockers.extend(active_groups(&groups, &logs).into_iter().map(Blocker::TargetMembers));
        require_none(blockers)?;
        selection.failures.groups.extend(groups.errors.iter().cloned());
        if !selection.failures.is_empty() {
            return Ok(());
        }
        let spans = &plan(selection, &logs, &groups, cut_overs);
        self.check_revision(revision).await?;
        self.write_cut_overs(cut_overs, &[]).await?;
        let revision = revision + i64::from(saturating_i32(cut_overs.len()));
        let results = self
            .for_each_partition(&logs, |mut readers, partition, log| async move {
                let span = &spans[partition];
                let result = self.copy_back(&mut readers, partition, log, span, revision).await;
                (readers, result)
            })
            .await;
        let mut appended = BTreeMap::new();
        for (partition, result) in results {
            outcome.omissions.extend(spans[&partition].describe_foreign_records(&partition));
            match result {
                Ok(result) => {
                    outcome.records += result.records;
                    outcome.omissions.extend(result.describe_foreign_records(&partition));
                    appended.insert(partition, result);
                }
                Err(error) => selection.failures.add(&partition.topic, error),
            }
        }
        let commits = translate(&groups, &appended);
        let queues = groups.share_groups.iter().filter(|id| commits.contains_key(*id));
        outcome.omissions.extend(queues.map(|id| state_omission(id)));
        outcome.groups = commits.len();
        for (id, error) in commit(&self.source.admin(), commits, &groups.share_groups).await {
            let action = format!("commit the positions of group {id} on the source");
            selection.failures.groups.push(MigrateError::request(action, error));
        }
        let latest = self.logs(selection).await;
        selection.failures.extend(unexpected_writes(&logs, &latest, &appended));
        if selection.failures.groups.is_empty() {
            cut_overs.retain(|name, _| !selection.failures.contains(name));
            for cut_over in cut_overs.values_mut() {
                cut_over.is_reverted = true;
                cut_over.excluded_groups.clone_from(&self.options.excluded_groups);
            }
            self.write_cut_overs(cut_overs, &[]).await?;
            outcome.topics.extend(cut_overs.keys().cloned());
        }
        Ok(())
    }
}

fn require_none(blockers: Vec<Blocker>) -> Result<(), MigrateError> {
    if blockers.is_empty() { Ok(()) } else { Err(MigrateError::NotReady(blockers)) }
}

/// Returns the partitions with records that may still become visible. On the source, those of an
/// interrupted call would be appended twice.
fn pending_writes(logs: &Logs) -> Vec<Blocker> {
    let mut blockers = Vec::new();
    for (partition, log) in logs {
        if log.has_unreplicated_records() {
            blockers.push(Blocker::Unreplicated(partition.clone()));
        } else if log.source_stable < log.source.end || log.target_stable < log.target.end {
            blockers.push(Blocker::OpenTransaction(partition.clone()));
        }
    }
    blockers
}

/// Returns a failure for each topic that another process has written to since `frozen` was read.
fn unexpected_writes(
    frozen: &Logs,
    latest: &Logs,
    appended: &BTreeMap<TopicPartition, Appended>,
) -> Failures {
    let mut failures = Failures::default();
    for (partition, result) in appended {
        // A partition that cannot be read has failed already.
        let Some(log) = latest.get(partition) else { continue };
        if log.target.end != frozen[partition].target.end {
            failures.add(&partition.topic, MigrateError::Concurrent);
        } else if log.source.end != result.source_end {
            let offset = result.source_end;
            let error = MigrateError::SourceChanged { partition: partition.clone(), offset };
            failures.add(&partition.topic, error);
        }
    }
    failures
}

fn active_groups(groups: &Groups, logs: &Logs) -> Vec<String> {
    let active =
        groups.by_id.iter().filter(|(_, group)| group.is_active(|it| logs.contains_key(it)));
    active.map(|(id, _)| id.clone()).collect()
}

/// Returns the span of each partition of `logs`, and adds its start to the cut-overs unless an
/// earlier call has.
fn plan(
    selection: &Selection,
    logs: &Logs,
    groups: &Groups,
    cut_overs: &mut CutOvers,
) -> BTreeMap<TopicPartition, Span> {
    let mut spans = BTreeMap::new();
    for topic in &selection.topics {
        let cut_over = cut_overs.entry(topic.name.clone()).or_insert_with(|| CutOver::new(topic));
        cut_over.is_reverted = false;
        for (partition, log) in logs_of(logs, &topic.name) {
            let source_start =
                *cut_over.revert_starts.entry(partition.partition).or_insert(log.source.end);
            let span = Span {
                cut_over: cut_over.end(partition),
                source_start,
                positions: BTreeSet::new(),
            };
            spans.insert(partition.clone(), span);
        }
    }
    for (partition, (offset, _)) in groups.by_id.values().flat_map(|group| &group.positions) {
        if let Some(span) = spans.get_mut(partition) {
            span.positions.insert(*offset);
        }
    }
    spans
}

/// Returns the source's positions for the target's, in the partitions that were appended to.
fn translate(
    groups: &Groups,
    appended: &BTreeMap<TopicPartition, Appended>,
) -> BTreeMap<String, Positions> {
    let mut commits = BTreeMap::new();
    for (id, group) in &groups.by_id {
        let mut positions = Positions::new();
        for (partition, (offset, metadata)) in group.positions.clone() {
            if let Some(offset) = appended.get(&partition).and_then(|it| it.positions.get(&offset))
            {
                positions.insert(partition, (*offset, metadata));
            }
        }
        if !positions.is_empty() {
            commits.insert(id.clone(), positions);
        }
    }
    commits
}
