//! How the partitions of a transaction learn its end: markers on their way, and in the logs.

use groups::EndedTransaction;
use protocol::records::TransactionMarker;
use protocol::{ErrorCode, Str};
use transactions::{Markers, TopicPartition};

use super::event::Task;
use super::hosted::{Check, Hosted};
use super::message::{Key, Message};
use super::transaction_coordinator::Outputs;
use super::transaction_message::{Mark, TransactionMessage};
use super::waits::Waited;
use super::world::World;
use super::{Mistake, OFFSETS_TOPIC};

/// How long a coordinator waits for an answer.
const ANSWER_MS: u64 = 900;

/// A marker that a coordinator has sent to a partition.
#[derive(Debug)]
pub(super) struct Marking {
    /// The coordinator's partition, and the epoch of its leadership.
    key: Key,
    epoch: i32,
    markers: Markers,
    partition: TopicPartition,
}

impl World {
    /// Sends markers to the leaders of their partitions. Gives what follows from what is known at once.
    pub(super) fn send_markers(&mut self, machine: usize, key: Key, markers: &Markers) -> Outputs {
        let now = self.transactions_now(machine);
        let Some(process) = self.process(machine) else { return Vec::new() };
        let Some(epoch) = process.partitions.get(&key).and_then(|of| of.transactions.as_ref())
        else {
            return Vec::new();
        };
        let (epoch, mut known, mut sent) = (epoch.epoch, Vec::new(), Vec::new());
        for partition in &markers.partitions {
            let leader = process.applied.partition(&partition.0, partition.1).map(|of| of.leader);
            match leader {
                None => known.push((partition.clone(), ErrorCode::NONE)),
                Some(leader) if process.applied.broker(leader).is_none() => {
                    known.push((partition.clone(), ErrorCode::LEADER_NOT_AVAILABLE));
                }
                Some(leader) => {
                    let id = process.id();
                    let (markers, partition) = (markers.clone(), partition.clone());
                    sent.push((id, leader as usize, partition.clone()));
                    process.marking.insert(id, Marking { key, epoch, markers, partition });
                }
            }
        }
        let mark = Mark {
            producer: markers.producer,
            commit: markers.commit,
            coordinator_epoch: markers.coordinator_epoch,
            version: i8::try_from(markers.version.0).unwrap_or(i8::MAX),
        };
        for (id, leader, partition) in sent {
            let message = TransactionMessage::Mark { id, partition, mark };
            self.send(machine, leader, Message::Transaction(Box::new(message)));
            self.task(machine, ANSWER_MS, Task::MarkTimeout(id));
        }
        let of = self.transactions(machine, &key).and_then(|of| of.coordinator.as_mut());
        match of {
            Some(coordinator) if !known.is_empty() => coordinator.marked(markers, known, now),
            _ => Vec::new(),
        }
    }

    /// A partition has answered to a marker, or has not in time.
    pub(super) fn marked(&mut self, machine: usize, id: u64, result: Result<(), ErrorCode>) {
        let Some(process) = self.process(machine) else { return };
        let Some(Marking { key, epoch, markers, partition }) = process.marking.remove(&id) else {
            return;
        };
        let result = if self.has(Mistake::MarkersSentOnce) { Ok(()) } else { result };
        if self.transactions(machine, &key).is_some_and(|of| of.epoch == epoch) {
            let answer = (partition, result.err().unwrap_or(ErrorCode::NONE));
            let _ =
                self.with_transactions(machine, key, |of, now| of.marked(&markers, [answer], now));
        }
    }

    /// Writes a marker to a partition that is led here; answers when it is committed.
    pub(super) fn write_marker(
        &mut self,
        machine: usize,
        (from, id): (usize, u64),
        partition: &TopicPartition,
        mark: Mark,
    ) {
        let (_, wall) = self.clocks(machine);
        let (producer_id, epoch) = (mark.producer.id, mark.producer.epoch);
        let (coordinator_epoch, is_commit) = (mark.coordinator_epoch, mark.commit);
        let marker = TransactionMarker { coordinator_epoch, is_commit };
        let appended = self.key_of(machine, partition).and_then(|key| {
            let hosted = self.process(machine).and_then(|of| of.partitions.get(&key));
            if hosted.is_some_and(|of| of.is_offsets() && !has_groups(of)) {
                return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            }
            let batch = marker.batch(producer_id, epoch, wall);
            let batch = batch.map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
            let check = Check::Marker(marker, mark.version);
            Ok((key, self.append_checked(machine, key, &batch, check)?))
        });
        match appended {
            Ok((key, appended)) => {
                let what = Waited::Marker { producer_id, is_commit };
                self.wait(machine, key, (from, id), what, appended);
            }
            Err(error) => self.answer_marker(machine, (from, id), Err(error)),
        }
    }

    /// A marker is committed, or cannot be in time.
    pub(super) fn marker_written(
        &mut self,
        machine: usize,
        key: Key,
        who: (usize, u64),
        ended: &EndedTransaction,
        result: Result<(), ErrorCode>,
    ) {
        let now = self.group_now(machine);
        let Some(process) = self.process(machine) else { return };
        let hosted = process.partitions.get_mut(&key);
        let mut result = result;
        if let Some(hosted) = hosted.filter(|of| result.is_ok() && of.is_offsets()) {
            // It may have been given up meanwhile, and be read without this marker.
            match hosted.coordinator.as_mut().filter(|of| of.loaded) {
                Some(coordinator) => coordinator.groups.end_transaction(ended, now),
                None => result = Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
            }
        }
        self.answer_marker(machine, who, result);
    }

    fn answer_marker(
        &mut self,
        machine: usize,
        (to, id): (usize, u64),
        result: Result<(), ErrorCode>,
    ) {
        let answer = TransactionMessage::Marked { id, result };
        self.send(machine, to, Message::Transaction(Box::new(answer)));
    }

    /// The partition that has this name here.
    fn key_of(
        &mut self,
        machine: usize,
        (topic, index): &TopicPartition,
    ) -> Result<Key, ErrorCode> {
        let process = self.process(machine).ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        let mut partitions = process.partitions.iter();
        let found = partitions.find(|(key, of)| key.1 == *index && *of.topic == **topic);
        found.map(|(key, _)| *key).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
    }

    /// Whether this is the partition of `__consumer_offsets`.
    pub(super) fn offsets_partition() -> TopicPartition {
        (Str::from_static(OFFSETS_TOPIC), 0)
    }
}

/// Whether the groups of a partition of `__consumer_offsets` are loaded here.
fn has_groups(hosted: &Hosted) -> bool {
    hosted.coordinator.as_ref().is_some_and(|of| of.loaded)
}
