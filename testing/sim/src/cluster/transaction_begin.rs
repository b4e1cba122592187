//! How a transactional producer draws up its next transaction.

use std::collections::VecDeque;

use bytes::Bytes;
use protocol::Str;
use protocol::records::{BatchBuilder, Compression};
use transactions::{Producer, TransactionVersion};

use super::client::Kind;
use super::transaction_client::{Out, Todo};
use super::world::World;

impl World {
    /// Draws up a transaction.
    pub(super) fn begin_transaction(&mut self, client: usize) {
        let (healed, count) = (self.healed, self.plan.data_partitions);
        let finalized = self.plan.transactions.version(self.now(), 90 * client as u64);
        let churn = (count..self.plan.lanes())
            .find(|lane| self.clients[client].topic_of(&self.plan, *lane).is_some());
        let Kind::Transactor(of) = &mut self.clients[client].kind else { return };
        let is_new = finalized.raises_epoch() && !of.is_old;
        if is_new && of.has_used_epoch {
            // As Kafka's producer and ours do when they change to version 2: a partition that has no marker of the last transaction
            // yet would take records of the same epoch for part of it.
            of.todo = VecDeque::from([Todo::Initialize(Some(of.producer))]);
            return;
        }
        let number = self.checker.transactions.begins(of.number);
        (of.transaction, of.has_used_epoch) = (number, true);
        of.version = if is_new { TransactionVersion::V2 } else { TransactionVersion::V0 };
        let mut lanes: Vec<i32> = (0..count).filter(|_| self.random.bool()).collect();
        lanes.extend(churn.filter(|_| self.random.bool()));
        if lanes.is_empty() {
            lanes.push(self.random.i32(0..count));
        }
        let mut todo = VecDeque::new();
        for round in 0..self.random.usize(1..=3) {
            let mut outs = Vec::new();
            let mut chosen = lanes.clone();
            chosen.retain(|_| round == 0 || self.random.bool());
            for lane in chosen {
                // What becomes of records in a topic that goes is not looked at.
                let checker = &mut self.checker.transactions;
                let mut writes = || if lane < count { checker.writes(number, lane) } else { 0 };
                let records: Vec<(i32, u32)> =
                    (0..self.random.usize(1..4)).map(|_| (lane, writes())).collect();
                let sequence = of.sequences.entry(lane).or_default();
                let batch = batch(number, of.producer, *sequence, &records);
                outs.extend(batch.map(|batch| Out { lane, batch, ids: Vec::new(), until: 0 }));
                *sequence += records.len() as i32;
            }
            if !outs.is_empty() {
                todo.push_back(Todo::Write(outs));
            }
        }
        let commits_offset = self.random.bool();
        if commits_offset {
            self.checker.transactions.commits_offset(number);
            todo.insert(self.random.usize(..=todo.len()), Todo::CommitOffset);
        }
        if !of.version.raises_epoch() {
            let partition = |lane: &i32| {
                let (topic, index) = self.plan.lane(*lane);
                (Str::from_static(topic), index)
            };
            let data = lanes.iter().map(partition);
            let offsets = commits_offset.then(Self::offsets_partition);
            todo.push_front(Todo::Add(data.chain(offsets).collect()));
        }
        if !healed && self.random.u8(..12) == 0 {
            let long = self.random.u64(..4_000);
            todo.insert(self.random.usize(..=todo.len()), Todo::Rest(long));
        }
        todo.push_back(Todo::End(healed || self.random.u8(..4) > 0));
        of.todo = todo;
    }
}

fn batch(number: i64, producer: Producer, sequence: i32, records: &[(i32, u32)]) -> Option<Bytes> {
    let mut builder = BatchBuilder::new(Compression::None);
    for (lane, record) in records {
        let value = format!("{number}/{lane}/{record}");
        builder.append(1_780_000_000_000, None, Some(value.as_bytes()), &[]).ok()?;
    }
    builder.set_producer(producer.id, producer.epoch, sequence);
    builder.set_transactional(true);
    builder.build().ok()
}
