//! A task's input queues, one per partition. The lowest timestamp is processed first.
//!
//! While a queue is empty the task may have to wait for it (`max.task.idle.ms`, KIP-695). Only
//! partitions with full queues are paused, so the one that is waited for is always fetched. No I/O,
//! and time is a parameter.
//!
//! A repartition topic with watermarks is queued in [`Lanes`], and the task waits for each writer.

mod arrivals;

use crate::lookup::Staged;
use crate::raw_record::Input;
use crate::store::buffer_bytes;
use crate::watermark::{IdleWriter, Lanes};
use arrivals::Arrivals;
use protocol::{Str, TopicPartition};
use std::collections::{BTreeMap, VecDeque};

/// A partition is paused above this size and resumed below half of it. One poll may overshoot it.
const MAX_QUEUED_BYTES: usize = 4 * 1024 * 1024;
/// A batch ends at either limit. It stays in the CPU cache, and delays a commit only briefly.
const MAX_BATCH_RECORDS: usize = 512;
const MAX_BATCH_BYTES: usize = 256 * 1024;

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
    /// Replaces `records` for a topic with watermarks.
    lanes: Option<Lanes>,
    tie_rank: usize,
    bytes: usize,
    is_paused: bool,
    /// Number of unfetched offsets, if known.
    lag: Option<i64>,
    /// When the queue became empty with zero lag.
    idle_since_ms: Option<i64>,
    /// The offset after the highest one that was enqueued.
    fetched_to: i64,
    arrivals: Arrivals,
}

impl Queue {
    /// Returns the time and offset of the next record.
    fn peek(&self) -> Option<(i64, i64)> {
        match &self.lanes {
            Some(lanes) => lanes.peek(),
            None => self.records.front().map(|head| (head.timestamp_ms, head.input.offset)),
        }
    }

    fn first_offset(&self) -> Option<i64> {
        match &self.lanes {
            Some(lanes) => lanes.first_offset(),
            None => self.records.front().map(|head| head.input.offset),
        }
    }

    /// A partition that was quiet for long can still trail a new record of another, so that record
    /// must also have waited.
    fn is_awaited(&mut self, max_idle_ms: i64, has_next_waited: bool, now_ms: i64) -> bool {
        if !self.records.is_empty() || self.lag != Some(0) {
            self.idle_since_ms = None;
            return self.records.is_empty();
        }
        let since_ms = *self.idle_since_ms.get_or_insert(now_ms);
        !has_next_waited || now_ms.saturating_sub(since_ms).max(0) < max_idle_ms
    }
}

fn size(input: &Input) -> usize {
    size_of::<Queued>() + input.bytes()
}

#[derive(Debug)]
pub(crate) struct InputQueues {
    queues: Vec<Queue>,
    /// Records that [`InputQueues::next`] has returned, but that wait for lookups.
    pub staged: Staged,
    max_idle_ms: i64,
    /// Whether the source topics are complete, so that waiting for a producer is pointless.
    pub is_bounded: bool,
}

impl InputQueues {
    /// Timestamp ties are broken by the order of `partitions`.
    pub(crate) fn new(partitions: Vec<TopicPartition>, max_idle_ms: i64) -> InputQueues {
        let queue = |partition| Queue {
            partition,
            records: VecDeque::new(),
            lanes: None,
            tie_rank: 0,
            bytes: 0,
            is_paused: false,
            lag: None,
            idle_since_ms: None,
            fetched_to: 0,
            arrivals: Arrivals::default(),
        };
        InputQueues {
            queues: partitions.into_iter().map(queue).collect(),
            staged: Staged::default(),
            max_idle_ms,
            is_bounded: false,
        }
    }

    /// Orders records with the same timestamp by the rank of their topic.
    pub(super) fn set_tie_ranks(&mut self, ranks: &BTreeMap<Str, usize>) {
        for queue in &mut self.queues {
            queue.tie_rank = ranks.get(&queue.partition.topic).copied().unwrap_or(0);
        }
    }

    pub(super) fn split_by_writer(&mut self, topic: &Str, writers: i32, max_bytes: usize) {
        if let Some(input) = self.queues.iter().position(|queue| queue.partition.topic == *topic) {
            self.queues[input].lanes = Some(Lanes::new(input, writers, max_bytes));
        }
    }

