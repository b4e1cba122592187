//! What a broker answers followers and clients, and whom it keeps waiting.

use std::sync::Arc;

use bytes::Bytes;
use protocol::ErrorCode;
use replica::{Changed, ServeError};

use super::hosted::Hosted;
use super::message::{Key, Message, Records};
use super::world::World;
use super::{CHURN_TOPIC, Mistake};

impl World {
    pub(super) fn serve(
        &mut self,
        machine: usize,
        from: usize,
        message: Message,
    ) -> Result<(), String> {
        match message {
            Message::Fetch { id, broker_epoch, parts } => {
                self.serve_fetch(machine, from, id, broker_epoch, parts);
            }
            Message::Produce { id, key, batch } => {
                let key = self.by_name(machine, key);
                self.produce(machine, from, id, key, &batch);
            }
            Message::Consume { id, key, leader_epoch, offset, elsewhere } => {
                let key = self.by_name(machine, key);
                let result = self.consume(machine, key, leader_epoch, (offset, elsewhere));
                self.send(machine, from, Message::Consumed { id, result });
            }
            Message::DeleteRecords { key, leader_epoch, before } => {
                return self.delete_records(machine, key, leader_epoch, before);
            }
            Message::ListEnd { id, key, leader_epoch } => {
                let result = self.list_end(machine, key, leader_epoch);
                self.send(machine, from, Message::Ended { id, result });
            }
            Message::Group { id, key, group, ask } => {
                self.serve_group(machine, (from, id), key, group, ask);
            }
            Message::Transaction(message) => self.serve_transaction(machine, from, *message),
            Message::Metadata => {
                let Some(process) = self.process(machine) else { return Ok(()) };
                if process.serving {
                    let image = Arc::clone(&process.applied);
                    self.send(machine, from, Message::MetadataIs { image });
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// The partition that is asked for. A mistake on purpose takes what has the name when the topic is another.
    fn by_name(&self, machine: usize, key: Key) -> Key {
        let process = self.machines[machine].process.as_ref();
        let process = process.filter(|_| self.has(Mistake::ServesByName));
        let mut churn = process.into_iter().flat_map(|process| {
            let partitions = process.partitions.iter();
            partitions.filter(|(_, hosted)| hosted.topic == CHURN_TOPIC).map(|(key, _)| *key)
        });
        let known = self.checker.topics.is_of_churn(&key);
        churn.find(|of| known && of.1 == key.1).unwrap_or(key)
    }

    fn led<'a>(&'a self, machine: usize, key: &Key) -> Result<&'a Hosted, ErrorCode> {
        let process = self.machines[machine].process.as_ref();
        let process = process.filter(|process| process.serving);
        let process = process.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        process.partitions.get(key).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
    }

    fn consume(
        &self,
        machine: usize,
        key: Key,
        leader_epoch: i32,
        (offset, elsewhere): (i64, bool),
    ) -> Result<Records, ErrorCode> {
        let hosted = self.led(machine, &key)?;
        let replica = &hosted.replica;
        let may =
            if elsewhere { replica.serve_any(leader_epoch) } else { replica.serve(leader_epoch) };
        may.map_err(ServeError::code)?;
        let (start, high_watermark) =
            (replica.log().start_offset(), replica.high_watermark().offset);
        if offset > replica.log().end_offset() {
            return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
        }
        if offset < start {
            // Not as in Kafka, where a consumer has to ask once more for the start.
            return Ok(Records { high_watermark, start, bytes: Bytes::new() });
        }
        let careless = elsewhere && self.has(Mistake::FollowerServesAll);
        let bytes = hosted.serve_read(offset, self.plan.fetch_bytes, !careless)?;
        Ok(Records { high_watermark, start, bytes })
    }

    /// As `broker::partition` does for DeleteRecords: nothing goes that is not committed, and it is durable at once.
    fn delete_records(
        &mut self,
        machine: usize,
        key: Key,
        leader_epoch: i32,
        before: i64,
    ) -> Result<(), String> {
        let careless = self.has(Mistake::DeletesUncommitted);
        let Some(process) = self.process(machine).filter(|process| process.serving) else {
            return Ok(());
        };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let mark = hosted.replica.high_watermark().offset;
        if hosted.replica.serve(leader_epoch).is_err() || (before > mark && !careless) {
            return Ok(());
        }
        hosted.replica.log_mut().advance_start(before);
        if let Err(error) = process.checkpoint()
            && !error.is_transient()
        {
            return self.disk_failed(machine, &error);
        }
        self.react_to(machine, key, Changed::default());
        self.look_at_polls(machine, Some(key))
    }

    fn list_end(&self, machine: usize, key: Key, leader_epoch: i32) -> Result<i64, ErrorCode> {
        let hosted = self.led(machine, &key)?;
        hosted.replica.committed_end(leader_epoch).map_err(ServeError::code)
    }

    pub(super) fn coordinates(&self, machine: usize, key: &Key) -> Result<(), ErrorCode> {
        let hosted = self.led(machine, key)?;
        hosted.replica.serve(-1).map_err(|_| ErrorCode::NOT_COORDINATOR)?;
        let coordinator = hosted.coordinator.as_ref().ok_or(ErrorCode::NOT_COORDINATOR)?;
        if coordinator.loaded { Ok(()) } else { Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS) }
    }
}
