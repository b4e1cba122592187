//! A request to the leader of a partition, sent again until it has an answer that is final.

use std::task::Poll;

use protocol::ErrorCode;

use super::{Brokers, CLIENT};
use crate::cluster::client::Kind;
use crate::cluster::message::{GroupAnswer, Key, Message};
use crate::cluster::transaction_message::TransactionMessage;

/// How long an answer is waited for.
pub(super) const ANSWER_MS: u64 = 400;
const RETRY_MS: u64 = 25;
/// An answer that so many later requests have overtaken is waited for by nobody.
const KEPT_ANSWERS: u64 = 300;

/// What a request says about itself and its partition.
#[derive(Clone, Copy)]
pub(super) struct Header {
    pub(super) id: u64,
    pub(super) key: Key,
    pub(super) leader_epoch: i32,
}

impl Brokers {
    /// Waits until `probe` gives something.
    async fn until<T>(&self, mut probe: impl FnMut() -> Option<T>) -> T {
        std::future::poll_fn(|context| {
            // No event wakes anybody: all are polled again and again.
            context.waker().wake_by_ref();
            probe().map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    pub(crate) async fn sleep(&self, ms: u64) {
        let end = self.now() + ms;
        self.until(|| (self.now() >= end).then_some(())).await;
    }

    /// `read` gives `None` for an answer of another kind.
    pub(super) async fn ask<T>(
        &self,
        (partition, timeout_ms): ((&str, i32), u64),
        request: impl Fn(Header) -> Message,
        read: impl Fn(Message) -> Option<Result<T, ErrorCode>>,
    ) -> Result<T, ErrorCode> {
        loop {
            if let Some(id) = self.send(partition, &request) {
                let end = self.now() + timeout_ms;
                let timeout = || (self.now() >= end).then_some(None);
                let answer = self.until(|| self.take_answer(id).map(Some).or_else(timeout)).await;
                match answer.and_then(&read) {
                    Some(Err(code)) if is_retriable(code) => {}
                    Some(outcome) => return outcome,
                    None => {}
                }
            }
            self.0.borrow_mut().ask_metadata(CLIENT);
            self.sleep(RETRY_MS).await;
        }
    }

    fn send(
        &self,
        (topic, index): (&str, i32),
        request: impl Fn(Header) -> Message,
    ) -> Option<u64> {
        let mut world = self.0.borrow_mut();
        let client = &mut world.clients[CLIENT];
        let (key, leader, leader_epoch) = client.leader(topic, index)?;
        let id = client.id();
        if let Kind::Remote(answers) = &mut client.kind {
            answers.retain(|answer| id_of(answer).is_some_and(|of| of + KEPT_ANSWERS > id));
        }
        world.client_sends(CLIENT, leader, request(Header { id, key, leader_epoch }));
        Some(id)
    }

    fn take_answer(&self, id: u64) -> Option<Message> {
        let mut world = self.0.borrow_mut();
        let Kind::Remote(answers) = &mut world.clients[CLIENT].kind else { return None };
        let at = answers.iter().position(|answer| id_of(answer) == Some(id))?;
        Some(answers.swap_remove(at))
    }
}

fn is_retriable(code: ErrorCode) -> bool {
    code.is_retriable() || code == ErrorCode::CONCURRENT_TRANSACTIONS
}

fn id_of(answer: &Message) -> Option<u64> {
    use TransactionMessage::{Answered, IsRead, OffsetIs};
    match answer {
        Message::Produced { id, .. }
        | Message::Ended { id, .. }
        | Message::GroupAnswered { id, .. } => Some(*id),
        Message::Transaction(answer) => match **answer {
            Answered { id, .. } | IsRead { id, .. } | OffsetIs { id, .. } => Some(id),
            _ => None,
        },
        _ => None,
    }
}

pub(super) fn unless_error(code: ErrorCode) -> Result<(), ErrorCode> {
    if code == ErrorCode::NONE { Ok(()) } else { Err(code) }
}

/// Reads a group's answer that is only a code.
pub(super) fn code(answer: Message) -> Option<Result<(), ErrorCode>> {
    let Message::GroupAnswered { told: GroupAnswer::Code(code), .. } = answer else { return None };
    Some(unless_error(code))
}

pub(super) fn of_transactions(answer: Message) -> Option<TransactionMessage> {
    let Message::Transaction(answer) = answer else { return None };
    Some(*answer)
}
