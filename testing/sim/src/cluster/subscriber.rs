//! [`Subscriber`]: a consumer in a group with the new protocol. It has the partitions that the coordinator gives it, commits their
//! offsets, and goes now and then, also without a word. In some groups it comes back with the
//! classic protocol, and the other way round.
//!
//! What a [`super::subscriber::Subscriber`] asks, and what it does with the answers.
//!
//! A [`Subscriber`] that uses the classic protocol. Before it joins it gives up what it has, as
//! most old consumers do.
//!
//! Subscribers as members of a streams group. Their application has one subtopology without state
//! that reads the data, so a task is a partition, and all that is checked of consumer groups holds
//! for it. Their heartbeats are translated at the coordinator.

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
/// Signs of life without anything new after everything is healed.
const LAST_BEATS: u32 = 3;
/// How long a join is waited for: a rebalance waits for the others.
pub(super) const JOIN_MS: u64 = 4_000;
const SESSION_MS: i32 = 1_200;
const SUBTOPOLOGY: &str = "0";

/// A member of a group; every offset that it commits is greater by one than what was committed
/// before.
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
                // What was refused may be done yet.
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
                // A group that has changed its protocol while it was empty counts its epochs anew.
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

/// How far it has come.
#[derive(Debug, Default)]
pub(super) struct Classic {
    /// Empty before a coordinator has given one.
    pub(super) member_id: Str,
    phase: Phase,
}

#[derive(Debug, Default)]
enum Phase {
    #[default]
    Out,
    /// In a generation; its leader knows who is to have what.
    Joined(HashMap<Str, Bytes>),
    In,
}

/// What only such a member asks.
#[derive(Debug, Clone)]
pub(super) enum ClassicAsk {
    Join(Join),
    Sync(Sync),
}

impl ClassicAsk {
    /// The answer of who cannot serve it.
    pub(super) fn unserved(&self, error: ErrorCode) -> GroupAnswer {
        match self {
            Self::Join(join) => {
                GroupAnswer::Joined(JoinAnswer::error(join.member_id.clone(), error))
            }
            Self::Sync(_) => GroupAnswer::Synced(SyncAnswer::unserved(error)),
        }
    }
}

/// Whether a member shall come back with the id that it is given.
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

    /// What it has for good; `None` as long as it may be given something else.
    pub(super) fn settled(&self) -> Option<(i32, &BTreeSet<Key>)> {
        (self.epoch > 0 && self.after_healing >= LAST_BEATS).then_some((self.epoch, &self.owned))
    }

    /// Whether it waits for the answer to a request. Otherwise it has closed the connection, and
    /// the request is read no more.
    pub(super) fn awaits(&self, id: u64) -> bool {
        self.asked.is_some_and(|(asked, ..)| asked == id)
    }

    /// Whether it has said that it goes, for a while or for good. Before that it has given up its
    /// partitions.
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
        // After an answer that was lost it says everything, as Kafka's consumers do, and is told
        // everything again.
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

    /// Gives up what it has, and joins again as the member that it is.
    pub(super) fn rejoin(&mut self) {
        self.give_up();
        if let Some(classic) = &mut self.classic {
            classic.phase = Phase::Out;
        }
    }

    /// It is in a generation. A leader gives everybody about as much; without one the coordinator
    /// does.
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

    /// Takes over what it is assigned; gives what is new to it.
    pub(super) fn synced(&mut self, assignment: &Bytes, topic_id: Uuid) -> Vec<Key> {
        if let Some(classic) = &mut self.classic {
            classic.phase = Phase::In;
        }
        let assigned = assigned(assignment).into_iter().flat_map(|topic| topic.partitions);
        let given: BTreeSet<Key> = assigned.map(|partition| (topic_id, partition)).collect();
        self.own(given)
    }

    /// As [`Subscriber::refused`].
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
                // A join or a sync is asked for again from the beginning.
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
        // The coordinator gives it.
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

/// In the first version.
fn encoded(message: &impl protocol::Message) -> Bytes {
    let mut encoder = Encoder::new();
    encoder.i16(0);
    let encoded = message.encode(&mut encoder, 0).and_then(|()| encoder.finish_bytes());
    encoded.unwrap_or_default()
}

/// What Kafka Streams would send in the subscriber's stead.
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

/// The answer as the subscriber understands it; the data's topic has this id.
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
