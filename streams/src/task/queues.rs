//! A task's input queues, one per partition. The lowest timestamp is processed first.
//!
//! While a queue is empty the task may have to wait for it (`max.task.idle.ms`, KIP-695). Only
//! partitions with full queues are paused, so the one that is waited for is always fetched. No I/O,
//! and time is a parameter.

use super::Input;
use protocol::TopicPartition;
use std::collections::VecDeque;

/// A partition is paused above this size and resumed below half of it. One poll may overshoot it.
const MAX_QUEUED_BYTES: usize = 4 * 1024 * 1024;

#[derive(Debug)]
struct Queued {
    input: Input,
    leader_epoch: Option<i32>,
    timestamp_ms: i64,
}

#[derive(Debug)]
struct Queue {
    partition: TopicPartition,
    records: VecDeque<Queued>,
    bytes: usize,
    is_paused: bool,
    /// Number of unfetched offsets, if known.
    lag: Option<i64>,
    /// When the queue became empty with zero lag.
    idle_since_ms: Option<i64>,
}

impl Queue {
    fn is_waited_for(&mut self, max_idle_ms: i64, now_ms: i64) -> bool {
        if !self.records.is_empty() || self.lag != Some(0) {
            self.idle_since_ms = None;
            return self.records.is_empty();
        }
        let since_ms = *self.idle_since_ms.get_or_insert(now_ms);
        now_ms.saturating_sub(since_ms).max(0) < max_idle_ms
    }
}

fn size(input: &Input) -> usize {
    size_of::<Queued>() + input.bytes()
}

#[derive(Debug)]
pub(crate) struct InputQueues {
    queues: Vec<Queue>,
    max_idle_ms: i64,
}

impl InputQueues {
    /// Timestamp ties are broken by the order of `partitions`.
    pub(crate) fn new(partitions: Vec<TopicPartition>, max_idle_ms: i64) -> InputQueues {
        let queue = |partition| Queue {
            partition,
            records: VecDeque::new(),
            bytes: 0,
            is_paused: false,
            lag: None,
            idle_since_ms: None,
        };
        InputQueues { queues: partitions.into_iter().map(queue).collect(), max_idle_ms }
    }

    fn has_several(&self) -> bool {
        self.queues.len() > 1
    }

    pub(crate) fn partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.queues.iter().map(|queue| &queue.partition)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queues.iter().all(|queue| queue.records.is_empty())
    }

    /// The offset of the partition's first record that is not processed, if one is queued.
    pub(crate) fn first_offset(&self, partition: &TopicPartition) -> Option<i64> {
        let queue = self.queues.iter().find(|queue| queue.partition == *partition)?;
        queue.records.front().map(|queued| queued.input.offset)
    }

    /// Enqueues records of one partition. Calls `timestamp_of` only if the task has several inputs.
    pub(crate) fn extend(
        &mut self,
        partition: &TopicPartition,
        inputs: impl Iterator<Item = Input>,
        leader_epoch: Option<i32>,
        timestamp_of: impl Fn(&Input) -> i64,
    ) {
        let has_several = self.has_several();
        let Some(queue) = self.queues.iter_mut().find(|q| q.partition == *partition) else {
            return;
        };
        queue.idle_since_ms = None;
        for input in inputs {
            let mut timestamp_ms = 0;
            if has_several {
                timestamp_ms = timestamp_of(&input);
                queue.bytes += size(&input);
            }
            queue.records.push_back(Queued { input, leader_epoch, timestamp_ms });
        }
    }

    /// Updates the lags from the consumer, after a poll's records are enqueued.
    pub(crate) fn set_lags(&mut self, lag_of: impl Fn(&TopicPartition) -> Option<i64>) {
        if self.has_several() {
            self.queues.iter_mut().for_each(|queue| queue.lag = lag_of(&queue.partition));
        }
    }

    /// The next record to process, with its leader epoch; `None` when there is none, or the task
    /// has to wait.
    pub(crate) fn next(&mut self, now_ms: i64) -> Option<(Input, Option<i32>)> {
        let (has_several, max_idle_ms) = (self.has_several(), self.max_idle_ms);
        if has_several && max_idle_ms >= 0 {
            let waited_for = self.queues.iter_mut().map(|q| q.is_waited_for(max_idle_ms, now_ms));
            if waited_for.filter(|waits| *waits).count() > 0 {
                return None;
            }
        }
        let heads =
            self.queues.iter_mut().filter_map(|q| Some((q.records.front()?.timestamp_ms, q)));
        let (_, queue) = heads.min_by_key(|(timestamp_ms, _)| *timestamp_ms)?;
        let Queued { input, leader_epoch, .. } = queue.records.pop_front()?;
        if has_several {
            queue.bytes -= size(&input);
        }
        Some((input, leader_epoch))
    }

    /// The partitions that are to be paused (true) or resumed (false) now.
    pub(crate) fn take_pauses(&mut self) -> impl Iterator<Item = (&TopicPartition, bool)> {
        self.queues.iter_mut().filter_map(|queue| {
            let limit = if queue.is_paused { MAX_QUEUED_BYTES / 2 } else { MAX_QUEUED_BYTES };
            let is_full = queue.bytes > limit;
            let was_paused = std::mem::replace(&mut queue.is_paused, is_full);
            (was_paused != is_full).then_some((&queue.partition, is_full))
        })
    }
}

#[cfg(test)]
mod tests;
