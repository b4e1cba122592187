//! How far one partition is read: position, what was fetched, and the leader that is asked. All of it is about one
//! topic, known by its id, and begins again as a whole. No I/O, and time is a parameter.

use std::time::Instant;

use protocol::Uuid;
use protocol::records::{Record, RecordsError};

use super::ConsumerConfig;
use super::buffer::{Buffer, Fetched};
use crate::TopicPartition;
use crate::cluster::Leadership;

/// Where the next fetch of a partition begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Start {
    /// At what the group committed, else where the configuration says.
    Committed,
    /// Where the configuration says, since the offset does not exist.
    OutOfRange,
    /// At the beginning: the topic was deleted, and another one has its name.
    NewTopic,
    /// Known.
    At(i64),
}

/// A request about a partition, as of when it was sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Ticket {
    pub(super) partition: TopicPartition,
    /// The topic that the offset belongs to; zero when the broker does not tell ids.
    pub(super) topic_id: Uuid,
    /// The broker that leads the partition; `None` when there is none, or it is not known.
    pub(super) leader: Option<i32>,
    /// Its epoch; -1 when it is not known.
    pub(super) leader_epoch: i32,
    pub(super) offset: i64,
    /// Of the cursor: it takes no answers to requests from before it began again.
    pub(super) version: u64,
}

#[derive(Debug)]
pub(super) struct Cursor {
    /// The topic that everything here is about; zero while it is not known.
    topic_id: Uuid,
    leader: Option<i32>,
    leader_epoch: i32,
    start: Start,
    /// Offset after the last record that the caller got; known when `start` is.
    position: i64,
    /// Where the last answer said that the partition ends for this consumer.
    end: Option<i64>,
    buffer: Buffer,
    /// A request is under way: a fetch, the search for a position, or the question what a new leader has.
    busy: bool,
    /// No request before this time.
    not_before: Option<Instant>,
    /// Since when no broker has confirmed that there is a topic of this id; `None` while one has in its last answer.
    doubted: Option<Instant>,
    /// Leader epoch of the last record before the next fetch; -1 when nothing was fetched.
    read_epoch: i32,
    /// There is a new leader: whether its log holds what was read must be asked first.
    unchecked: bool,
    version: u64,
}

impl Cursor {
    pub(super) fn new(topic_id: Uuid, start: Start, version: u64) -> Self {
        let position = if let Start::At(offset) = start { offset } else { -1 };
        Self {
            topic_id,
            leader: None,
            leader_epoch: -1,
            start,
            position,
            end: None,
            buffer: Buffer::default(),
            busy: false,
            not_before: None,
            doubted: None,
            read_epoch: -1,
            unchecked: false,
            version,
        }
    }

    /// Begins elsewhere in the same topic.
    pub(super) fn restart(&mut self, start: Start, version: u64) {
        let Self { topic_id, leader, leader_epoch, doubted, .. } = *self;
        *self = Self { leader, leader_epoch, doubted, ..Self::new(topic_id, start, version) };
    }

    /// Begins at `offset`, behind a record that was written under `epoch` (-1 when that is not known): a leader of a later
    /// epoch is asked first whether its log holds that record.
    pub(super) fn restart_behind(&mut self, offset: i64, epoch: i32, version: u64) {
        self.restart(Start::At(offset), version);
        self.read_epoch = epoch;
        self.unchecked = epoch >= 0 && self.leader_epoch > epoch;
    }

    /// Leader epoch of what is right before the position; -1 while nothing was passed.
    pub(super) fn passed_epoch(&self) -> i32 {
        self.buffer.leader_epoch()
    }

    pub(super) fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    pub(super) fn version(&self) -> u64 {
        self.version
    }

    /// The offset after the last record that was given out; `None` while it is not known.
    pub(super) fn position(&self) -> Option<i64> {
        matches!(self.start, Start::At(_)).then_some(self.position)
    }

    /// How far the position is before the end; `None` while either is not known.
    pub(super) fn lag(&self) -> Option<i64> {
        Some((self.end? - self.position()?).max(0))
    }

    pub(super) fn set_end(&mut self, end: i64) {
        self.end = Some(end);
    }

    /// Where reading begins in the topic that the cluster's metadata names, if that is another one than this and has taken
    /// its place. A broker that lags behind may still name an earlier topic: so a topic with a known position is left only
    /// when its id is in doubt, for what a broker has said since.
    pub(super) fn start_in_other(&self, named: &Leadership) -> Option<Start> {
        if named.topic_id.is_zero() || self.topic_id.is_zero() || named.topic_id == self.topic_id {
            return None;
        }
        if self.start == Start::Committed {
            return Some(Start::Committed);
        }
        self.doubted.is_some_and(|at| named.fetched > at).then_some(Start::NewTopic)
    }

