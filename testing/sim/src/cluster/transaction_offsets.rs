//! The offsets that groups commit in transactions, as `broker::group::transactional` deals with them.

use groups::TransactionalProducer;
use groups::coordinator::{Output, Write};
use protocol::records::{BatchBuilder, Compression};
use protocol::{ErrorCode, Str};
use storage::producers::Verification;
use transactions::TopicPartition;

use super::Mistake;
use super::hosted::{Appended, Check};
use super::message::{GroupOffsets, Key};
use super::transaction_message::Within;
use super::transaction_verify::Wanted;
use super::waits::Waited;
use super::world::World;

impl World {
    /// Commits offsets within a transaction.
    pub(super) fn commit_within(
        &mut self,
        machine: usize,
        who: (usize, u64),
        key: Key,
        (within, shown): (&Within, Option<Verification>),
        offsets: &GroupOffsets,
    ) {
        let now = self.group_now(machine);
        let wanted = Wanted::Offsets(offsets.clone());
        if let Err(error) = self.coordinates(machine, &key) {
            return self.refuse(machine, who, &wanted, error);
        }
        let Some((committer, partitions)) = self.commit_request(machine, offsets) else {
            return self.refuse(machine, who, &wanted, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        };
        let producer =
            TransactionalProducer { id: within.producer.id, epoch: within.producer.epoch };
        let at_once = self.has(Mistake::TransactionalOffsetsAtOnce);
        let Some(coordinator) = self.coordinator(machine, &key) else { return };
        let epoch = coordinator.epoch;
        if at_once {
            let outputs = coordinator.groups.commit(&committer, &partitions, who, now);
            return self.carry_out(machine, key, outputs, None);
        }
        let outputs = coordinator.groups.commit_within(producer, &committer, &partitions, who, now);
        for output in outputs {
            let Output::Append(write) = output else {
                self.carry_out(machine, key, vec![output], None);
                continue;
            };
            let appended = self.append_offsets(machine, key, &write, shown);
            let base = appended.as_ref().map(Appended::base).map_err(|code| groups::refusal(*code));
            let Some(coordinator) = self.coordinator(machine, &key) else { return };
            let outputs = coordinator.groups.appended(&write, base, now);
            self.carry_out(machine, key, outputs, None);
            if let Ok(appended) = appended {
                let what = Waited::Group { epoch, write: write.id, commit: None };
                self.wait(machine, key, (machine, 0), what, appended);
            }
        }
    }

    fn append_offsets(
        &mut self,
        machine: usize,
        key: Key,
        write: &Write,
        shown: Option<Verification>,
    ) -> Result<Appended, ErrorCode> {
        let (_, wall) = self.clocks(machine);
        let mut batch = BatchBuilder::new(Compression::None);
        for (key, value) in &write.records {
            let appended = batch.append(wall, Some(key), value.as_deref(), &[]);
            appended.map_err(|_| ErrorCode::INVALID_REQUEST)?;
        }
        if let Some(producer) = write.producer {
            batch.set_producer(producer.id, producer.epoch, 0);
            batch.set_transactional(true);
        }
        let batch = batch.build().map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
        self.append_checked(machine, key, &batch, Check::Coordinator(shown))
    }

    /// What a group has committed for a partition. A coordinator that is cut off may not know yet that another has
    /// succeeded it, and gives old offsets, as in Kafka: nobody is given these here, because producers could not go on from them.
    pub(super) fn stable_offset(
        &mut self,
        machine: usize,
        key: Key,
        group: &Str,
        (topic, index): &TopicPartition,
    ) -> Result<i64, ErrorCode> {
        self.coordinates(machine, &key)?;
        let hasty = self.has(Mistake::UnstableOffsetsTold);
        let process = self.process(machine).ok_or(ErrorCode::NOT_COORDINATOR)?;
        let topic_id = process.applied.topic(topic).map(|topic| topic.id);
        let coordinator = self.coordinator(machine, &key).ok_or(ErrorCode::NOT_COORDINATOR)?;
        let epoch = coordinator.epoch;
        if !self.checker.is_newest(&key, epoch) {
            return Err(ErrorCode::NOT_COORDINATOR);
        }
        let coordinator = self.coordinator(machine, &key).ok_or(ErrorCode::NOT_COORDINATOR)?;
        if coordinator.groups.unstable(group).contains(&(topic.as_str(), *index)) && !hasty {
            return Err(ErrorCode::UNSTABLE_OFFSET_COMMIT);
        }
        let committed = coordinator.groups.offset(group, (topic, topic_id.as_ref()), *index);
        Ok(committed.map_or(-1, |committed| committed.offset))
    }
}
