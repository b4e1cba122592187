//! A worker's active tasks and their queued records.

use super::assignment::Inputs;
use super::polled::Polled;
use crate::platform::Consumer;
use crate::raw_record::{Input, record_bytes};
use crate::store::{CACHE_BYTES, buffer_bytes};
use crate::task::{InputQueues, Task};
use crate::topology::TaskId;
use client::{ConsumerRecord, TopicPartition};
use std::collections::BTreeMap;

/// Memory for reordering one partition of a repartition topic.
const MAX_LANES_BYTES: usize = 8 * 1024 * 1024;
/// Input that the typed values of rows may keep in memory.
const MAX_UNRELEASED_BYTES: usize = 8 * 1024 * 1024;
/// Size of the changed rows of all tasks at which a commit starts early.
const MAX_WORKER_DIRTY_BYTES: usize = 64 * 1024 * 1024;

#[derive(Debug, Default)]
pub(super) struct Tasks {
    pub tasks: BTreeMap<TaskId, Task>,
    pub queues: BTreeMap<TaskId, InputQueues>,
    by_input: BTreeMap<TopicPartition, TaskId>,
    /// Bytes enqueued since the caches were last distributed.
    polled_bytes: usize,
    /// Bytes enqueued since [`Task::release_input`].
    unreleased_bytes: usize,
    /// The cache size last distributed, or `None` if the task set has changed since.
    distributed_bytes: Option<usize>,
    /// Tasks that received a share of the update cache.
    pub cached: Vec<TaskId>,
}

impl Tasks {
    pub(super) fn insert(&mut self, task: Task, inputs: Vec<TopicPartition>, max_idle_ms: i64) {
        self.by_input.extend(inputs.iter().map(|input| (input.clone(), task.id())));
        self.queues.insert(task.id(), task.input_queues(inputs, max_idle_ms, MAX_LANES_BYTES));
        self.tasks.insert(task.id(), task);
        self.distributed_bytes = None;
    }

    /// Closes a task that has nothing to commit, and drops the records that wait for it.
    pub(super) fn remove(&mut self, id: TaskId) {
        self.by_input.retain(|_, task| *task != id);
        self.queues.remove(&id);
        self.tasks.remove(&id);
        self.distributed_bytes = None;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.tasks.is_empty()
    }

    pub(super) fn ids(&self) -> Vec<TaskId> {
        self.tasks.keys().copied().collect()
    }

    pub(super) fn inputs(&self) -> Inputs {
        self.queues
            .iter()
            .map(|(id, queues)| (*id, queues.partitions().cloned().collect()))
            .collect()
    }

    pub(super) fn of_input(&self, id: &TopicPartition) -> Option<&Task> {
        self.tasks.get(self.by_input.get(id)?)
    }

    pub(super) fn of_input_mut(&mut self, id: &TopicPartition) -> Option<&mut Task> {
        self.tasks.get_mut(self.by_input.get(id)?)
    }

    /// The offset of the partition's first record that is polled and not processed.
    pub(super) fn first_queued(&self, id: &TopicPartition) -> Option<i64> {
        self.queues.get(self.by_input.get(id)?)?.first_offset(id)
    }

    /// Adds the records of the consumer's last poll to their queues.
    pub(super) fn enqueue(&mut self, records: Vec<ConsumerRecord>, consumer: &Consumer) {
        let sizes = records.iter().map(|r| record_bytes(&r.key, &r.value, &r.headers));
        self.polled_bytes += sizes.sum::<usize>();
        let mut polled = Polled::new(records);
        while let Some((id, records)) = polled.next_partition() {
            let inputs = records.map(input);
            let task = self.by_input.get(&id).and_then(|task| self.tasks.get(task));
            if let Some(task) = task
                && let Some(queues) = self.queues.get_mut(&task.id())
            {
                queues.extend(&id, inputs, consumer.leader_epoch(&id), |i| task.timestamp_of(i));
            }
        }
        for queues in self.queues.values_mut() {
            queues.set_lags(|id| consumer.current_lag(id));
            queues.set_positions(|id| consumer.position(id));
        }
    }

