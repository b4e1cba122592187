use std::collections::BTreeSet;

use protocol::{EncodeError, Str};

use crate::consumer::{Consumer, ConsumerGroup};
use crate::machine::{Group, Now, State};
use crate::offsets::{Expiry, Offsets, Subscribed};
use crate::pending::Pending;
use crate::record::{self, KeyValue};
use crate::streams::{Streams, StreamsGroup};
use crate::subscription::subscribed_topics;
use crate::uncommitted::Logged;

/// How the members of a group talk to their coordinator. A group id has one protocol at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Protocol {
    Classic,
    Consumer,
    Streams,
}

/// A group with its offsets.
#[derive(Debug)]
pub struct Cell {
    /// Its members and generation, if it uses the classic protocol; else nobody is in it.
    pub group: Group,
    /// The group, if it uses the new protocol.
    pub(crate) consumer: Option<Box<Consumer>>,
    /// The group, if it uses the streams protocol.
    pub(crate) streams: Option<Box<Streams>>,
    pub(crate) pending: Pending,
    /// What it has committed.
    pub offsets: Offsets,
    /// Its records that are appended and not committed yet: the group must not be forgotten meanwhile.
    pub commits_in_flight: usize,
    /// The deadline that the timer knows of.
    pub wake_at: Option<u64>,
}

impl Cell {
    pub(crate) fn new(group: Group) -> Self {
        let offsets = Offsets::default();
        Self {
            group,
            consumer: None,
            streams: None,
            pending: Pending::default(),
            offsets,
            commits_in_flight: 0,
            wake_at: None,
        }
    }

    /// The group as decisions are made with it, if it uses the new protocol.
    pub(crate) fn latest(&self) -> Option<&ConsumerGroup> {
        let latest = self.consumer.as_ref()?.latest.as_ref()?;
        // Members with the classic protocol take over a group that is empty, also when its tombstones cannot be written.
        Some(latest).filter(|of| !of.members.is_empty() || self.group.state() == State::Empty)
    }

    /// The group as it may be shown, if it uses the new protocol.
    pub fn consumer_group(&self) -> Option<&ConsumerGroup> {
        let committed = self.consumer.as_ref()?.committed.as_ref()?;
        Some(committed).filter(|of| !of.members.is_empty() || self.group.state() == State::Empty)
    }

    /// The group as decisions are made with it, if it uses the streams protocol.
    pub(crate) fn latest_streams(&self) -> Option<&StreamsGroup> {
        let latest = self.streams.as_ref()?.latest.as_ref()?;
        Some(latest).filter(|of| !of.is_empty() || self.group.state() == State::Empty)
    }

    /// The group as it may be shown, if it uses the streams protocol.
    pub fn streams_group(&self) -> Option<&StreamsGroup> {
        let committed = self.streams.as_ref()?.committed.as_ref()?;
        Some(committed).filter(|of| !of.is_empty() || self.group.state() == State::Empty)
    }

    /// Whether what a member of a consumer group or a streams group knows of itself is committed.
    pub(crate) fn is_committed(&self, member_id: &str) -> bool {
        self.consumer.as_ref().is_none_or(|of| of.is_committed(member_id))
            && self.streams.as_ref().is_none_or(|of| of.is_committed(member_id))
    }

    /// What must be written so that the log knows no group of this id with another protocol.
    pub(crate) fn tombstones_besides(&self, stays: Protocol) -> Result<Vec<KeyValue>, EncodeError> {
        let (id, mut tombstones) = (self.group.id(), Vec::new());
        if stays != Protocol::Classic && self.group.protocol_type().is_some() {
            tombstones.push(record::group_tombstone(id)?);
        }
        let consumer = self.consumer.as_ref().filter(|_| stays != Protocol::Consumer);
        if let Some(group) = consumer.and_then(|of| of.latest.as_ref()) {
            tombstones.extend(group.tombstones(id)?);
        }
        let streams = self.streams.as_ref().filter(|_| stays != Protocol::Streams);
        if let Some(group) = streams.and_then(|of| of.latest.as_ref()) {
            tombstones.extend(group.tombstones(id)?);
        }
        Ok(tombstones)
    }

