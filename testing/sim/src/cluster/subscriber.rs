//! [`Subscriber`]: a consumer in a group with the new protocol. It has the partitions that the coordinator gives it, commits their
//! offsets, and goes now and then, also without a word. In some groups it comes back with the classic protocol, and the other way round.

use std::collections::{BTreeMap, BTreeSet};

use groups::consumer::{AWAY, LEAVING};
use protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use protocol::{ErrorCode, Str};

use super::coordinator::group_name;
use super::message::{Ask, Key};
use super::plan::Plan;
use super::subscriber_classic::Classic;
use super::{CHURN_TOPIC, DATA_TOPIC};

/// `max.poll.interval.ms`
pub(super) const REBALANCE_MS: i32 = 1_500;
pub(super) const BEAT_MS: u64 = 250;
/// Signs of life without anything new after everything is healed.
const LAST_BEATS: u32 = 3;

/// A member of a group; every offset that it commits is greater by one than what was committed before.
pub(super) struct Subscriber {
    pub(super) group: usize,
    number: usize,
    /// How many it has been: each is another member.
    lives: u32,
    /// The classic protocol calls it a generation; 0: it is in no group.
    pub(super) epoch: i32,
    pub(super) owned: BTreeSet<Key>,
    /// It has not said yet what it has now.
    pub(super) has_news: bool,
    /// Where it goes on, as far as it knows.
    pub(super) positions: BTreeMap<Key, i64>,
    /// Request, until when it waits, and for what.
    pub(super) asked: Option<(u64, u64, Wanted)>,
    /// The last request that a coordinator has read: a connection brings each once.
    pub(super) read: Option<u64>,
    pub(super) beat_at: u64,
    pub(super) after_healing: u32,
    /// It changes its protocol when it comes back.
    migrates: bool,
    is_static: bool,
    /// If it uses the classic protocol now.
    pub(super) classic: Option<Classic>,
    /// An answer was lost: the coordinator may take less for its than it has.
    pub(super) is_unsure: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wanted {
    Beat,
    Leave,
    /// A static member goes for a while.
    Pause,
    Offsets,
    Commit(Key, i64),
    /// With the classic protocol.
    Join,
    Sync,
}

impl Subscriber {
    pub(super) fn new(number: usize, group: usize, plan: &Plan) -> Self {
        let migrates = plan.migrates(group);
        Self {
            group,
            number,
            lives: 0,
            migrates,
            is_static: !migrates && !plan.has_streams_groups() && number.is_multiple_of(2),
            classic: None,
            is_unsure: false,
            epoch: 0,
            owned: BTreeSet::new(),
            has_news: false,
            positions: BTreeMap::new(),
            asked: None,
            read: None,
            beat_at: 0,
            after_healing: 0,
        }
    }

    /// What it has for good; `None` as long as it may be given something else.
    pub(super) fn settled(&self) -> Option<(i32, &BTreeSet<Key>)> {
        (self.epoch > 0 && self.after_healing >= LAST_BEATS).then_some((self.epoch, &self.owned))
    }

    /// Whether it waits for the answer to a request. Otherwise it has closed the connection, and the request is read no more.
    pub(super) fn awaits(&self, id: u64) -> bool {
        self.asked.is_some_and(|(asked, ..)| asked == id)
    }

    /// Whether it has said that it goes, for a while or for good. Before that it has given up its partitions.
    pub(super) fn goes(&self) -> bool {
        matches!(self.asked, Some((_, _, Wanted::Leave | Wanted::Pause)))
    }

    pub(super) fn id(&self) -> Str {
        match &self.classic {
            Some(classic) => classic.member_id.clone(),
            None => Str::from(format!("s{}-{}", self.number, self.lives)),
        }
    }

    /// Every other one has a group instance id.
    pub(super) fn instance(&self) -> Option<Str> {
        self.is_static.then(|| Str::from(format!("i{}", self.number)))
    }

    /// Begins anew as another member.
    pub(super) fn die(&mut self) {
        self.lives += 1;
        let is_classic = self.migrates && !(self.number + self.lives as usize).is_multiple_of(2);
        self.classic = is_classic.then(Classic::default);
        self.give_up();
    }

    pub(super) fn give_up(&mut self) {
        (self.epoch, self.has_news, self.is_unsure) = (0, false, false);
        self.owned.clear();
        self.positions.clear();
        self.after_healing = 0;
    }