    pub(super) fn pause_full_queues(&mut self, consumer: &Consumer) {
        for (id, is_full) in self.queues.values_mut().flat_map(InputQueues::take_pauses) {
            match is_full {
                true => consumer.pause(std::slice::from_ref(id)),
                false => consumer.resume(std::slice::from_ref(id)),
            }
        }
    }

    /// Divides the caches, and the polled bytes, evenly among the tasks that use them.
    pub(super) fn share_caches(&mut self, update_bytes: usize) {
        if self.distributed_bytes.replace(update_bytes) != Some(update_bytes) {
            let cached = self.tasks.values().filter(|task| task.can_cache());
            self.cached = cached.map(Task::id).collect();
            let stateful_tasks = self.tasks.values().filter(|task| task.has_state()).count();
            let row_bytes =
                usize::try_from(*CACHE_BYTES).unwrap_or_default() / stateful_tasks.max(1);
            for task in self.tasks.values_mut() {
                task.set_cache(update_bytes / self.cached.len().max(1));
                task.set_row_cache_bytes(row_bytes);
            }
        }
        let polled_bytes = std::mem::take(&mut self.polled_bytes);
        self.unreleased_bytes += polled_bytes;
        if self.unreleased_bytes > MAX_UNRELEASED_BYTES {
            self.unreleased_bytes = 0;
            self.tasks.values_mut().for_each(Task::release_input);
        }
        for id in &self.cached {
            if let Some(task) = self.tasks.get_mut(id) {
                task.count_input(polled_bytes.div_ceil(self.cached.len()));
            }
        }
    }

    /// Divides `bytes` among the batch processors. Each one with state may use an even share, and
    /// more while others leave theirs unused.
    pub(super) fn share_batch_caches(&mut self, bytes: usize) {
        let stateful_tasks = self.tasks.values().filter(|task| task.has_state()).count().max(1);
        let used_bytes: usize = self.tasks.values().map(Task::batch_cached_bytes).sum();
        let growth = bytes.saturating_sub(used_bytes) / stateful_tasks;
        let excess = used_bytes.saturating_sub(bytes);
        for task in self.tasks.values_mut() {
            let limit = (task.batch_cached_bytes() + growth).saturating_sub(excess);
            task.set_batch_cache_bytes(limit.max(bytes / stateful_tasks));
        }
    }

    /// Returns the bytes enqueued since the last [`Tasks::share_caches`].
    pub(super) fn polled_bytes(&self) -> usize {
        self.polled_bytes
    }

    pub(super) fn has_queued(&self) -> bool {
        !self.queues.values().all(InputQueues::is_empty)
    }

    pub(super) fn next_timer_ms(&self) -> Option<i64> {
        self.tasks.values().filter_map(Task::next_wall_clock_timer_ms).min()
    }

    pub(super) fn want_commit(&self) -> bool {
        self.tasks.values().any(Task::wants_commit)
            || self.tasks.values().map(Task::dirty_bytes).sum::<usize>()
                > buffer_bytes(MAX_WORKER_DIRTY_BYTES)
    }

    pub(super) fn is_dirty(&self) -> bool {
        self.tasks.values().any(Task::is_dirty)
    }

    /// The inputs of the tasks that have anything to commit.
    pub(super) fn dirty_inputs(&self) -> impl Iterator<Item = &TopicPartition> {
        let tasks = self.tasks.values().zip(self.queues.values());
        tasks.filter(|(task, _)| task.is_dirty()).flat_map(|(_, queues)| queues.partitions())
    }

    /// Drops the tasks, discarding uncommitted work.
    pub(super) fn abandon(&mut self) {
        std::mem::take(self).tasks.into_values().for_each(Task::abandon);
    }
}

#[inline]
pub(super) fn input(record: ConsumerRecord) -> Input {
    let ConsumerRecord { topic, partition, offset, timestamp_ms, key, value, headers } = record;
    Input { topic, partition, offset, timestamp_ms, key, value, headers }
}