    fn lanes(&mut self) -> impl Iterator<Item = (&TopicPartition, &mut Lanes)> {
        self.queues.iter_mut().filter_map(|queue| Some((&queue.partition, queue.lanes.as_mut()?)))
    }

    /// Returns whether queued records may be waiting for an idle writer.
    pub(crate) fn awaits_writers(&self) -> bool {
        self.queues.iter().any(|queue| queue.lanes.is_some()) && !self.is_empty()
    }

    pub(crate) fn set_idle(&mut self, idle: &IdleWriter) {
        let releases = self.partitions().map(|id| idle.started.end(id)).collect();
        if let Some((id, lanes)) = self.lanes().find(|(id, _)| id.topic == idle.topic) {
            lanes.set_idle(idle.writer, releases, idle.finished.end(id));
        }
    }

    /// Updates the positions from the consumer, after a poll's records are enqueued.
    pub(crate) fn set_positions(&mut self, position_of: impl Fn(&TopicPartition) -> Option<i64>) {
        for (id, lanes) in self.lanes() {
            if let Some(position) = position_of(id) {
                lanes.set_position(position);
            }
        }
    }

    /// Returns the offsets that the consumer must seek to before the next poll.
    pub(crate) fn take_seeks(&mut self) -> impl Iterator<Item = (&TopicPartition, i64)> {
        self.lanes().filter_map(|(id, lanes)| Some((id, lanes.take_seek()?)))
    }

    fn has_multiple_inputs(&self) -> bool {
        self.queues.len() > 1
    }

