//! Shared worker status, written by the worker thread.

use super::error::SessionError;
use super::ledger::Ledger;
use super::status::{
    InputStatus, StandbyStatus, StandbysStatus, TaskStatus, WorkerState, WorkerStatus,
};
use super::steps::StepCounts;
use crate::lookup::Counters;
use crate::platform::now_ms;
use crate::processor::{DropCount, DropReason, JoinCounts};
use crate::task::{Failure, RecordCounts, TaskCounters};
use crate::topology::{Guarantee, NodeId, TaskId};
use health::failure_rate::{self, FailureRate};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use protocol::{Str, TopicPartition};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const WAITING_FOR_BROKERS: &str =
    "waiting for the brokers: they do not acknowledge what is written, or do not answer";

/// Status shared between the loop and its readers.
#[derive(Debug, Default)]
pub(super) struct SharedState {
    state: WorkerState,
    message: Option<String>,
    /// Replaces the message of a failed worker where record data must not appear.
    redacted_message: Option<String>,
    tasks: BTreeMap<TaskId, TaskEntry>,
    /// Standby tasks and their lag.
    standbys: BTreeMap<TaskId, Option<u64>>,
    standby_records: u64,
    ends: BTreeMap<(String, i32), i64>,
    restored: u64,
    unreadable: u64,
    restarts: u64,
    commits: u64,
    /// By step. A record that fails outside a task counts under `reading`, or under the topic that
    /// rejected its result.
    drops: BTreeMap<(Str, DropReason), u64>,
    ledger: Ledger,
    failure_rate: FailureRate,
    /// The total of failed records, and the time of the commit that first included them all.
    last_failure: Option<(u64, i64)>,
    has_transactions: bool,
    dead_letter_topic: Option<String>,
    /// Describes the first dead letter. It can quote the record.
    first_dead_letter: Option<String>,
    /// The settings that do not suit the app or its brokers, by name.
    config_warnings: BTreeMap<&'static str, String>,
    /// Whether the worker knows if the state must be rebuilt.
    has_checked_state: bool,
    /// The progress of an incomplete rebuild.
    rebuild: Option<String>,
    /// A warning that lasts while a particular member is in the group.
    group_warning: Option<String>,
    /// Whether the worker is waiting for the brokers.
    is_waiting_for_brokers: bool,
    /// Reason the worker is waiting for the schema registry.
    registry_wait: Option<String>,
    /// The failing lookup that a task is waiting for.
    lookup_wait: Option<String>,
    /// By the name of the step.
    lookup_counters: BTreeMap<String, Arc<Counters>>,
    /// Counters of tasks that are gone.
    closed_task_counters: TaskCounters,
    records: RecordCounts,
    steps: StepCounts,
    joins: BTreeMap<Str, JoinCounts>,
}

#[derive(Debug, Default, Clone)]
struct TaskEntry {
    restoring: bool,
    counters: TaskCounters,
    inputs: BTreeMap<(String, i32), i64>,
}

impl SharedState {
    /// Returns the totals since the worker started.
    fn counters(&self) -> TaskCounters {
        let total = self.tasks.values().map(|it| it.counters).fold(self.closed_task_counters, sum);
        total.with_drops(self.drops.iter().map(|((_, reason), count)| (*reason, *count)))
    }

    /// Returns the status message of a running worker.
    fn status_message(&self) -> Option<String> {
        if self.state != WorkerState::Running {
            return None;
        }
        if self.is_waiting_for_brokers {
            return Some(WAITING_FOR_BROKERS.to_owned());
        }
        let warning = self.group_warning.as_ref().or(self.rebuild.as_ref());
        self.lookup_wait.as_ref().or(warning).cloned().or_else(|| {
            let warnings = Vec::from_iter(self.config_warnings.values().map(String::as_str));
            (!warnings.is_empty()).then(|| warnings.join("; "))
        })
    }
}

/// See [`SharedStatus::report_long_wait`].
#[derive(Debug)]
pub(super) struct LongWait(SharedStatus);

