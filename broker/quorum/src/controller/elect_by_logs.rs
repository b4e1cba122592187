//! Elections that use the replicas' logs, like the unclean recovery of KIP-966. The controller
//! collects the reports, and [`super::comparison`] chooses among them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use protocol::Uuid;

use super::comparison::{Blocked, Choice, Comparison, Policy, Reported};
use super::election::Election;
use super::log_report::LogReport;
use super::partition_edit::PartitionEdit;
use super::rules::TopicRules;
use super::{Command, Controller, Decision, Draft, Entropy};
use crate::features::LOG_REPORTS;
use crate::image::{MetadataImage, PartitionImage};
use crate::record::{MetadataRecord, PartitionChange};

impl MetadataImage {
    /// Returns whether a leader from outside the ISR is chosen by its log. It is not if there is
    /// nothing to compare, or a replica runs a release that does not report its log.
    #[doc(hidden)]
    pub fn compares_logs(&self, topic_id: &Uuid, replicas: &[i32]) -> bool {
        let mut brokers = replicas.iter().filter_map(|id| self.broker(*id));
        replicas.len() > 1
            && !self.is_restoring(topic_id)
            && brokers.all(|broker| broker.features.contains_key(LOG_REPORTS))
    }
}

/// Returns the active controller's image, which its broker may not have applied yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadImage;

impl Command for ReadImage {
    type Answer = Arc<MetadataImage>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        Decision::rejection(Arc::clone(&controller.image))
    }
}

/// Elects leaders for partitions that have none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ElectByLogs {
    pub partitions: Vec<PartitionReports>,
    /// Whether an administrator has requested an unclean election.
    pub is_manual: bool,
    /// How long to wait for replicas without a report.
    pub timeout: Duration,
}

/// The brokers' responses for one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionReports {
    pub topic_id: Uuid,
    pub partition: i32,
    /// By broker id.
    pub replicas: BTreeMap<i32, ReplicaReport>,
    /// The time since the last replica became available.
    pub waited: Duration,
}

/// A broker's response for one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaReport {
    pub broker_epoch: i64,
    /// `None` if the log cannot be opened.
    pub log: Option<LogReport>,
}

/// The result of [`ElectByLogs`] for one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ElectionOutcome {
    Elected {
        leader: i32,
        end_offset: i64,
        /// Whether the leader has all committed records, as far as any replica can tell.
        is_clean: bool,
        /// The replicas whose logs were not compared.
        absent: Vec<i32>,
    },
    /// The best replica has become eligible, and the next attempt elects it.
    Nominated,
    Blocked(Blocked),
    /// The partition has a leader, or no longer exists.
    NotNeeded,
}

impl Command for ElectByLogs {
    /// In the order of the partitions.
    type Answer = Vec<ElectionOutcome>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let mut draft = Draft::of(controller);
        let mut outcomes = Vec::new();
        for reports in &self.partitions {
            let (outcome, change) = self.elect(controller, &draft.image, reports);
            draft.add(change.map(MetadataRecord::PartitionChange).into_iter().collect());
            outcomes.push(outcome);
        }
        draft.decision(false, outcomes)
    }
}

impl ElectByLogs {
    fn elect(
        &self,
        controller: &Controller,
        image: &MetadataImage,
        reports: &PartitionReports,
    ) -> (ElectionOutcome, Option<PartitionChange>) {
        let topic = image.topic_by_id(&reports.topic_id);
        let found = topic.and_then(|topic| Some((topic, topic.partition(reports.partition)?)));
        let found = found.filter(|(_, it)| it.leader < 0 && !image.is_followed(it));
        let Some((topic, partition)) = found else {
            return (ElectionOutcome::NotNeeded, None);
        };
        let rules = TopicRules::of(controller, image, topic);
        let comparison = self.comparison(controller, image, rules, partition, reports);
        let Choice { leader, is_clean } = match comparison.choose() {
            Ok(choice) => choice,
            Err(blocked) => return (ElectionOutcome::Blocked(blocked), None),
        };
        if is_clean && !comparison.is_eligible(leader.id) {
            let change = nominate(reports, partition, leader.id);
            return (ElectionOutcome::Nominated, Some(change));
        }
        // A replica with a shorter log may have lost committed records.
        let is_behind = |it: &&Reported<'_>| it.log.cmp_recency(leader.log).is_lt();
        let behind: Vec<i32> =
            comparison.reported.iter().filter(is_behind).map(|it| it.id).collect();
        let edit = PartitionEdit::new(image, rules, topic.id, reports.partition, partition);
        let edit = behind.into_iter().fold(edit, PartitionEdit::lost_tail);
        let change = edit.election(Election::Compared { leader: leader.id }).build();
        let end_offset = leader.log.end_offset;
        let absent = comparison.absent();
        (ElectionOutcome::Elected { leader: leader.id, end_offset, is_clean, absent }, change)
    }

    /// Ignores reports from before a broker's restart or the end of the last leadership.
    fn comparison<'a>(
        &self,
        controller: &Controller,
        image: &'a MetadataImage,
        rules: TopicRules,
        partition: &'a PartitionImage,
        reports: &'a PartitionReports,
    ) -> Comparison<'a> {
        let mut reported = Vec::new();
        let mut expected = Vec::new();
        for broker in partition.replicas.iter().filter_map(|id| image.broker(*id)) {
            let id = broker.id;
            let report = reports.replicas.get(&id);
            let report =
                report.filter(|it| it.broker_epoch == broker.epoch && broker.is_readable());
            match report.map(|report| &report.log) {
                Some(Some(log)) if log.leader_epoch == partition.leader_epoch => {
                    reported.push(Reported { id, log });
                }
                Some(None) => {}
                _ if !broker.fenced || controller.is_starting(id) => expected.push(id),
                _ => {}
            }
        }
        let policy = match (self.is_manual, rules.unclean_election) {
            (true, _) => Policy::Manual,
            (false, true) => Policy::Unclean,
            (false, false) => Policy::Clean,
        };
        Comparison {
            image,
            partition,
            reported,
            expected,
            min_isr: partition.effective_min_isr(rules.min_insync_replicas),
            policy,
            waited: reports.waited,
            timeout: self.timeout,
        }
    }
}

/// Makes a replica eligible. Its election is a separate change, because brokers count that of a replica
/// that was not eligible as unclean.
fn nominate(
    reports: &PartitionReports,
    partition: &PartitionImage,
    nominee: i32,
) -> PartitionChange {
    let emptied = partition.emptied_replicas.iter().copied().filter(|id| *id != nominee);
    PartitionChange {
        elr: Some([&*partition.elr, &[nominee]].concat()),
        last_known_elr: Some(Vec::new()),
        emptied_replicas: Some(emptied.collect()),
        ..PartitionChange::of(reports.topic_id, reports.partition)
    }
}
