//! Group member requests in the classic protocol.

use std::collections::BTreeMap;

use groups::JoinAnswer;
use protocol::{ErrorCode, Str, TopicPartition};

use super::Brokers;
use super::request::{ANSWER_MS, Header, code, of_transactions, unless_error};
use crate::cluster::OFFSETS_TOPIC;
use crate::cluster::coordinator::group_name;
use crate::cluster::message::{Ask, GroupAnswer, GroupOffsets, Message};
use crate::cluster::transaction_message::TransactionMessage;

const GROUP: usize = 0;
/// JoinGroup timeout. A rebalance waits for the other members.
const REBALANCE_MS: u64 = 2_000;

/// A member's identity, initially empty.
#[derive(Debug, Clone)]
pub(crate) struct Membership {
    id: Str,
    generation: i32,
}

impl Membership {
    pub(crate) const NONE: Membership = Membership { id: Str::EMPTY, generation: -1 };

    pub(super) fn offsets(&self, offsets: &BTreeMap<TopicPartition, i64>) -> GroupOffsets {
        GroupOffsets {
            group: group_name(GROUP),
            member: self.id.clone(),
            generation: self.generation,
            offsets: offsets.clone().into_iter().collect(),
        }
    }
}

impl Brokers {
    async fn ask_group<T>(
        &self,
        ask: Ask,
        read: impl Fn(Message) -> Option<Result<T, ErrorCode>>,
    ) -> Result<T, ErrorCode> {
        let timeout_ms = if matches!(ask, Ask::Join { .. }) { REBALANCE_MS } else { ANSWER_MS };
        let request =
            |Header { id, key, .. }| Message::Group { id, key, group: GROUP, ask: ask.clone() };
        self.ask(((OFFSETS_TOPIC, 0), timeout_ms), request, read).await
    }

    /// Joins with the id of `member`, or a new id if the group does not know it.
    pub(crate) async fn join(&self, member: &mut Membership) -> Result<JoinAnswer, ErrorCode> {
        let read = |answer| match answer {
            Message::GroupAnswered { told: GroupAnswer::Joined(answer), .. } => {
                Some(if answer.error.is_retriable() { Err(answer.error) } else { Ok(answer) })
            }
            _ => None,
        };
        loop {
            let answer = self.ask_group(Ask::Join { member: member.id.clone() }, read).await?;
            *member = Membership { id: answer.member_id.clone(), generation: answer.generation };
            match answer.error {
                ErrorCode::UNKNOWN_MEMBER_ID => *member = Membership::NONE,
                ErrorCode::MEMBER_ID_REQUIRED => {}
                other => return unless_error(other).map(|()| answer),
            }
        }
    }

    /// Returns the member's share of `count` items, which the leader assigns round-robin.
    pub(crate) async fn sync(
        &self,
        joined: JoinAnswer,
        count: usize,
    ) -> Result<Vec<usize>, ErrorCode> {
        let (members, generation) = (joined.members.len(), joined.generation);
        let share = |place| {
            let first = (place + generation as usize) % members;
            (first..count).step_by(members).map(|thing| thing as i32).collect()
        };
        let all = joined.members.iter().enumerate();
        let assignments = all.map(|(place, of)| (of.member_id.clone(), share(place))).collect();
        let read = |answer| match answer {
            Message::GroupAnswered { told: GroupAnswer::Synced(answer), .. } => {
                let share = answer.assignment.iter().map(|thing| usize::from(*thing));
                Some(unless_error(answer.error).map(|()| share.collect()))
            }
            _ => None,
        };
        self.ask_group(Ask::Sync { member: joined.member_id, generation, assignments }, read).await
    }

    pub(crate) async fn heartbeat(&self, of: &Membership) -> Result<(), ErrorCode> {
        let (member, generation) = (of.id.clone(), of.generation);
        self.ask_group(Ask::Heartbeat { member, generation }, code).await
    }

    pub(crate) async fn commit_offsets(
        &self,
        member: &Membership,
        offsets: &BTreeMap<TopicPartition, i64>,
    ) -> Result<(), ErrorCode> {
        self.ask_group(Ask::CommitAll(member.offsets(offsets)), code).await
    }

    /// Returns the group's stable committed offset, or 0 if there is none.
    pub(crate) async fn committed(&self, of: &TopicPartition) -> Result<i64, ErrorCode> {
        let request = |Header { id, key, .. }| {
            let (group, partition) = (group_name(GROUP), (of.topic.clone(), of.partition));
            Message::Transaction(Box::new(TransactionMessage::Offset { id, key, group, partition }))
        };
        let read = |answer| match of_transactions(answer)? {
            TransactionMessage::OffsetIs { result, .. } => Some(result),
            _ => None,
        };
        Ok(self.ask(((OFFSETS_TOPIC, 0), ANSWER_MS), request, read).await?.max(0))
    }
}
