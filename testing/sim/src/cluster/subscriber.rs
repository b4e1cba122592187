//! A new-protocol group member that commits offsets for its partitions and occasionally leaves,
//! sometimes silently. In some groups it switches protocols when it rejoins. With the classic
//! protocol, it revokes all partitions before joining, like most older consumers.
//!
//! For streams groups, heartbeats are translated at the coordinator. The app has one stateless
//! subtopology on the data topic, so each task is a partition and all consumer group checks apply.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use bytes::Bytes;
use groups::consumer::{AWAY, LEAVING};
use groups::streams::StreamsHeartbeat;
use groups::{Join, JoinAnswer, Sync, SyncAnswer};
use protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use protocol::messages::consumer_group_heartbeat_response::{
    Assignment, TopicPartitions as AssignedPartitions,
};
use protocol::messages::consumer_protocol_assignment::TopicPartition;
use protocol::messages::streams_group_heartbeat_request::{Subtopology, TaskIds, Topology};
use protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, ConsumerProtocolAssignment,
    ConsumerProtocolSubscription, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};
use protocol::{Decoder, Encoder, ErrorCode, Message as _, Str, Uuid};

use super::admin::SHORTEST_SESSION_MS;
use super::client::{ANSWER_MS, Kind};
use super::coordinator::group_name;
use super::fault::Fault;
use super::message::{Ask, GroupAnswer, Key, Message};
use super::plan::Plan;
use super::world::World;
use super::{CHURN_TOPIC, DATA_TOPIC};

/// `max.poll.interval.ms`
pub(super) const REBALANCE_MS: i32 = 1_500;
pub(super) const BEAT_MS: u64 = 250;
/// Heartbeats without changes to send after healing.
const LAST_BEATS: u32 = 3;
/// JoinGroup timeout. A rebalance waits for the other members.
pub(super) const JOIN_MS: u64 = 4_000;
const SESSION_MS: i32 = 1_200;
const SUBTOPOLOGY: &str = "0";

/// A group member that increments the committed offset by one with each commit.
pub(super) struct Subscriber {
    pub(super) group: usize,
    number: usize,
    /// Number of incarnations, each a different member.
    lives: u32,
    /// The member epoch or classic generation, or 0 outside a group.
    pub(super) epoch: i32,
    pub(super) owned: BTreeSet<Key>,
    /// Whether its current partitions have yet to be reported.
    pub(super) has_news: bool,
    /// Last known consume positions.
    pub(super) positions: BTreeMap<Key, i64>,
    /// Id, deadline and kind of the in-flight request.
    pub(super) asked: Option<(u64, u64, Wanted)>,
    /// The last request read by a coordinator. A connection delivers each only once.
    pub(super) read: Option<u64>,
    pub(super) beat_at: u64,
    pub(super) after_healing: u32,
    /// Whether it switches protocols when it rejoins.
    migrates: bool,
    is_static: bool,
    /// Set while it uses the classic protocol.
    pub(super) classic: Option<Classic>,
    /// A response was lost, so it may own more partitions than the coordinator assumes.
    pub(super) is_unsure: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wanted {
    Beat,
    Leave,
    /// A static member's temporary leave.
    Pause,
    Offsets,
    Commit(Key, i64),
    /// A classic-protocol join.
    Join,
    Sync,
}

impl World {
    pub(super) fn subscriber_acts(&mut self, client: usize) {
        let (now, may_leave) = (self.now(), !self.healed);
        let draw = self.random.usize(..10_000);
        let of = &mut self.clients[client];
        let Some((coordinator, leader, _)) = of.coordinator() else { return };
        let id = of.id();
        let key = |lane| Some((lane, (of.topic_of(&self.plan, lane)?, self.plan.lane(lane).1)));
        let lanes: Vec<_> = (0..self.plan.lanes()).filter_map(key).collect();
        let Kind::Subscriber(member) = &mut of.kind else { return };
        if let Some((_, until, wanted)) = member.asked {
            if now < until {
                return;
            }
            member.asked = None;
            match wanted {
                Wanted::Leave | Wanted::Pause => member.die(),
                Wanted::Join | Wanted::Sync => member.rejoin(),
                _ => member.is_unsure = true,
            }
        }
        let Some((wanted, ask)) = member.next(now, (may_leave, draw), &lanes) else { return };
        let patience = if wanted == Wanted::Join { JOIN_MS } else { ANSWER_MS };
        member.asked = Some((id, now + patience, wanted));
        let group = member.group;
        if member.epoch == 0 {
            self.checker.groups.owners.is_back(client);
        }
        if let Wanted::Commit(key, offset) = wanted {
            self.checker.groups.asks_to_commit((group, key, offset));
        }
        self.client_sends(client, leader, Message::Group { id, key: coordinator, group, ask });
        if may_leave && draw.is_multiple_of(307) {
            self.change_group(group);
        }
    }

