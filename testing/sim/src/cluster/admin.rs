//! [`Admin`]: creates topics, writes numbers into the metadata, puts voters with new disks in again.

use std::collections::BTreeMap;

use transactions::TRANSACTIONS_TOPIC;

use super::event::Event;
use super::message::{Call, Message};
use super::world::World;
use super::{APP_PARTITIONS, CHURN_PARTITIONS, CHURN_TOPIC, DATA_TOPIC, OFFSETS_TOPIC};

/// Somebody who administers.
#[derive(Debug, Default)]
pub(super) struct Admin {
    next_id: u64,
    next_note: u64,
    /// Number by request.
    notes: BTreeMap<u64, u64>,
    /// The first number that was written after everything was healed.
    pub(super) after_healing: u64,
}

impl Admin {
    pub(super) fn note_of(&self, id: u64) -> Option<u64> {
        self.notes.get(&id).copied()
    }

    pub(super) fn healed(&mut self) {
        self.after_healing = self.next_note + 1;
    }
}

impl World {
    /// Asks the controller, or anybody.
    pub(super) fn ask(&mut self, call: Call) -> u64 {
        self.admin.next_id += 1;
        let id = self.admin.next_id;
        let anybody = self.random.usize(..self.machines.len());
        let to = match self.random.u8(..10) {
            0 => anybody,
            _ => self.controller().unwrap_or(anybody),
        };
        if let Call::Note(number) = &call {
            self.admin.notes.insert(id, *number);
        }
        let from = self.admin_address();
        self.send(from, to, Message::Call { id, call });
        id
    }

    pub(super) fn admin_hears(&mut self, message: Message) -> Result<(), String> {
        if let Message::Reply { id, reply } = message {
            self.say(|| format!("the administrator's {id}: {reply:?}"));
        }
        Ok(())
    }

    pub(super) fn note(&mut self) -> Result<(), String> {
        let delay = self.random.u64(5..=self.plan.note_every_ms.max(6));
        self.at(delay, Event::Note);
        self.admin.next_note += 1;
        self.ask(Call::Note(self.admin.next_note));
        Ok(())
    }

    pub(super) fn admin_acts(&mut self) -> Result<(), String> {
        let delay = self.random.u64(60..250);
        self.at(delay, Event::Admin);
        let newest = self.checker.metadata.newest();
        let is_missing = |topic: &&str| newest.is_none_or(|image| image.topic(topic).is_none());
        let missing: Vec<String> = self.plan.topics().filter(is_missing).map(Into::into).collect();
        if !missing.is_empty() {
            self.create_topics(&missing.iter().map(String::as_str).collect::<Vec<_>>());
        }
        if self.is_lost_empty() {
            self.ask(Call::DeleteTopic(CHURN_TOPIC.to_owned()));
        }
        if self.plan.trims && self.random.u8(..12) == 0 {
            self.delete_some();
        }
        if self.healed {
            self.restore_minimum();
            self.elect_where_nothing_was();
            self.evacuate();
        }
        self.repair_voters()
    }

    /// Has the oldest records of a partition deleted, or all that are committed, or (which is refused) more than that.
    fn delete_some(&mut self) {
        let index = self.random.i32(0..self.plan.data_partitions);
        let Some(topic) = self.checker.metadata.newest().and_then(|image| image.topic(DATA_TOPIC))
        else {
            return;
        };
        let Some(of) = topic.partition(index) else { return };
        let (key, leader_epoch) = ((topic.id, index), of.leader_epoch);
        let Ok(leader) = usize::try_from(of.leader) else { return };
        let end = self.checker.end_of(key);
        let before = match self.random.u8(..3) {
            0 => end + self.random.i64(0..20),
            1 => end,
            _ => self.random.i64(0..=end),
        };
        let from = self.admin_address();
        self.send(from, leader, Message::DeleteRecords { key, leader_epoch, before });
    }

    pub(super) fn create_topics(&mut self, missing: &[&str]) {
        let churns = missing.contains(&CHURN_TOPIC);
        let churn_partitions = if churns { self.random.i32(1..=CHURN_PARTITIONS) } else { 0 };
        let all = self.brokers();
        let mut assign = |count: i32| -> Vec<Vec<i32>> {
            (0..count)
                .map(|_| {
                    let mut replicas = all.clone();
                    self.random.shuffle(&mut replicas);
                    replicas.truncate(self.plan.replication_factor);
                    replicas
                })
                .collect()
        };
        let topics = missing.iter().map(|name| {
            let partitions = match *name {
                DATA_TOPIC => assign(self.plan.data_partitions),
                CHURN_TOPIC => assign(churn_partitions),
                OFFSETS_TOPIC | TRANSACTIONS_TOPIC => assign(1),
                _ => assign(APP_PARTITIONS),
            };
            ((*name).to_owned(), partitions)
        });
        let topics = topics.collect();
        let min_isr = self.plan.topics_say_min_isr.then_some(self.plan.min_isr);
        let any_leader = self.plan.takes_any_leader();
        // Brokers must be there to be given replicas.
        let newest = self.checker.metadata.newest();
        if newest.is_some_and(|image| self.brokers().iter().all(|id| image.broker(*id).is_some())) {
            self.ask(Call::CreateTopics { topics, min_isr, any_leader });
        }
    }
}