impl Drop for LongWait {
    fn drop(&mut self) {
        self.0.0.lock().is_waiting_for_brokers = false;
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct SharedStatus(Arc<Mutex<SharedState>>);

impl SharedStatus {
    pub(super) fn set_state(&self, state: WorkerState, message: Option<String>) {
        let mut shared_status = self.0.lock();
        if shared_status.state != state {
            tracing::info!(
                from = shared_status.state.name(),
                to = state.name(),
                message,
                "streams worker"
            );
        } else if message != shared_status.message
            && let Some(message) = &message
        {
            tracing::info!(state = state.name(), "{message}");
        }
        shared_status.state = state;
        shared_status.message = message;
    }

    /// Reports a permanent failure.
    pub(super) fn set_failed(&self, error: &SessionError) {
        if let SessionError::Record(failure) = error {
            let message = "see the worker's log for the cause".to_owned();
            let redacted =
                SessionError::Record(Box::new(Failure { message, ..(**failure).clone() }));
            self.0.lock().redacted_message = Some(redacted.to_string());
        }
        self.set_state(WorkerState::Error, Some(error.to_string()));
    }

    /// Returns the snapshot for the admin port. It warns of failing records, and omits error
    /// details that may quote one.
    pub(super) fn redacted_snapshot(&self) -> WorkerStatus {
        let mut status = self.snapshot();
        status.message = self.0.lock().redacted_message.clone().or(status.message);
        if status.state == WorkerState::Running && self.is_failing() {
            let other = status.message.map_or_default(|message| message + "; ");
            status.message = Some(other + failure_rate::MESSAGE);
        }
        status
    }

    /// Reports that the worker cannot start until an administrator acts.
    pub(super) fn set_blocked(&self, message: String) {
        let mut shared_status = self.0.lock();
        if shared_status.message.as_ref() != Some(&message) {
            tracing::warn!("{message}");
        }
        shared_status.state = WorkerState::Created;
        shared_status.message = Some(message);
    }

    pub(super) fn state(&self) -> WorkerState {
        self.0.lock().state
    }

    pub(super) fn record_restart(&self) {
        self.0.lock().restarts += 1;
    }

    pub(super) fn set_guarantee(&self, guarantee: Guarantee) {
        self.0.lock().has_transactions = guarantee == Guarantee::ExactlyOnceV2;
    }

    pub(super) fn guarantee(&self) -> Guarantee {
        if self.0.lock().has_transactions {
            Guarantee::ExactlyOnceV2
        } else {
            Guarantee::AtLeastOnce
        }
    }

    pub(super) fn add_drops<'a>(&self, counts: impl Iterator<Item = (&'a Str, DropReason, u64)>) {
        let drops = &mut self.0.lock().drops;
        for (step, reason, count) in counts {
            *drops.entry((step.clone(), reason)).or_default() += count;
        }
    }

    pub(super) fn drops(&self) -> Vec<DropCount> {
        let mut drops = Vec::new();
        for ((step, reason), count) in &self.0.lock().drops {
            drops.push(DropCount { step: step.to_string(), reason: *reason, count: *count });
        }
        drops
    }