    fn heartbeat(&self) -> ConsumerGroupHeartbeatRequest {
        // After an answer that was lost it says everything, as Kafka's consumers do, and is told everything again.
        let is_full = self.epoch == 0 || self.is_unsure;
        let topics = vec![DATA_TOPIC.into(), CHURN_TOPIC.into()];
        let mut owned: BTreeMap<_, Vec<i32>> = BTreeMap::new();
        self.owned.iter().for_each(|(topic, index)| owned.entry(*topic).or_default().push(*index));
        let owned = owned.into_iter();
        ConsumerGroupHeartbeatRequest {
            group_id: group_name(self.group),
            member_id: self.id(),
            instance_id: self.instance(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: if is_full { REBALANCE_MS } else { -1 },
            subscribed_topic_names: is_full.then_some(topics),
            topic_partitions: Some(
                owned
                    .map(|(topic_id, partitions)| TopicPartitions { topic_id, partitions })
                    .collect(),
            ),
            ..Default::default()
        }
    }

    /// What it asks next; `draw` is chance, `lanes` the partitions that there are.
    pub(super) fn next(
        &mut self,
        now: u64,
        (may_leave, draw): (bool, usize),
        lanes: &[(i32, Key)],
    ) -> Option<(Wanted, Ask)> {
        if self.classic.is_some() {
            if let Some(next) = self.next_classic(now) {
                return Some(next);
            }
        } else if self.epoch == 0 || self.has_news || now >= self.beat_at + BEAT_MS {
            self.beat_at = now;
            return Some((Wanted::Beat, Ask::Beat(Box::new(self.heartbeat()))));
        }
        match draw {
            draw if may_leave && draw.is_multiple_of(151) => return Some(self.leave()),
            draw if may_leave && draw.is_multiple_of(149) => {
                self.die();
                return None;
            }
            // At the end there is silence, so that all replicas come to one end.
            _ if self.after_healing >= LAST_BEATS => return None,
            _ => {}
        }
        let (member, epoch) = (self.id(), self.epoch);
        let has = |(_, key): &&(i32, Key)| self.owned.contains(key);
        let owned: Vec<_> = lanes.iter().filter(has).collect();
        let (lane, key) = **owned.get(draw % owned.len().max(1))?;
        let Some(position) = self.positions.get(&key) else {
            // The classic protocol does not say who asks.
            let who = self.classic.is_none().then_some((member, epoch));
            return Some((Wanted::Offsets, Ask::Offsets(who)));
        };
        let (generation, topic_id, offset) = (epoch, key.0, position + 1);
        let ask = Ask::Commit { member, generation, lane, topic_id, offset };
        Some((Wanted::Commit(key, offset), ask))
    }

    fn leave(&self) -> (Wanted, Ask) {
        if self.classic.is_some() {
            return (Wanted::Leave, Ask::Leave { member: self.id() });
        }
        let (wanted, member_epoch) = match self.instance() {
            Some(_) => (Wanted::Pause, AWAY),
            None => (Wanted::Leave, LEAVING),
        };
        let request = ConsumerGroupHeartbeatRequest { member_epoch, ..self.heartbeat() };
        (wanted, Ask::Beat(Box::new(request)))
    }

    /// Takes over what the coordinator gives it; gives what is new to it.
    pub(super) fn take(&mut self, answer: &ConsumerGroupHeartbeatResponse) -> Vec<Key> {
        self.epoch = answer.member_epoch;
        (self.has_news, self.is_unsure) = (false, false);
        let Some(assignment) = &answer.assignment else { return Vec::new() };
        let topics = assignment.topic_partitions.iter();
        let given: BTreeSet<Key> =
            topics.flat_map(|of| of.partitions.iter().map(|p| (of.topic_id, *p))).collect();
        self.has_news = given != self.owned;
        self.own(given)
    }

    /// Has these partitions from now on; gives what is new to it.
    pub(super) fn own(&mut self, given: BTreeSet<Key>) -> Vec<Key> {
        self.positions.retain(|key, _| given.contains(key));
        let gained = given.difference(&self.owned).copied().collect();
        self.owned = given;
        gained
    }

    /// Takes a refusal; whether another may be the coordinator.
    pub(super) fn refused(&mut self, code: ErrorCode) -> bool {
        if self.classic.is_some() {
            return self.refused_classic(code);
        }
        match code {
            ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::FENCED_MEMBER_EPOCH
            | ErrorCode::GROUP_ID_NOT_FOUND => {
                self.give_up();
                false
            }
            // The next heartbeat brings the new epoch.
            ErrorCode::STALE_MEMBER_EPOCH => false,
            _ => true,
        }
    }
}
