//! Share group updates: epochs, target assignments and sessions.

use std::collections::HashMap;

use protocol::Str;
use protocol::messages::{
    ShareGroupMetadataValue as GroupValue,
    ShareGroupTargetAssignmentMetadataValue as AssignmentValue,
};

use super::group::{Change, ShareGroup};
use super::settings::ShareSettings;
use super::state::TaskKind;
use crate::assignors::{Candidate, Partitions, Subject, simple};
use crate::consumer::{Topics, topics_hash};
use crate::machine::Now;
use crate::timers::{Due, Timer, Timers};

/// Group state that need not survive a coordinator failover.
#[derive(Debug, Default)]
pub(crate) struct TransientState {
    pub(crate) timers: Timers,
    /// The id and kind of the state task in progress.
    pub(super) task: Option<(u64, TaskKind)>,
    /// The earliest time at which a failed state task is retried.
    pub(super) retry_at_ms: u64,
    /// The topics version and group epoch at which no state task was needed.
    pub(super) reconciled: Option<(u64, i32)>,
}

impl TransientState {
    /// Starts missing session timers after the group is loaded from the log.
    pub(crate) fn resume(&mut self, group: &ShareGroup, settings: &ShareSettings, now_ms: u64) {
        self.reconciled = None;
        for id in group.members.keys() {
            self.timers.set_if_absent(id, Timer::Session, now_ms + settings.session_timeout_ms);
        }
    }
}

/// A group update in progress. An operation that fails does so before its first change.
pub(crate) struct Edit<'a> {
    pub(crate) group: &'a mut ShareGroup,
    pub(crate) transient: &'a mut TransientState,
    pub(crate) topics: &'a dyn Topics,
    /// Changes whenever the topic metadata is replaced.
    pub(crate) topics_version: u64,
    pub(crate) settings: &'a ShareSettings,
    pub(crate) now: Now,
    /// In the order of the records.
    pub(crate) changes: Vec<Change>,
}

impl Edit<'_> {
    pub(super) fn apply(&mut self, change: Change) {
        self.group.change(change.clone());
        self.changes.push(change);
    }

    /// Invalidates the target assignment. An update calls this at most once.
    pub(super) fn bump_epoch(&mut self) {
        self.group.metadata = GroupValue {
            epoch: self.group.metadata.epoch.saturating_add(1),
            metadata_hash: topics_hash(self.group.subscribed_topics().into_iter(), self.topics),
        };
        // Write the epoch first, so the next coordinator sees a stale target after a partial write.
        self.changes.insert(0, Change::Group(Some(self.group.metadata.clone())));
    }

    pub(super) fn is_target_stale(&self) -> bool {
        self.group.assignment.assignment_epoch < self.group.metadata.epoch
    }

    /// Recomputes the target if the group changed and the assignment interval has elapsed.
    pub(super) fn update_target(&mut self) {
        if !self.is_target_stale() || self.is_assignment_delayed() {
            return;
        }
        for (id, target) in self.compute_targets() {
            if self.group.targets.get(&id) != Some(&target) {
                self.apply(Change::Target(id, Some(target)));
            }
        }
        self.apply(Change::Assignment(Some(AssignmentValue {
            assignment_epoch: self.group.metadata.epoch,
            assignment_timestamp: self.now.wall_ms,
        })));
    }

    /// An idle group is not delayed, and neither is one after a backward clock jump.
    fn is_assignment_delayed(&self) -> bool {
        let elapsed_ms =
            self.now.wall_ms.saturating_sub(self.group.assignment.assignment_timestamp);
        u64::try_from(elapsed_ms).is_ok_and(|ms| ms < self.settings.assignment_interval_ms)
            && self.group.targets.values().any(|target| !target.is_empty())
    }

    fn compute_targets(&self) -> Vec<(Str, Partitions)> {
        let initialized = self.group.initialized();
        let unassigned = Partitions::new();
        let mut subject = Subject::default();
        let mut indexes = HashMap::new();
        for name in self.group.subscribed_topics() {
            if let Some(topic) = self.topics.by_name(name) {
                indexes.insert(name, subject.topics.len());
                subject.topics.push((topic.id, usize::try_from(topic.partitions).unwrap_or(0)));
            }
        }
        for (subscription, (id, member)) in self.group.members.iter().enumerate() {
            let names = member.subscribed_topic_names.iter();
            subject
                .subscriptions
                .push(names.filter_map(|name| indexes.get(name)).copied().collect());
            let target = self.group.targets.get(id).unwrap_or(&unassigned);
            subject.members.push(Candidate { id, instance_id: None, subscription, target });
        }
        self.group.members.keys().cloned().zip(simple::assign(&subject, &initialized)).collect()
    }

    /// Restarts a member's session timer.
    pub(super) fn touch(&mut self, id: &str) {
        if let Some((id, _)) = self.group.members.get_key_value(id) {
            let at_ms = self.now.monotonic_ms + self.settings.session_timeout_ms;
            self.transient.timers.set(id, Timer::Session, at_ms);
        }
    }

    pub(crate) fn expire(&mut self, due: Due) {
        due.waiting.iter().for_each(|id| self.touch(id));
        let mut expired = due.expired(|_| false);
        expired.retain(|id| self.group.members.contains_key(id));
        if !expired.is_empty() {
            self.remove(expired);
        }
    }

    pub(super) fn remove(&mut self, ids: impl IntoIterator<Item = Str>) {
        for id in ids {
            self.transient.timers.forget(&id);
            self.apply(Change::Progress(id.clone(), None));
            self.apply(Change::Target(id.clone(), None));
            self.apply(Change::Profile(id, None));
        }
        self.bump_epoch();
    }
}
