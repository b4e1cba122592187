//! [`Coordinator`]: the groups of one partition of `__consumer_offsets` under one leadership, without I/O.
//!
//! ```text
//!  requests, deadlines, what became of writes  ──▶  Coordinator  ──▶  Output: append, answer, wake
//! ```
//!
//! Whoever owns it carries out the [`Output`]s of one call in their order and before the next call, so that its records are in the
//! log in the order of its decisions. A write has two ends: [`Coordinator::appended`], at once, and [`Coordinator::written`], when it
//! is committed or its time is up. Between them [`Coordinator::committed`] moves what is shown.

mod decisions;
mod members;
mod offsets;
mod streams;
mod transactional;

use std::collections::HashMap;
use std::sync::Arc;

use protocol::messages::ConsumerGroupHeartbeatResponse;
use protocol::{ErrorCode, Str, Uuid};

use crate::consumer::{ConsumerConfigs, NoTopics, Topics};
use crate::machine::{Effect, GroupSettings, JoinAnswer, Now, RequestId, SyncAnswer};
use crate::offsets::CommittedOffset;
use crate::shard::{Cell, Shard};
use crate::streams::{StreamsAnswer, StreamsConfigs};
use decisions::{Purpose, Reply};

pub use decisions::{Write, WriteId};
pub use members::unserved_heartbeat;
pub use offsets::{CommitPartition, Committer};

/// The groups of one partition; `W` is how its owner answers a request.
#[derive(Debug)]
pub struct Coordinator<W> {
    shard: Shard<W>,
    settings: GroupSettings,
    last_id: u64,
    /// Writes whose second end is still to come.
    writes: HashMap<WriteId, Purpose<W>>,
    /// Answers to members of consumer groups and streams groups that wait for a write of somebody else.
    followers: HashMap<WriteId, Vec<Reply<W>>>,
    consumers: Arc<ConsumerConfigs>,
    streams: Arc<StreamsConfigs>,
    topics: Arc<dyn Topics>,
    topics_version: u64,
}

/// What is to be done for a [`Coordinator`].
#[derive(Debug)]
pub enum Output<W> {
    /// Append these records to the partition as one batch, and report that to [`Coordinator::appended`].
    Append(Write),
    /// Answer a request.
    Answer(W, Answer),
    /// Call [`Coordinator::wake`] for this group at this time of the monotonic clock.
    WakeAt(Str, u64),
    /// Find out which topics these regular expressions match that members of this consumer group subscribe to, and report that to
    /// [`Coordinator::matched`].
    Match(Str, Vec<Str>),
}

/// The answer to a request that had to wait.
#[derive(Debug, Clone, PartialEq)]
pub enum Answer {
    /// Of a join.
    Joined(JoinAnswer),
    /// Of a sync.
    Synced(SyncAnswer),
    /// Of a commit or a deletion: whether it is committed.
    Written(Result<(), ErrorCode>),
    /// To members that leave: one code each, or why none has left.
    Left(Result<Vec<ErrorCode>, ErrorCode>),
    /// Of a heartbeat in a consumer group.
    Heartbeat(ConsumerGroupHeartbeatResponse),
    /// Of a heartbeat in a streams group.
    Streams(Box<StreamsAnswer>),
}

impl<W> Coordinator<W> {
    /// Goes on with what was read back from the partition. The first outputs are the deadlines of its groups. Consumer groups have
    /// Kafka's defaults, and no topics.
    pub fn new(shard: Shard<W>, settings: GroupSettings) -> (Self, Vec<Output<W>>) {
        Self::with_configs(shard, settings, Default::default(), Arc::new(NoTopics))
    }

