//! Creates and deletes a group's delivery state in the share coordinator.
//!
//! A [`StateTask`] has three steps:
//! 1. The group records its intent and bumps its epoch.
//! 2. Once that is committed, the owner calls the share coordinator. The group epoch is the state
//!    epoch, which fences earlier initializations and the partition leaders' cached state.
//! 3. The group records the results.
//!
//! A group runs one task at a time. After a failure or a failover, [`StateRequest::Reconcile`] derives
//! the remaining work from the log. An offset reset is the exception: its client retries it.

use std::collections::{BTreeMap, BTreeSet};

use protocol::{ErrorCode, Uuid};

use super::ShareError;
use super::edit::Edit;
use super::group::{Change, TopicState, TopicStates};

/// The start offset that lets the partition leader apply `share.auto.offset.reset`.
const UNSET_OFFSET: i64 = -1;
const RETRY_DELAY_MS: u64 = 1_000;

/// Clients retry this code.
pub(super) const TASK_IN_PROGRESS: ShareError = ShareError::new(
    ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
    "The group's offsets are being changed. Retry the request.",
);

/// A change to delivery state. Only `Reconcile` is allowed while the group has members.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum StateRequest {
    /// Initializes the subscribed partitions, resumes deletions and forgets deleted topics.
    Reconcile,
    /// Sets start offsets by topic id and partition. Creates the group if necessary.
    ResetOffsets(BTreeMap<(Uuid, i32), i64>),
    /// Deletes the state of these topics.
    DeleteOffsets(BTreeSet<Uuid>),
    /// Deletes all state, and then the group.
    DeleteGroup,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TaskKind {
    Reconcile,
    ChangeOffsets,
    DeleteGroup,
}

/// The calls to the share coordinator that a [`StateRequest`] needs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StateTask {
    id: u64,
    pub state_epoch: i32,
    /// Topic ids and partitions. They must be deleted before the others are initialized.
    pub delete: Vec<(Uuid, i32)>,
    /// Topic ids, partitions and start offsets.
    pub initialize: Vec<(Uuid, i32, i64)>,
}

/// The outcome of a [`StateTask`]. It omits unknown partitions, and deletions of topics without state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StateResults {
    pub deleted: BTreeMap<Uuid, Result<(), ErrorCode>>,
    pub initialized: BTreeMap<(Uuid, i32), Result<(), ErrorCode>>,
}

impl StateTask {
    /// Combines the share coordinator's results, which are in the order of the task's lists. A missing
    /// result is a failure.
    pub fn results(
        &self,
        deleted: &[Result<(), ErrorCode>],
        initialized: &[Result<(), ErrorCode>],
    ) -> StateResults {
        let missing = Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
        let mut results = StateResults::default();
        for (index, (topic_id, _)) in self.delete.iter().enumerate() {
            let result = results.deleted.entry(*topic_id).or_insert(Ok(()));
            *result = result.and(*deleted.get(index).unwrap_or(&missing));
        }
        for (index, &(topic_id, partition, _)) in self.initialize.iter().enumerate() {
            // The retry of a failed deletion would also delete the new state.
            let deletion = *results.deleted.get(&topic_id).unwrap_or(&Ok(()));
            let result = deletion.and(*initialized.get(index).unwrap_or(&missing));
            results.initialized.insert((topic_id, partition), result);
        }
        results
    }
}

impl StateResults {
    /// Returns the first error, if any call failed.
    pub fn error(&self) -> Option<ErrorCode> {
        self.deleted.values().chain(self.initialized.values()).find_map(|result| result.err())
    }
}