    /// Takes the partition's leader from the cluster's metadata, unless that is about another topic, or older than what is
    /// known.
    pub(super) fn follow_leader(&mut self, named: &Leadership) {
        if self.topic_id.is_zero() {
            self.topic_id = named.topic_id;
        }
        let other = !named.topic_id.is_zero() && named.topic_id != self.topic_id;
        if other || (0..self.leader_epoch).contains(&named.epoch) {
            return;
        }
        self.leader = named.leader;
        if named.epoch > self.leader_epoch {
            self.unchecked = self.read_epoch >= 0 && named.epoch > self.read_epoch;
            self.leader_epoch = named.epoch;
        }
    }

    fn is_idle(&self, now: Instant) -> bool {
        !self.busy && self.not_before.is_none_or(|at| at <= now)
    }

    fn ticket(&self, partition: &TopicPartition, offset: i64) -> Ticket {
        Ticket {
            partition: partition.clone(),
            topic_id: self.topic_id,
            leader: self.leader,
            leader_epoch: self.leader_epoch,
            offset,
            version: self.version,
        }
    }

    /// If the new leader must be asked whether it holds what was read: the request, which is under way from now on, with
    /// the leader epoch of the last record.
    pub(super) fn take_check(
        &mut self,
        id: &TopicPartition,
        now: Instant,
    ) -> Option<(Ticket, i32)> {
        let Start::At(offset) = self.start else { return None };
        if !self.unchecked || !self.is_idle(now) {
            return None;
        }
        self.busy = true;
        Some((self.ticket(id, offset), self.read_epoch))
    }

    /// The new leader's log ends at `end` as far as the epoch goes that was read: what is behind it was lost with the
    /// old leader, and others may stand in its place.
    pub(super) fn checked(&mut self, ticket: &Ticket, end: i64, version: u64) {
        self.succeeded();
        // A yet newer leader must be asked again.
        self.unchecked = self.leader_epoch > ticket.leader_epoch;
        // A leader that knows nothing of the epoch says so when it is asked for the offset.
        if end < 0 || end >= ticket.offset {
            return;
        }
        tracing::warn!(partition = %ticket.partition, position = self.position, end,
            "log truncation detected: consumed records were lost with their leader; resuming \
             where the new leader's log diverges");
        let (read_epoch, unchecked) = (self.read_epoch, self.unchecked);
        self.restart(Start::At(self.position.min(end)), version);
        (self.read_epoch, self.unchecked) = (read_epoch, unchecked);
    }

    /// If the position must be found: the request, which is under way from now on. Records that were fetched are given
    /// out first.
    pub(super) fn take_search(
        &mut self,
        id: &TopicPartition,
        now: Instant,
    ) -> Option<(Ticket, Start)> {
        let known = matches!(self.start, Start::At(_));
        if known || !self.is_idle(now) || !self.buffer.is_empty() {
            return None;
        }
        self.busy = true;
        Some((self.ticket(id, -1), self.start))
    }

    /// What to fetch next, if anything may be fetched now.
    pub(super) fn next_fetch(&self, id: &TopicPartition, now: Instant) -> Option<Ticket> {
        let Start::At(offset) = self.start else { return None };
        (self.is_idle(now) && !self.unchecked).then(|| self.ticket(id, offset))
    }

    pub(super) fn buffered_bytes(&self) -> usize {
        self.buffer.bytes()
    }

    pub(super) fn leader(&self) -> Option<i32> {
        self.leader
    }

    pub(super) fn set_busy(&mut self) {
        self.busy = true;
    }

    pub(super) fn take_fetched(&mut self, fetched: Fetched) {
        self.succeeded();
        if let Some(next) = fetched.next_offset() {
            self.start = Start::At(next);
            self.read_epoch = fetched.leader_epoch();
        }
        self.buffer.push(fetched);
    }

    /// The leader does not have the offset: another position must be found, once everything is given out that was fetched.
    /// False when it says nothing, since the record before the offset was written under a later leader (KIP-320). Without
    /// topic ids that record may be another topic's.
    pub(super) fn out_of_range(&mut self, asked: &Ticket) -> bool {
        self.busy = false;
        if !asked.topic_id.is_zero() && (0..self.read_epoch).contains(&asked.leader_epoch) {
            return false;
        }
        self.succeeded();
        self.start = Start::OutOfRange;
        true
    }

    fn succeeded(&mut self) {
        self.busy = false;
        self.not_before = None;
        self.doubted = None;
    }

    /// A request failed: no other one before `until`.
    pub(super) fn failed(&mut self, now: Instant, until: Instant) {
        self.busy = false;
        self.not_before = Some(until);
        self.doubted = Some(now);
    }

    /// The last answer was about whichever topic has the name.
    pub(super) fn doubt_topic(&mut self, now: Instant) {
        self.doubted = Some(now);
    }

    pub(super) fn not_before(&self) -> Option<Instant> {
        self.not_before
    }

    /// Gives out up to `max` records that were fetched.
    pub(super) fn give(
        &mut self,
        max: usize,
        config: &ConsumerConfig,
        give: impl FnMut(Record),
    ) -> Result<(), RecordsError> {
        self.buffer.take(&mut self.position, max, config, give)
    }

    /// The position, also while it is not known where to go on behind it.
    pub(super) fn last_position(&self) -> i64 {
        self.position
    }
}
