//! What becomes of a transactional producer's requests.

use std::collections::VecDeque;

use protocol::ErrorCode;
use transactions::{Answer, Producer};

use super::client::Kind;
use super::transaction_client::{Todo, Transactor};
use super::world::World;

/// An answer to a transactional producer.
#[derive(Debug, Clone, Copy)]
pub(super) enum Heard {
    Coordinator(Answer),
    /// Of a batch or an offset that it commits.
    Written(Result<(), ErrorCode>),
    Offset(Result<i64, ErrorCode>),
}

impl World {
    pub(super) fn transactor_hears(
        &mut self,
        client: usize,
        id: u64,
        heard: Heard,
    ) -> Result<(), String> {
        let (retry, healed) = (self.now() + self.random.u64(5..40), self.healed);
        let (again, looks) = (self.random.u8(..8) == 0, self.random.bool());
        let Kind::Transactor(of) = &mut self.clients[client].kind else { return Ok(()) };
        if !of.awaits(id) {
            return Ok(());
        }
        let Some(todo) = of.todo.front().cloned() else { return Ok(()) };
        let number = of.transaction;
        let checker = &mut self.checker.transactions;
        let error = match heard {
            Heard::Coordinator(Answer::Initialized(Ok(producer))) => {
                of.begin_with(producer);
                of.todo = VecDeque::from([Todo::ReadOffset]);
                checker.given(client, producer, true)?;
                None
            }
            Heard::Offset(Ok(offset)) => {
                of.todo.pop_front();
                checker.offset_read(of.number, of.asked_at, offset)?;
                None
            }
            Heard::Coordinator(Answer::Ended(Ok(next))) => {
                let committed = matches!(todo, Todo::End(true));
                checker.ended(number, committed, "an answer")?;
                of.todo.pop_front();
                of.after_healing += u32::from(healed && committed);
                if let Some(next) = next {
                    of.begin_with(next);
                    checker.given(client, next, false)?;
                }
                // What becomes of the last sequence numbers of an aborted transaction is not known.
                let is_unsure = !committed && next.is_none();
                if (is_unsure || again) && (of.stays || !healed) {
                    of.todo.push_back(Todo::Initialize(Some(of.producer)));
                } else if looks {
                    of.asked_at = number + 1;
                    of.todo.push_back(Todo::ReadOffset);
                }
                None
            }
            Heard::Coordinator(Answer::Added(Ok(()))) | Heard::Written(Ok(())) => {
                of.done_with(id);
                None
            }
            Heard::Coordinator(
                Answer::Initialized(Err(error))
                | Answer::Added(Err(error))
                | Answer::Ended(Err(error)),
            )
            | Heard::Written(Err(error))
            | Heard::Offset(Err(error)) => Some(error),
        };
        let Some(error) = error else {
            of.sent = None;
            self.say(|| format!("client {client}, transaction {number}: {todo:?}: {heard:?}"));
            self.transactor_acts(client);
            return Ok(());
        };
        self.say(|| format!("client {client}, transaction {number}: {todo:?}: {}", error.name()));
        self.transactor_fails(client, &todo, error, (id, retry))
    }

    fn transactor_fails(
        &mut self,
        client: usize,
        todo: &Todo,
        error: ErrorCode,
        (id, retry): (u64, u64),
    ) -> Result<(), String> {
        use ErrorCode as E;
        let healed = self.healed;
        let Kind::Transactor(of) = &mut self.clients[client].kind else { return Ok(()) };
        let is_open = !matches!(todo, Todo::Initialize(_) | Todo::ReadOffset | Todo::End(_));
        match error {
            E::CONCURRENT_TRANSACTIONS
            | E::COORDINATOR_NOT_AVAILABLE
            | E::COORDINATOR_LOAD_IN_PROGRESS
            | E::NOT_COORDINATOR
            | E::NOT_LEADER_OR_FOLLOWER
            | E::NOT_ENOUGH_REPLICAS
            | E::NOT_ENOUGH_REPLICAS_AFTER_APPEND
            | E::REQUEST_TIMED_OUT
            | E::KAFKA_STORAGE_ERROR
            | E::UNKNOWN_TOPIC_OR_PARTITION
            | E::UNSTABLE_OFFSET_COMMIT => {
                if let Some(sent) = &mut of.sent {
                    sent.until = retry;
                } else if let Some(Todo::Write(outs)) = of.todo.front_mut() {
                    let out = outs.iter_mut().find(|out| out.ids.last() == Some(&id));
                    out.into_iter().for_each(|out| out.until = retry);
                }
                self.ask_metadata(client);
            }
            E::TRANSACTION_ABORTABLE
            | E::INVALID_PRODUCER_EPOCH
            | E::OUT_OF_ORDER_SEQUENCE_NUMBER
            | E::INVALID_TXN_STATE
                if is_open =>
            {
                self.abort(client);
            }
            E::PRODUCER_FENCED
            | E::INVALID_PRODUCER_EPOCH
            | E::INVALID_PRODUCER_ID_MAPPING
            | E::INVALID_TXN_STATE => {
                of.begin_anew();
                if !healed {
                    // The other one has its turn.
                    of.todo.push_front(Todo::Rest(self.random.u64(..2_500)));
                }
            }
            _ => return Err(format!("client {client} is answered {} to {todo:?}", error.name())),
        }
        Ok(())
    }
}

impl Transactor {
    /// This request has done what it was for.
    fn done_with(&mut self, id: u64) {
        if let Some(Todo::Write(outs)) = self.todo.front_mut() {
            outs.retain(|out| !out.ids.contains(&id));
            if !outs.is_empty() {
                return;
            }
        }
        self.todo.pop_front();
    }

    /// It goes on with another epoch, in which sequence numbers begin anew.
    fn begin_with(&mut self, producer: Producer) {
        (self.producer, self.has_used_epoch) = (producer, false);
        self.sequences.clear();
    }
}