    pub(super) fn subscriber_is_told(
        &mut self,
        client: usize,
        id: u64,
        told: GroupAnswer,
    ) -> Result<(), String> {
        let (now, healed) = (self.now(), self.healed);
        let coordinator = self.clients[client].coordinator().map(|(key, ..)| key);
        let topic_id = self.clients[client].topic_of(&self.plan, 0);
        let has_jumps = self.plan.scenario.has(&[Fault::Clock]);
        let Kind::Subscriber(member) = &mut self.clients[client].kind else { return Ok(()) };
        let Some((_, until, wanted)) = member.asked.take_if(|(asked, ..)| *asked == id) else {
            return Ok(());
        };
        let (group, name) = (member.group, member.id());
        let migrates = self.plan.migrates(group);
        self.say(|| format!("{name} of group {group}, on {wanted:?}: {told:?}"));
        let Kind::Subscriber(member) = &mut self.clients[client].kind else { return Ok(()) };
        let code = match &told {
            GroupAnswer::Beat(answer) => ErrorCode(answer.error_code),
            GroupAnswer::Code(code) => *code,
            GroupAnswer::Offsets(offsets) => {
                offsets.as_ref().err().copied().unwrap_or(ErrorCode::NONE)
            }
            GroupAnswer::Joined(answer) => answer.error,
            GroupAnswer::Synced(answer) => answer.error,
        };
        match (wanted, told) {
            (Wanted::Leave, _) => member.die(),
            (Wanted::Pause, _) => {
                let kept = std::mem::take(&mut member.owned);
                let is_kept = code == ErrorCode::NONE && !member.is_unsure && !has_jumps;
                member.die();
                if is_kept {
                    let until = until.saturating_sub(ANSWER_MS) + SHORTEST_SESSION_MS / 2;
                    self.checker.groups.owners.keep(until, group, client, &kept);
                }
            }
            (Wanted::Join, GroupAnswer::Joined(answer)) if is_new_id(&answer) => {
                member.classic = Some(Classic::known(answer.member_id));
            }
            (Wanted::Beat, _) if member.epoch > 0 && code == ErrorCode::GROUP_ID_NOT_FOUND => {
                return Err(format!(
                    "{name} is in no group any more, and Kafka's consumer would end"
                ));
            }
            _ if code != ErrorCode::NONE => {
                // A failed request may still take effect.
                member.is_unsure = true;
                if member.refused(code) {
                    self.ask_metadata(client);
                }
            }
            (Wanted::Beat, GroupAnswer::Beat(answer)) => {
                let gained = member.take(&answer);
                member.after_healing =
                    if healed && !member.has_news { member.after_healing + 1 } else { 0 };
                let owners = &mut self.checker.groups.owners;
                owners.got(now, group, client, &gained)?;
                // Epochs restart when an empty group changes protocol.
                if !migrates {
                    let who = member.instance().unwrap_or(name);
                    return owners.has((group, member.epoch), &who, &member.owned);
                }
            }
            (Wanted::Beat, _) => member.after_healing += u32::from(healed),
            (Wanted::Join, GroupAnswer::Joined(answer)) => {
                member.joined(answer, self.plan.data_partitions);
            }
            (Wanted::Sync, GroupAnswer::Synced(answer)) => {
                let Some(topic_id) = topic_id else { return Ok(()) };
                let gained = member.synced(&answer.assignment, topic_id);
                return self.checker.groups.owners.got(now, group, client, &gained);
            }
            (Wanted::Offsets, GroupAnswer::Offsets(Ok(offsets))) => {
                for (lane, topic_id, offset) in &offsets {
                    let key = (*topic_id, self.plan.lane(*lane).1);
                    if member.owned.contains(&key) {
                        member.positions.insert(key, *offset);
                    }
                }
                return self.offsets_are_told(coordinator, group, offsets);
            }
            (Wanted::Commit(key, offset), _) => {
                if let Some(position) = member.positions.get_mut(&key) {
                    *position = offset;
                }
                self.checker.count_acknowledged();
                self.offset_is_known(coordinator, (group, key, offset));
            }
            _ => {}
        }
        Ok(())
    }
}

#[derive(Debug, Default)]
pub(super) struct Classic {
    /// Empty until assigned by a coordinator.
    pub(super) member_id: Str,
    phase: Phase,
}

#[derive(Debug, Default)]
enum Phase {
    #[default]
    Out,
    /// Joined a generation. The leader holds the assignments.
    Joined(HashMap<Str, Bytes>),
    In,
}

#[derive(Debug, Clone)]
pub(super) enum ClassicAsk {
    Join(Join),
    Sync(Sync),
}

impl ClassicAsk {
    /// Returns the error response for this request.
    pub(super) fn unserved(&self, error: ErrorCode) -> GroupAnswer {
        match self {
            Self::Join(join) => {
                GroupAnswer::Joined(JoinAnswer::error(join.member_id.clone(), error))
            }
            Self::Sync(_) => GroupAnswer::Synced(SyncAnswer::unserved(error)),
        }
    }
}

/// Returns whether the member must rejoin with the assigned id.
pub(super) fn is_new_id(answer: &JoinAnswer) -> bool {
    answer.error == ErrorCode::MEMBER_ID_REQUIRED
}

impl Classic {
    pub(super) fn known(member_id: Str) -> Self {
        Self { member_id, phase: Phase::Out }
    }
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