    pub(crate) fn partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.queues.iter().map(|queue| &queue.partition)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.staged.is_empty() && self.queues.iter().all(|queue| queue.first_offset().is_none())
    }

    /// The offset of the partition's first record that is not processed, if one is queued.
    pub(crate) fn first_offset(&self, partition: &TopicPartition) -> Option<i64> {
        let queued = self.queues.iter().find(|queue| queue.partition == *partition)?.first_offset();
        queued.into_iter().chain(self.staged.first_offset(partition)).min()
    }

    /// Enqueues records of one partition. Calls `timestamp_of` only if the task has several inputs.
    pub(crate) fn extend(
        &mut self,
        partition: &TopicPartition,
        inputs: impl Iterator<Item = Input>,
        leader_epoch: Option<i32>,
        timestamp_of: impl Fn(&Input) -> i64,
    ) {
        let has_multiple_inputs = self.has_multiple_inputs();
        let Some(queue) = self.queues.iter_mut().find(|q| q.partition == *partition) else {
            return;
        };
        if let Some(lanes) = &mut queue.lanes {
            lanes.extend(inputs, leader_epoch);
            queue.fetched_to = lanes.frontier();
            return;
        }
        queue.idle_since_ms = None;
        let first = queue.records.len();
        queue.records.extend(inputs.map(|input| Queued { input, leader_epoch, timestamp_ms: 0 }));
        if has_multiple_inputs {
            for queued in queue.records.range_mut(first..) {
                queued.timestamp_ms = timestamp_of(&queued.input);
                queue.bytes += size(&queued.input);
                queue.fetched_to = queue.fetched_to.max(queued.input.offset + 1);
            }
        }
    }

    /// Updates the lags from the consumer, after a poll's records are enqueued.
    pub(crate) fn set_lags(&mut self, lag_of: impl Fn(&TopicPartition) -> Option<i64>) {
        if self.has_multiple_inputs() {
            self.queues.iter_mut().for_each(|queue| queue.lag = lag_of(&queue.partition));
        }
    }

    /// The next record to process, with its leader epoch; `None` when there is none, or the task
    /// has to wait.
    #[inline]
    pub(crate) fn next(&mut self, now_ms: i64) -> Option<(Input, Option<i32>)> {
        let input = match self.queues[..] {
            [Queue { lanes: None, .. }] => 0,
            _ => self.select(now_ms, |_| false)?,
        };
        self.pop(input)
    }

    /// Returns consecutive records of one partition, and their leader epoch. It neither waits for
    /// an input nor orders the records of different inputs, except by the first timestamp of each.
    pub(crate) fn next_batch(&mut self) -> Option<(Vec<Input>, Option<i32>)> {
        let has_multiple_inputs = self.has_multiple_inputs();
        let ready = self.queues.iter_mut().filter(|queue| !queue.records.is_empty());
        let queue = ready.min_by_key(|queue| queue.peek())?;
        let leader_epoch = queue.records.front()?.leader_epoch;
        let mut count = 0;
        let mut bytes = 0;
        for queued in queue.records.iter().take(MAX_BATCH_RECORDS) {
            if queued.leader_epoch != leader_epoch || bytes >= MAX_BATCH_BYTES {
                break;
            }
            count += 1;
            bytes += size(&queued.input);
        }
        if has_multiple_inputs {
            queue.bytes -= bytes;
        }
        Some((queue.records.drain(..count).map(|queued| queued.input).collect(), leader_epoch))
    }

    /// Returns the next record of the queue with this index.
    pub(super) fn head(&self, input: usize) -> Option<&Input> {
        let queue = self.queues.get(input)?;
        match &queue.lanes {
            Some(lanes) => lanes.head(),
            None => queue.records.front().map(|queued| &queued.input),
        }
    }

    /// Returns the lowest time among the next records of `topics`.
    pub(super) fn earliest_ms(&self, topics: &[Str]) -> Option<i64> {
        let queues = self.queues.iter().filter(|queue| topics.contains(&queue.partition.topic));
        queues.filter_map(Queue::peek).map(|(time_ms, _)| time_ms).min()
    }

    #[inline]
    pub(super) fn pop(&mut self, input: usize) -> Option<(Input, Option<i32>)> {
        let has_multiple_inputs = self.has_multiple_inputs();
        let queue = &mut self.queues[input];
        if let Some(lanes) = &mut queue.lanes {
            return lanes.pop();
        }
        if has_multiple_inputs {
            queue.bytes -= size(&queue.records.front()?.input);
        }
        queue.records.pop_front().map(|queued| (queued.input, queued.leader_epoch))
    }

    /// Returns the index of the queue with the next record. Topics that `goes_first` selects precede
    /// the others, regardless of time.
    pub(super) fn select(
        &mut self,
        now_ms: i64,
        goes_first: impl Fn(&Str) -> bool,
    ) -> Option<usize> {
        let has_multiple_inputs = self.has_multiple_inputs();
        let max_idle_ms = self.max_idle_ms;
        let heads = self.queues.iter().enumerate().filter_map(|(input, queue)| {
            let (time_ms, offset) = queue.peek()?;
            Some(((!goes_first(&queue.partition.topic), time_ms, queue.tie_rank), (input, offset)))
        });
        let next = heads.min().map(|(_, next)| next);
        let has_waited = max_idle_ms <= 0 || self.is_bounded || self.has_waited(next, now_ms);
        let mut must_wait = false;
        for queue in &mut self.queues {
            must_wait |= match &mut queue.lanes {
                Some(lanes) => lanes.holds_back(next),
                None => {
                    has_multiple_inputs
                        && max_idle_ms >= 0
                        && queue.is_awaited(max_idle_ms, has_waited, now_ms)
                }
            };
        }
        if must_wait { None } else { next.map(|(input, _)| input) }
    }

    /// Returns whether `next`, a queue's index and an offset, arrived at least the idle time ago.
    fn has_waited(&mut self, next: Option<(usize, i64)>, now_ms: i64) -> bool {
        for queue in &mut self.queues {
            let end_offset = queue.fetched_to + queue.lag.unwrap_or(0);
            queue.arrivals.update(end_offset, self.max_idle_ms, now_ms);
        }
        next.is_some_and(|(input, offset)| self.queues[input].arrivals.has_waited(offset))
    }

    /// The partitions that are to be paused (true) or resumed (false) now.
    pub(crate) fn take_pauses(&mut self) -> impl Iterator<Item = (&TopicPartition, bool)> {
        let has_one_input = !self.has_multiple_inputs();
        let max_bytes = buffer_bytes(MAX_QUEUED_BYTES);
        self.queues.iter_mut().filter_map(move |queue| {
            let limit = if queue.is_paused { max_bytes / 2 } else { max_bytes };
            // A single input is not measured. Only a lookup or a global table holds it back.
            let is_full = queue.bytes > limit || (has_one_input && !queue.records.is_empty());
            let is_full = queue.lanes.as_ref().map_or(is_full, Lanes::is_full);
            let was_paused = std::mem::replace(&mut queue.is_paused, is_full);
            (was_paused != is_full).then_some((&queue.partition, is_full))
        })
    }
}

#[cfg(test)]
mod tests;