    /// Locks the whole status until the guard is dropped.
    pub(super) fn ledger(&self) -> MappedMutexGuard<'_, Ledger> {
        MutexGuard::map(self.0.lock(), |shared_status| &mut shared_status.ledger)
    }

    pub(super) fn set_dead_letter_topic(&self, topic: &str) {
        self.0.lock().dead_letter_topic.get_or_insert_with(|| topic.to_owned());
    }

    pub(super) fn note_dead_letter(&self, failure: &impl ToString) {
        self.0.lock().first_dead_letter.get_or_insert_with(|| failure.to_string());
    }

    pub(super) fn first_dead_letter(&self) -> Option<String> {
        self.0.lock().first_dead_letter.clone()
    }

    /// Returns the dead-letter topic once it has been written to.
    pub(super) fn dead_letter_topic(&self) -> Option<String> {
        self.0.lock().dead_letter_topic.clone()
    }

    /// Sets the warning about `setting`. A running worker that has no other message shows those
    /// about all settings.
    pub(super) fn set_config_warning(&self, setting: &'static str, warning: String) {
        self.0.lock().config_warnings.insert(setting, warning);
    }

    /// Describes the incomplete rebuild, or reports that there is none.
    pub(super) fn set_rebuild(&self, message: Option<String>) {
        let mut shared_status = self.0.lock();
        shared_status.has_checked_state = true;
        shared_status.rebuild = message;
    }

    /// Returns whether the group's offsets are known to belong to this version's state.
    pub(super) fn is_state_current(&self) -> bool {
        let shared_status = self.0.lock();
        shared_status.has_checked_state && shared_status.rebuild.is_none()
    }

    pub(super) fn set_group_warning(&self, warning: Option<String>) {
        self.0.lock().group_warning = warning;
    }

    /// Reports unresponsive brokers until the returned guard is dropped.
    pub(super) fn report_long_wait(&self) -> LongWait {
        tracing::warn!("{WAITING_FOR_BROKERS}");
        self.0.lock().is_waiting_for_brokers = true;
        LongWait(self.clone())
    }

    /// Sets or clears the reason for waiting on the schema registry.
    pub(super) fn set_registry_wait(&self, reason: Option<&str>) {
        let mut shared_status = self.0.lock();
        if reason != shared_status.registry_wait.as_deref()
            && let Some(reason) = reason
        {
            tracing::warn!("{}", waiting_for_registry(reason));
        }
        shared_status.registry_wait = reason.map(str::to_owned);
    }

    pub(super) fn registry_wait(&self) -> Option<String> {
        self.0.lock().registry_wait.clone()
    }

    pub(super) fn set_lookup_wait(&self, wait: Option<String>) {
        let mut shared_status = self.0.lock();
        if let (None, Some(wait)) = (&shared_status.lookup_wait, &wait) {
            tracing::warn!("{wait}");
        }
        shared_status.lookup_wait = wait;
    }

    pub(super) fn lookup_wait(&self) -> Option<String> {
        self.0.lock().lookup_wait.clone()
    }

    /// Returns the counters of a lookup step, which outlive a session.
    pub(super) fn register_lookup(&self, step: &str) -> Arc<Counters> {
        self.0.lock().lookup_counters.entry(step.to_owned()).or_default().clone()
    }

    pub(super) fn lookup_counters(&self) -> BTreeMap<String, Arc<Counters>> {
        self.0.lock().lookup_counters.clone()
    }

    pub(super) fn on_commit(&self) {
        let mut shared_status = self.0.lock();
        shared_status.commits += 1;
        let counters = shared_status.counters();
        // `processed` counts a record again after each repartition, so it serves only a worker
        // that reads no external topic.
        let records = match shared_status.records.read {
            0 => counters.processed,
            read => read,
        };
        shared_status.failure_rate.observe(records, counters.failed);
        if counters.failed > shared_status.last_failure.map_or(0, |(failed, _)| failed) {
            shared_status.last_failure = Some((counters.failed, now_ms()));
        }
    }

    /// Returns the time since a record last failed, or `None` if none has.
    pub(super) fn seconds_since_failure(&self) -> Option<u64> {
        let shared_status = self.0.lock();
        let (committed, at_ms) = shared_status.last_failure.unwrap_or_default();
        match shared_status.counters().failed {
            0 => None,
            failed if failed > committed => Some(0),
            _ => Some((now_ms() - at_ms).max(0).unsigned_abs() / 1000),
        }
    }

    /// Returns whether most of the latest records have failed.
    pub(super) fn is_failing(&self) -> bool {
        let shared_status = self.0.lock();
        shared_status.failure_rate.is_failing() && !shared_status.tasks.is_empty()
    }

    pub(super) fn task_restoring(&self, id: TaskId, inputs: Vec<(String, i32)>) {
        let inputs = inputs.into_iter().map(|input| (input, -1)).collect();
        let entry = TaskEntry { restoring: true, counters: TaskCounters::default(), inputs };
        self.0.lock().tasks.insert(id, entry);
    }

    pub(super) fn add_record_counts(&self, counts: RecordCounts) {
        self.0.lock().records += counts;
    }

    pub(super) fn record_counts(&self) -> RecordCounts {
        self.0.lock().records
    }

    pub(super) fn add_join_counts<'a>(&self, counts: impl Iterator<Item = (&'a Str, JoinCounts)>) {
        let joins = &mut self.0.lock().joins;
        counts.for_each(|(name, counts)| *joins.entry(name.clone()).or_default() += counts);
    }

    pub(super) fn join_counts(&self) -> BTreeMap<String, JoinCounts> {
        self.0.lock().joins.iter().map(|(name, counts)| (name.to_string(), *counts)).collect()
    }

    pub(super) fn add_step_counts(&self, counts: impl Iterator<Item = (NodeId, u64)>) {
        let now_ms = now_ms();
        let mut shared_status = self.0.lock();
        counts.for_each(|(node, records)| shared_status.steps.add(node, records, now_ms));
    }

    pub(super) fn step_counts(&self) -> StepCounts {
        self.0.lock().steps.clone()
    }

    pub(super) fn add_restored(&self, records: u64) {
        self.0.lock().restored += records;
    }

    pub(super) fn add_unreadable(&self, records: u64) {
        self.0.lock().unreadable += records;
    }

    /// State records whose header could not be read.
    pub(super) fn unreadable(&self) -> u64 {
        self.0.lock().unreadable
    }

    pub(super) fn task_running(&self, id: TaskId, counters: TaskCounters) {
        let mut shared_status = self.0.lock();
        let entry = shared_status.tasks.entry(id).or_default();
        entry.restoring = false;
        entry.counters = counters;
    }

    /// Records the next offset of an input partition.
    pub(super) fn set_position(&self, topic: &str, partition: i32, position: i64) {
        for entry in self.0.lock().tasks.values_mut() {
            if let Some(current) = entry.inputs.get_mut(&(topic.to_owned(), partition)) {
                *current = position;
            }
        }
    }

    pub(super) fn set_standbys(&self, tasks: &BTreeSet<TaskId>) {
        self.0.lock().standbys = tasks.iter().map(|id| (*id, None)).collect();
    }

    pub(super) fn set_standby_lag(&self, id: TaskId, lag: Option<u64>) {
        self.0.lock().standbys.insert(id, lag);
    }

    pub(super) fn add_standby_records(&self, records: u64) {
        self.0.lock().standby_records += records;
    }

    pub(super) fn standbys(&self) -> StandbysStatus {
        let shared_status = self.0.lock();
        let tasks = shared_status
            .standbys
            .iter()
            .map(|(id, lag)| StandbyStatus { id: id.to_string(), lag: *lag });
        StandbysStatus { tasks: tasks.collect(), records: shared_status.standby_records }
    }

    pub(super) fn remove_task(&self, id: TaskId) {
        let mut shared_status = self.0.lock();
        // If another task waits too, its next fetch shows that again.
        shared_status.registry_wait = None;
        if let Some(entry) = shared_status.tasks.remove(&id) {
            let key = |input: &TopicPartition| (input.topic.to_string(), input.partition);
            shared_status.ledger.close(|input| entry.inputs.contains_key(&key(input)));
            shared_status.closed_task_counters =
                sum(shared_status.closed_task_counters, entry.counters);
        }
    }

    pub(super) fn remove_tasks(&self) {
        let mut shared_status = self.0.lock();
        shared_status.registry_wait = None;
        shared_status.lookup_wait = None;
        shared_status.ledger.close(|_| true);
        for (_, entry) in std::mem::take(&mut shared_status.tasks) {
            shared_status.closed_task_counters =
                sum(shared_status.closed_task_counters, entry.counters);
        }
    }

    /// Input partitions of this worker.
    pub(super) fn inputs(&self) -> Vec<(String, i32)> {
        self.0.lock().tasks.values().flat_map(|entry| entry.inputs.keys().cloned()).collect()
    }

    pub(super) fn set_ends(&self, ends: BTreeMap<(String, i32), i64>) {
        self.0.lock().ends = ends;
    }

    pub(super) fn snapshot(&self) -> WorkerStatus {
        let shared_status = self.0.lock();
        let counters = shared_status.counters();
        let mut tasks = Vec::with_capacity(shared_status.tasks.len());
        for (id, entry) in &shared_status.tasks {
            let input = |((topic, partition), position): (&(String, i32), &i64)| InputStatus {
                topic: topic.clone(),
                partition: *partition,
                position: *position,
                end: shared_status.ends.get(&(topic.clone(), *partition)).copied().unwrap_or(-1),
            };
            tasks.push(TaskStatus {
                id: id.to_string(),
                restoring: entry.restoring,
                processed: entry.counters.processed,
                inputs: entry.inputs.iter().map(input).collect(),
            });
        }
        WorkerStatus {
            state: shared_status.state,
            message: shared_status
                .registry_wait
                .as_deref()
                .map(waiting_for_registry)
                .or_else(|| shared_status.message.clone())
                .or_else(|| shared_status.status_message()),
            lag: tasks.iter().flat_map(|t| &t.inputs).map(InputStatus::lag).sum(),
            tasks,
            restored: shared_status.restored,
            processed: counters.processed,
            emitted: counters.emitted,
            failed: counters.failed,
            dropped: counters.dropped,
            duplicates: counters.duplicates,
            commits: shared_status.commits,
            restarts: shared_status.restarts,
        }
    }
}

fn waiting_for_registry(reason: &str) -> String {
    format!("waiting for the schema registry: {reason}")
}

/// Omits drops, which are counted by step.
fn sum(a: TaskCounters, b: TaskCounters) -> TaskCounters {
    TaskCounters {
        processed: a.processed + b.processed,
        emitted: a.emitted + b.emitted,
        commits: a.commits + b.commits,
        ..TaskCounters::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_the_latest_warning_about_each_setting() {
        let status = SharedStatus::default();
        status.set_state(WorkerState::Running, None);
        assert_eq!(status.snapshot().message, None);
        for (setting, warning) in [("a", "first"), ("b", "second"), ("a", "third")] {
            status.set_config_warning(setting, warning.to_owned());
        }
        assert_eq!(status.snapshot().message.as_deref(), Some("third; second"));
    }
}