    /// Does to the latest group what a record says, unless that is of the protocol whose group is already so.
    pub(super) fn apply(&mut self, entry: &Logged, decided: Option<Protocol>) {
        match entry {
            Logged::Consumer(_, change) if decided != Some(Protocol::Consumer) => {
                ConsumerGroup::apply(&mut self.consumer.get_or_insert_default().latest, change);
            }
            Logged::Streams(_, change) if decided != Some(Protocol::Streams) => {
                StreamsGroup::apply(&mut self.streams.get_or_insert_default().latest, change);
            }
            _ => {}
        }
    }

    /// The deadline that comes first.
    pub(crate) fn next_deadline(&self) -> Option<u64> {
        let consumer = self.consumer.as_ref().and_then(|consumer| consumer.memory.timers.next());
        let streams = self.streams.as_ref().and_then(|streams| streams.memory.timers.next());
        self.group.next_deadline().into_iter().chain(consumer).chain(streams).min()
    }

    /// Whether nobody is in it.
    pub(crate) fn has_no_members(&self) -> bool {
        self.group.state() == State::Empty
            && self.latest().is_none_or(|of| of.members.is_empty())
            && self.latest_streams().is_none_or(StreamsGroup::is_empty)
    }

    /// A group that nothing would be lost of.
    pub(super) fn is_idle(&self) -> bool {
        self.has_no_members() && self.next_deadline().is_none() && self.commits_in_flight == 0
    }

    /// A group whose tombstone is committed, and that nobody has used since. Somebody may have been given an id to come back with.
    pub(super) fn is_forgotten(&self) -> bool {
        self.group.state() == State::Empty
            && self.group.next_deadline().is_none()
            && self.consumer.as_ref().is_none_or(|consumer| consumer.is_gone())
            && self.streams.as_ref().is_none_or(|streams| streams.is_gone())
            && self.commits_in_flight == 0
            && self.offsets.is_empty()
    }

    /// What must be written to forget the group without its offsets.
    pub(super) fn group_tombstones(&self) -> Result<Vec<KeyValue>, EncodeError> {
        match (self.latest(), self.latest_streams()) {
            (Some(group), _) => group.tombstones(self.group.id()),
            (None, Some(group)) => group.tombstones(self.group.id()),
            (None, None) => Ok(vec![record::group_tombstone(self.group.id())?]),
        }
    }

    pub(super) fn expired(&self, now: Now, retention_ms: i64) -> Vec<(Str, i32)> {
        let topics: Option<BTreeSet<Str>>;
        let (subscribed, empty_since_ms) = match self.group.state() {
            _ if self.latest().is_some_and(|of| !of.members.is_empty()) => {
                topics = self.latest().and_then(ConsumerGroup::known_topics);
                (topics.as_ref().map_or(Subscribed::All, Subscribed::Topics), None)
            }
            _ if self.latest_streams().is_some() => {
                topics =
                    self.latest_streams().map(StreamsGroup::topics).filter(|of| !of.is_empty());
                let empty_since_ms = self.latest_streams().and_then(StreamsGroup::empty_since_ms);
                (topics.as_ref().map_or(Subscribed::None, Subscribed::Topics), empty_since_ms)
            }
            State::Empty if self.group.protocol_type().is_some() => {
                (Subscribed::None, Some(self.group.state_since_ms()))
            }
            State::Empty => {
                (Subscribed::None, self.latest().and_then(ConsumerGroup::empty_since_ms))
            }
            State::Stable => {
                topics = subscribed_topics(&self.group);
                (topics.as_ref().map_or(Subscribed::All, Subscribed::Topics), None)
            }
            _ => return Vec::new(),
        };
        let now_ms = now.wall_ms;
        self.offsets.expired(Expiry { now_ms, retention_ms, empty_since_ms, subscribed })
    }
}
