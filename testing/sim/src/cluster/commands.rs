//! The commands that calls give the controller, and its answers.

use protocol::{ErrorCode, Uuid};
use quorum::controller::{
    AllocateProducerIds, AlterConfigs, AlterPartition, AlterReassignments, BalanceLeaders,
    BrokerHeartbeat, ConfigOp, CreatePartitions, CreateTopics, DeleteTopics, DrainLeaders,
    ElectLeaders, IsrError, NewTopic, RegisterBroker, ResourceChange, TopicRef, UnregisterBroker,
};
use quorum::node::{Proposal, ProposeError};

use super::DATA_TOPIC;
use super::message::{Call, Reply};
use super::minimum;
use super::world::Replies;
use crate::quorum::client::Note;

/// Who has called, and is given the answer.
pub(super) struct Caller {
    pub(super) replies: Replies,
    pub(super) machine: usize,
    pub(super) from: usize,
    pub(super) id: u64,
}

/// What a call asks of the controller.
pub(super) fn proposal(call: Call, now_ms: u64, caller: Caller, gone: Vec<Uuid>) -> Proposal {
    match call {
        Call::Register { broker, incarnation, directory, previous_epoch } => {
            let command = RegisterBroker {
                broker_id: broker,
                incarnation_id: incarnation,
                directory_id: directory,
                previous_broker_epoch: previous_epoch,
                host: format!("broker-{broker}"),
                port: 9092,
                rack: None,
                features: Vec::new(),
                now_ms,
            };
            Proposal::new(command, move |answer| {
                caller
                    .answer(answer, |answer| Reply::Registered(answer.map_err(|e| e.to_string())));
            })
        }
        Call::Heartbeat { broker, epoch, metadata_offset, want_shut_down, offline_log_dirs } => {
            let command = BrokerHeartbeat {
                broker_id: broker,
                broker_epoch: epoch,
                metadata_offset,
                want_fence: false,
                want_shut_down,
                offline_log_dirs,
                now_ms,
            };
            Proposal::new(command, move |answer| {
                caller.answer(answer, |answer| Reply::Heartbeat(answer.map_err(|e| e.to_string())));
            })
        }
        Call::Alter { broker, epoch, changes } => {
            let of_gone: Vec<_> =
                changes.iter().map(|change| gone.contains(&change.topic_id)).collect();
            let command =
                AlterPartition { broker_id: broker, broker_epoch: epoch, partitions: changes };
            Proposal::new(command, move |answer| {
                caller.answer(answer, |answer| {
                    let of_each = answer.iter().flatten().zip(&of_gone);
                    if of_each.into_iter().any(|(answer, gone)| *gone && answer.is_ok()) {
                        let what = "takes in-sync replicas for a topic that was deleted before";
                        return Reply::Broken(what.to_owned());
                    }
                    let code = |error: IsrError| -> ErrorCode { error.code() };
                    let each = |answers: Vec<Result<_, IsrError>>| {
                        answers.into_iter().map(|answer| answer.map_err(code)).collect()
                    };
                    Reply::Altered(answer.ok().map(each))
                });
            })
        }
        Call::ProducerIds => Proposal::new(AllocateProducerIds, move |answer| {
            caller.answer(answer, |answer| {
                answer.map_or(Reply::Unknown, |block| Reply::ProducerIds(block.first))
            });
        }),
        Call::CreateTopics { topics, min_isr, any_leader } => {
            let min_isr = min_isr.map(|min| (minimum::KEY.to_owned(), Some(min.to_string())));
            let unclean = ("unclean.leader.election.enable".to_owned(), Some("true".to_owned()));
            let topics = topics.into_iter().map(|(name, replicas)| NewTopic {
                configs: (any_leader && name == DATA_TOPIC)
                    .then(|| unclean.clone())
                    .into_iter()
                    .chain(min_isr.clone())
                    .collect(),
                name,
                num_partitions: -1,
                replication_factor: -1,
                assignments: (0..).zip(replicas).collect(),
            });
            let command = CreateTopics { topics: topics.collect(), validate_only: false };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::DeleteTopic(name) => {
            let command = DeleteTopics { topics: vec![TopicRef::Name(name)] };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::AddPartitions(topic) => {
            let command = CreatePartitions { topics: vec![topic], validate_only: false };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Reassign(reassignment) => {
            let command = AlterReassignments {
                partitions: vec![reassignment],
                allow_replication_factor_change: true,
            };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Elect { partitions, unclean } => {
            let command = ElectLeaders { unclean, partitions: Some(partitions) };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Balance => {
            let command = BalanceLeaders;
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Drain(brokers) => {
            let command = DrainLeaders { brokers };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Configure { resource, key, value } => {
            let change = (key.to_owned(), value.map_or(ConfigOp::Delete, ConfigOp::Set));
            let changes = ResourceChange { resource, changes: vec![change], replace_all: false };
            let command = AlterConfigs { resources: vec![changes], validate_only: false };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Unregister(broker_id) => {
            let command = UnregisterBroker { broker_id };
            Proposal::new(command, move |answer| caller.answer(answer, |_| Reply::Done))
        }
        Call::Note(number) => {
            Proposal::new(Note(number), move |answer| caller.answer(answer, |_| Reply::Done))
        }
    }
}

impl Caller {
    fn answer<A>(self, answer: Result<A, ProposeError>, reply: impl FnOnce(A) -> Reply) {
        let reply = match answer {
            Ok(answer) => reply(answer),
            Err(ProposeError::NotLeader { .. }) => Reply::NotController,
            Err(_) => Reply::Unknown,
        };
        self.replies.lock().push((self.machine, self.from, self.id, reply));
    }
}
