//! What a transactional producer does next, and the requests that it sends.

use std::collections::VecDeque;

use super::client::{ANSWER_MS, Kind};
use super::message::Message;
use super::transaction_client::{Sent, Todo};
use super::transaction_message::TransactionMessage;
use super::world::World;

impl World {
    pub(super) fn transactor_acts(&mut self, client: usize) {
        let (now, healed) = (self.now(), self.healed);
        let dies = !healed && self.random.u8(..150) == 0;
        let Kind::Transactor(of) = &mut self.clients[client].kind else { return };
        if dies {
            of.begin_anew();
            self.say(|| format!("client {client} has forgotten its transaction"));
            return;
        }
        if now < of.rests_until || of.sent.as_ref().is_some_and(|sent| now < sent.until) {
            return;
        }
        let begins = |todo: &Todo| !matches!(todo, Todo::Initialize(_) | Todo::ReadOffset);
        if healed && !of.stays && !of.todo.front().is_some_and(begins) {
            // It would take the other one's place once more.
            (of.sent, of.todo) = (None, VecDeque::new());
        }
        match of.todo.front() {
            None if healed && of.is_done() => {}
            None if of.producer.id < 0 => of.begin_anew(),
            None => self.begin_transaction(client),
            Some(Todo::Rest(ms)) => {
                of.rests_until = if healed { now } else { now + ms };
                of.todo.pop_front();
            }
            Some(Todo::Write(_)) => self.send_batches(client),
            Some(_) => self.send_next(client),
        }
    }

    /// Sends the request that comes next, perhaps once more.
    fn send_next(&mut self, client: usize) {
        let (until, next) = (self.now() + ANSWER_MS, self.checker.transactions.next());
        let of = &self.clients[client];
        let Kind::Transactor(transactor) = &of.kind else { return };
        let Some(todo) = transactor.todo.front().cloned() else { return };
        let leader = match &todo {
            Todo::CommitOffset | Todo::ReadOffset => of.coordinator(),
            _ => of.leader(transactions::TRANSACTIONS_TOPIC, 0),
        };
        let Some((key, leader, _)) = leader else { return self.ask_metadata(client) };
        let id = self.clients[client].id();
        let Kind::Transactor(of) = &mut self.clients[client].kind else { return };
        let Some(message) = of.message(id, &todo, key) else { return };
        if of.sent.is_none() {
            match todo {
                Todo::Initialize(_) => of.asked_at = next,
                Todo::End(true) => self.checker.transactions.asks_to_commit(of.transaction),
                _ => {}
            }
        }
        let sent = of.sent.get_or_insert_with(|| Sent { ids: Vec::new(), until });
        sent.ids.push(id);
        sent.until = until;
        self.client_sends(client, leader, Message::Transaction(Box::new(message)));
    }

    /// Sends the batches that are due.
    fn send_batches(&mut self, client: usize) {
        let now = self.now();
        let Kind::Transactor(of) = &self.clients[client].kind else { return };
        let (within, Some(Todo::Write(outs))) = (of.within(), of.todo.front()) else { return };
        let due = outs.iter().enumerate().filter(|(_, out)| out.until <= now);
        let due: Vec<_> = due.map(|(at, out)| (at, out.lane, out.batch.clone())).collect();
        for (at, lane, batch) in due {
            let Some((key, leader, _)) =
                self.clients[client].lane_leader(&self.plan, lane as usize)
            else {
                if lane >= self.plan.data_partitions {
                    return self.abort(client);
                }
                self.ask_metadata(client);
                continue;
            };
            let id = self.clients[client].id();
            let Kind::Transactor(of) = &mut self.clients[client].kind else { return };
            if let Some(Todo::Write(outs)) = of.todo.front_mut() {
                outs[at].ids.push(id);
                outs[at].until = now + ANSWER_MS;
            }
            let message = TransactionMessage::Produce { id, key, within: within.clone(), batch };
            self.client_sends(client, leader, Message::Transaction(Box::new(message)));
        }
    }

    pub(super) fn abort(&mut self, client: usize) {
        if let Kind::Transactor(of) = &mut self.clients[client].kind {
            (of.sent, of.todo) = (None, VecDeque::from([Todo::End(false)]));
        }
    }
}