    /// Returns the final assignment, or `None` while it may change.
    pub(super) fn settled(&self) -> Option<(i32, &BTreeSet<Key>)> {
        (self.epoch > 0 && self.after_healing >= LAST_BEATS).then_some((self.epoch, &self.owned))
    }

    /// Returns whether a response is still awaited. If not, the connection is closed and the
    /// request is dropped.
    pub(super) fn awaits(&self, id: u64) -> bool {
        self.asked.is_some_and(|(asked, ..)| asked == id)
    }

    /// Returns whether it has sent a temporary or permanent leave, having released its partitions.
    pub(super) fn goes(&self) -> bool {
        matches!(self.asked, Some((_, _, Wanted::Leave | Wanted::Pause)))
    }

    pub(super) fn id(&self) -> Str {
        match &self.classic {
            Some(classic) => classic.member_id.clone(),
            None => Str::from(format!("s{}-{}", self.number, self.lives)),
        }
    }

    /// Every second subscriber has a group instance id.
    pub(super) fn instance(&self) -> Option<Str> {
        self.is_static.then(|| Str::from(format!("i{}", self.number)))
    }

    /// Restarts as a new member.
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
        // After a lost response, send a full heartbeat to get a full response, as Kafka's consumers
        // do.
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

    /// Returns the next request. `draw` is random, and `lanes` gives the existing partitions.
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
            // Go idle at the end so that all replicas converge.
            _ if self.after_healing >= LAST_BEATS => return None,
            _ => {}
        }
        let (member, epoch) = (self.id(), self.epoch);
        let has = |(_, key): &&(i32, Key)| self.owned.contains(key);
        let owned: Vec<_> = lanes.iter().filter(has).collect();
        let (lane, key) = **owned.get(draw % owned.len().max(1))?;
        let Some(position) = self.positions.get(&key) else {
            // Classic-protocol requests do not identify the member.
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

    /// Applies a heartbeat response and returns the newly assigned partitions.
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

    /// Replaces the owned partitions and returns the new ones.
    pub(super) fn own(&mut self, given: BTreeSet<Key>) -> Vec<Key> {
        self.positions.retain(|key, _| given.contains(key));
        let gained = given.difference(&self.owned).copied().collect();
        self.owned = given;
        gained
    }

    /// Handles an error and returns whether the coordinator may have moved.
    pub(super) fn refused(&mut self, code: ErrorCode) -> bool {
        if self.classic.is_some() {
            return self.rejected_classic(code);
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

    pub(super) fn next_classic(&mut self, now: u64) -> Option<(Wanted, Ask)> {
        let (generation, classic) = (self.epoch, self.classic.as_ref()?);
        let member_id = classic.member_id.clone();
        Some(match &classic.phase {
            Phase::Out => (Wanted::Join, Ask::Classic(Box::new(ClassicAsk::Join(join(member_id))))),
            Phase::Joined(assignments) => {
                let sync = Sync {
                    request: 0,
                    generation,
                    member_id,
                    instance_id: None,
                    protocol_type: None,
                    protocol_name: None,
                    assignments: assignments.clone(),
                };
                (Wanted::Sync, Ask::Classic(Box::new(ClassicAsk::Sync(sync))))
            }
            Phase::In if now >= self.beat_at + BEAT_MS => {
                self.beat_at = now;
                (Wanted::Beat, Ask::Heartbeat { member: member_id, generation })
            }
            Phase::In => return None,
        })
    }

    /// Revokes all partitions and rejoins with the same member id.
    pub(super) fn rejoin(&mut self) {
        self.give_up();
        if let Some(classic) = &mut self.classic {
            classic.phase = Phase::Out;
        }
    }

    /// Handles a successful join. The leader assigns partitions evenly; without a leader, the
    /// coordinator does.
    pub(super) fn joined(&mut self, answer: JoinAnswer, partitions: i32) {
        let mut assignments = HashMap::new();
        if answer.leader == answer.member_id {
            let members = answer.members.iter().enumerate();
            for (place, of) in members {
                let count = answer.members.len();
                let mine = (0..partitions).filter(|p| *p as usize % count == place).collect();
                assignments.insert(of.member_id.clone(), assignment(mine));
            }
        }
        self.epoch = answer.generation;
        self.classic =
            Some(Classic { member_id: answer.member_id, phase: Phase::Joined(assignments) });
    }

    /// Applies an assignment and returns the new partitions.
    pub(super) fn synced(&mut self, assignment: &Bytes, topic_id: Uuid) -> Vec<Key> {
        if let Some(classic) = &mut self.classic {
            classic.phase = Phase::In;
        }
        let assigned = assigned(assignment).into_iter().flat_map(|topic| topic.partitions);
        let given: BTreeSet<Key> = assigned.map(|partition| (topic_id, partition)).collect();
        self.own(given)
    }

    pub(super) fn rejected_classic(&mut self, code: ErrorCode) -> bool {
        match code {
            ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::GROUP_ID_NOT_FOUND => {
                self.give_up();
                self.classic = Some(Classic::default());
                false
            }
            ErrorCode::REBALANCE_IN_PROGRESS | ErrorCode::ILLEGAL_GENERATION => {
                self.rejoin();
                false
            }
            _ => {
                // A failed join or sync restarts from the join.
                if !matches!(&self.classic, Some(Classic { phase: Phase::In, .. })) {
                    self.rejoin();
                }
                true
            }
        }
    }
}

fn join(member_id: Str) -> Join {
    let topics = vec![Str::from_static(DATA_TOPIC)];
    let subscription = ConsumerProtocolSubscription { topics, ..Default::default() };
    Join {
        request: 0,
        member_id,
        instance_id: None,
        // Assigned by the coordinator.
        fresh_member_id: Str::EMPTY,
        require_known_member_id: true,
        can_skip_assignment: false,
        client_id: Str::EMPTY,
        client_host: Str::EMPTY,
        rebalance_timeout_ms: REBALANCE_MS,
        session_timeout_ms: SESSION_MS,
        protocol_type: "consumer".into(),
        protocols: vec![("range".into(), encoded(&subscription))],
    }
}

fn assignment(partitions: Vec<i32>) -> Bytes {
    let topic = TopicPartition { topic: Str::from_static(DATA_TOPIC), partitions };
    encoded(&ConsumerProtocolAssignment { assigned_partitions: vec![topic], user_data: None })
}

fn assigned(assignment: &Bytes) -> Vec<TopicPartition> {
    let mut decoder = Decoder::new(assignment.clone());
    let version = decoder.i16().ok();
    let read =
        version.and_then(|version| ConsumerProtocolAssignment::decode(&mut decoder, version).ok());
    read.map_or_else(Vec::new, |read| read.assigned_partitions)
}

/// Encodes a message in its first version.
fn encoded(message: &impl protocol::Message) -> Bytes {
    let mut encoder = Encoder::new();
    encoder.i16(0);
    let encoded = message.encode(&mut encoder, 0).and_then(|()| encoder.finish_bytes());
    encoded.unwrap_or_default()
}

/// Converts a consumer heartbeat to its Kafka Streams equivalent.
pub(super) fn streams_heartbeat(sent: ConsumerGroupHeartbeatRequest) -> StreamsHeartbeat {
    let subtopology = Subtopology {
        subtopology_id: SUBTOPOLOGY.into(),
        source_topics: vec![DATA_TOPIC.into()],
        ..Subtopology::default()
    };
    let topology = Topology { epoch: 0, subtopologies: vec![subtopology] };
    let owned = sent.topic_partitions.into_iter().flatten();
    let tasks =
        owned.map(|of| TaskIds { subtopology_id: SUBTOPOLOGY.into(), partitions: of.partitions });
    let request = StreamsGroupHeartbeatRequest {
        group_id: sent.group_id,
        process_id: Some(sent.member_id.clone()),
        member_id: sent.member_id,
        member_epoch: sent.member_epoch,
        rebalance_timeout_ms: sent.rebalance_timeout_ms,
        topology: (sent.member_epoch == 0).then_some(topology),
        active_tasks: Some(tasks.collect()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        ..StreamsGroupHeartbeatRequest::default()
    };
    StreamsHeartbeat { request, ..StreamsHeartbeat::default() }
}

/// Converts a streams response to a consumer response, using the data topic's id.
pub(super) fn streams_answer(
    response: StreamsGroupHeartbeatResponse,
    topic_id: Uuid,
) -> ConsumerGroupHeartbeatResponse {
    let assignment = response.active_tasks.map(|tasks| Assignment {
        topic_partitions: tasks
            .into_iter()
            .map(|of| AssignedPartitions { topic_id, partitions: of.partitions })
            .collect(),
    });
    ConsumerGroupHeartbeatResponse {
        error_code: response.error_code,
        member_epoch: response.member_epoch,
        assignment,
        ..ConsumerGroupHeartbeatResponse::default()
    }
}