impl Edit<'_> {
    pub(super) fn is_reconciled(&self) -> bool {
        self.transient.reconciled == Some((self.topics_version, self.group.metadata.epoch))
    }

    /// Returns whether [`StateRequest::Reconcile`] can start and has work to do.
    pub(crate) fn needs_reconcile(&mut self) -> bool {
        let is_blocked =
            self.transient.task.is_some() || self.now.monotonic_ms < self.transient.retry_at_ms;
        if is_blocked || self.is_reconciled() {
            return false;
        }
        let mut topics = self.group.topics.iter();
        let has_work = topics
            .any(|(id, topic)| topic.is_deleting || self.topics.by_id(id).is_none())
            || !self.uninitialized().is_empty();
        if !has_work {
            self.transient.reconciled = Some((self.topics_version, self.group.metadata.epoch));
        }
        has_work
    }

    /// Returns the start offsets of the subscribed partitions that have no state.
    fn uninitialized(&self) -> BTreeMap<(Uuid, i32), i64> {
        let mut offsets = BTreeMap::new();
        let names = self.group.subscribed_topics().into_iter();
        for topic in names.filter_map(|name| self.topics.by_name(name)) {
            let state = self.group.topics.get(&topic.id);
            let missing = (0..topic.partitions)
                .filter(|partition| state.is_none_or(|it| !it.initialized.contains(partition)));
            // As in Kafka, an added partition starts at 0. `latest` would skip its first records.
            let is_consumed = state.is_some_and(|it| !it.initialized.is_empty());
            let offset = if is_consumed { 0 } else { UNSET_OFFSET };
            offsets.extend(missing.map(|partition| ((topic.id, partition), offset)));
        }
        offsets
    }

    pub(crate) fn begin_task(
        &mut self,
        id: u64,
        request: StateRequest,
    ) -> Result<StateTask, ShareError> {
        if request != StateRequest::Reconcile && !self.group.is_empty() {
            return Err(ErrorCode::NON_EMPTY_GROUP.into());
        }
        if self.transient.task.is_some() {
            return Err(TASK_IN_PROGRESS);
        }
        let mut task = StateTask { id, ..StateTask::default() };
        let mut states = TopicStates::new();
        for (topic_id, state) in &self.group.topics {
            // The share coordinator removes the state of deleted topics.
            let Some(topic) = self.topics.by_id(topic_id) else { continue };
            let is_requested = match &request {
                StateRequest::DeleteOffsets(topic_ids) => topic_ids.contains(topic_id),
                other => *other == StateRequest::DeleteGroup,
            };
            let state = if is_requested || state.is_deleting {
                task.delete.extend((0..topic.partitions).map(|partition| (topic.id, partition)));
                TopicState { name: topic.name, is_deleting: true, ..TopicState::default() }
            } else {
                state.clone()
            };
            states.insert(topic.id, state);
        }
        let (kind, offsets) = match request {
            StateRequest::Reconcile => (TaskKind::Reconcile, self.uninitialized()),
            StateRequest::ResetOffsets(offsets) => (TaskKind::ChangeOffsets, offsets),
            StateRequest::DeleteOffsets(_) => (TaskKind::ChangeOffsets, BTreeMap::new()),
            StateRequest::DeleteGroup => (TaskKind::DeleteGroup, BTreeMap::new()),
        };
        for ((topic_id, partition), offset) in offsets {
            let topic = self.topics.by_id(&topic_id);
            let Some(topic) = topic.filter(|it| (0..it.partitions).contains(&partition)) else {
                continue;
            };
            let state = states.entry(topic_id).or_default();
            state.name = topic.name;
            if !state.initialized.contains(&partition) {
                state.initializing.insert(partition);
            }
            task.initialize.push((topic_id, partition, offset));
        }
        self.update_topics(states);
        self.transient.task = Some((id, kind));
        task.state_epoch = self.group.metadata.epoch;
        Ok(task)
    }

    pub(crate) fn finish_task(
        &mut self,
        task: &StateTask,
        results: &StateResults,
    ) -> Result<(), ShareError> {
        let running = self.transient.task.take_if(|(id, _)| *id == task.id);
        let (_, kind) = running.ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
        if !self.group.has_epoch() {
            // The task's first write would have created the group, but failed.
            return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE.into());
        }
        if results.error().is_some() {
            self.transient.retry_at_ms = self.now.monotonic_ms + RETRY_DELAY_MS;
        } else if kind == TaskKind::DeleteGroup {
            self.transient.reconciled = None;
            self.apply(Change::Assignment(None));
            self.apply(Change::Topics(None));
            self.apply(Change::Group(None));
            return Ok(());
        }
        let mut states = self.group.topics.clone();
        states.retain(|topic_id, state| {
            state.is_deleting &= results.deleted.get(topic_id) != Some(&Ok(()));
            let succeeded = |partition: &i32| {
                results.initialized.get(&(*topic_id, *partition)) == Some(&Ok(()))
            };
            // A new topic is initialized as a whole, or a retry would mistake the rest for added
            // partitions.
            let is_new = kind == TaskKind::Reconcile && state.initialized.is_empty();
            if !is_new || state.initializing.iter().all(succeeded) {
                state.initialized.extend(state.initializing.extract_if(.., succeeded));
            }
            state.is_deleting || !state.initializing.is_empty() || !state.initialized.is_empty()
        });
        self.update_topics(states);
        Ok(())
    }

    fn update_topics(&mut self, states: TopicStates) {
        if states != self.group.topics {
            self.apply(Change::Topics(Some(states)));
        }
        self.bump_epoch();
    }
}
