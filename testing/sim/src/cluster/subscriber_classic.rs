//! A [`Subscriber`] that uses the classic protocol. Before it joins it gives up what it has, as most old consumers do.

use std::collections::{BTreeSet, HashMap};

use bytes::Bytes;
use groups::{Join, JoinAnswer, Sync, SyncAnswer};
use protocol::messages::consumer_protocol_assignment::TopicPartition;
use protocol::messages::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use protocol::{Decoder, Encoder, ErrorCode, Message, Str, Uuid};

use super::DATA_TOPIC;
use super::message::{Ask, GroupAnswer, Key};
use super::subscriber::{BEAT_MS, REBALANCE_MS, Subscriber, Wanted};

/// How long a join is waited for: a rebalance waits for the others.
pub(super) const JOIN_MS: u64 = 4_000;
const SESSION_MS: i32 = 1_200;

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

    /// It is in a generation. A leader gives everybody about as much; without one the coordinator does.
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
    pub(super) fn refused_classic(&mut self, code: ErrorCode) -> bool {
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
fn encoded(message: &impl Message) -> Bytes {
    let mut encoder = Encoder::new();
    encoder.i16(0);
    let encoded = message.encode(&mut encoder, 0).and_then(|()| encoder.finish_bytes());
    encoded.unwrap_or_default()
}