    /// As [`Coordinator::with_consumers`], with the configs of streams groups too.
    pub fn with_configs(
        shard: Shard<W>,
        settings: GroupSettings,
        (consumers, streams): (Arc<ConsumerConfigs>, Arc<StreamsConfigs>),
        topics: Arc<dyn Topics>,
    ) -> (Self, Vec<Output<W>>) {
        let mut new = Self {
            shard,
            settings,
            last_id: 0,
            writes: HashMap::new(),
            followers: HashMap::new(),
            consumers,
            streams,
            topics,
            topics_version: 0,
        };
        let ids: Vec<Str> = new.shard.cells.keys().cloned().collect();
        let (restored, mut out) = (new.shard.restored, Vec::new());
        ids.iter().for_each(|id| new.resume(id, restored));
        for cell in new.shard.cells.values_mut().filter(|cell| cell.group.needs_rebalance()) {
            // Nobody waits for an answer yet.
            cell.group.restart(&new.settings, restored, &mut Vec::new());
        }
        ids.iter().for_each(|id| new.schedule(id, &mut out));
        (new, out)
    }

    /// A group with its offsets.
    pub fn cell(&self, group_id: &str) -> Option<&Cell> {
        self.shard.cells.get(group_id)
    }

    /// All groups, in no order.
    pub fn cells(&self) -> impl Iterator<Item = &Cell> {
        self.shard.cells.values()
    }

    /// What a group has committed for a partition of the topic that has this name and id now.
    pub fn offset(
        &self,
        group_id: &str,
        (topic, id): (&str, Option<&Uuid>),
        partition: i32,
    ) -> Option<&CommittedOffset> {
        let committed = self.cell(group_id)?.offsets.get(topic, partition);
        committed.filter(|committed| committed.is_of(id))
    }

    /// Whether a newer offset than the one that is shown may have been acknowledged by a coordinator before this one, for a partition
    /// that `is_asked` names.
    pub fn is_uncertain(&self, group_id: &str, is_asked: impl Fn(&str, i32) -> bool) -> bool {
        let uncommitted = self.shard.uncommitted_offsets(group_id);
        let ending = self.shard.ending_offsets(group_id);
        uncommitted.iter().chain(&ending).any(|(topic, partition)| is_asked(topic, *partition))
    }

    /// A deadline of a group has come. One that has moved since it was announced is announced again.
    pub fn wake(&mut self, group_id: &Str, at_ms: u64, now: Now) -> Vec<Output<W>> {
        let mut out = Vec::new();
        let Some(cell) = self.shard.cells.get_mut(group_id) else { return out };
        if cell.wake_at != Some(at_ms) {
            // An earlier deadline took this one's place; it has been announced.
            return out;
        }
        cell.wake_at = None;
        let mut effects = Vec::new();
        cell.group.tick(&self.settings, now, &mut effects);
        self.expire_consumers(group_id, now, &mut out);
        self.expire_streams(group_id, now, &mut out);
        self.carry_out(group_id, effects, now, &mut out);
        out
    }

    /// Turns what a group wants into outputs.
    fn carry_out(
        &mut self,
        group_id: &Str,
        effects: Vec<Effect>,
        now: Now,
        out: &mut Vec<Output<W>>,
    ) {
        for effect in effects {
            match effect {
                Effect::Joined(request, answer) => {
                    self.answer(request, Answer::Joined(answer), out);
                }
                Effect::Synced(request, answer) => {
                    self.answer(request, Answer::Synced(answer), out);
                }
                Effect::Persist(persist) => self.persist(group_id, persist, now, out),
            }
        }
        self.schedule(group_id, out);
    }

    fn answer(&mut self, request: RequestId, answer: Answer, out: &mut Vec<Output<W>>) {
        if let Some(who) = self.shard.waiting.remove(&request) {
            out.push(Output::Answer(who, answer));
        }
    }

    /// Announces the next deadline of a group, unless an earlier one is announced.
    fn schedule(&mut self, group_id: &Str, out: &mut Vec<Output<W>>) {
        let Some(cell) = self.shard.cells.get_mut(group_id) else { return };
        let Some(at_ms) = cell.next_deadline() else { return };
        if cell.wake_at.is_none_or(|known| at_ms < known) {
            cell.wake_at = Some(at_ms);
            out.push(Output::WakeAt(cell.group.id().clone(), at_ms));
        }
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }
}

#[cfg(test)]
mod tests;
