//! Requests to a partition leader, retried until the response is final.

use std::task::Poll;

use protocol::ErrorCode;

use super::{Brokers, CLIENT};
use crate::cluster::client::Kind;
use crate::cluster::message::{GroupAnswer, Key, Message};
use crate::cluster::transaction_message::TransactionMessage;

/// Request timeout.
pub(super) const ANSWER_MS: u64 = 400;
const RETRY_MS: u64 = 25;
/// Responses older than this many requests are no longer awaited.
const KEPT_ANSWERS: u64 = 300;

#[derive(Clone, Copy)]
pub(super) struct Header {
    pub(super) id: u64,
    pub(super) key: Key,
    pub(super) leader_epoch: i32,
}

impl Brokers {
    /// Waits until `probe` returns `Some`.
    async fn until<T>(&self, mut probe: impl FnMut() -> Option<T>) -> T {
        std::future::poll_fn(|context| {
            // There are no wakeup events, so all futures are polled continuously.
            context.waker().wake_by_ref();
            probe().map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    pub(crate) async fn sleep(&self, ms: u64) {
        let end = self.now() + ms;
        self.until(|| (self.now() >= end).then_some(())).await;
    }

    /// `read` returns `None` for a response of another type.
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

/// Reads a group response that contains only an error code.
pub(super) fn code(answer: Message) -> Option<Result<(), ErrorCode>> {
    let Message::GroupAnswered { told: GroupAnswer::Code(code), .. } = answer else { return None };
    Some(unless_error(code))
}

pub(super) fn of_transactions(answer: Message) -> Option<TransactionMessage> {
    let Message::Transaction(answer) = answer else { return None };
    Some(*answer)
}
