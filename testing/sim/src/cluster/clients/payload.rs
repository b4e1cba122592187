//! The records that producers write, and the requests that carry them.

use bytes::{Buf, BufMut, Bytes};
use protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::messages::{ProduceRequest, ProduceResponse};
use protocol::records::{Batch, BatchBuilder, Compression, Record};
use protocol::{ErrorCode, Str, Uuid};
use sim_runtime::time::now_ms;

use crate::cluster::checks::transactions::Producer;
use crate::cluster::world::World;
use crate::cluster::{Key, pick};

/// A record's value.
#[derive(Debug, Clone, Copy)]
pub(in crate::cluster) struct Payload {
    /// The topic that the record was meant for.
    pub(in crate::cluster) topic_id: Uuid,
    /// The number of its transaction, and its number in the transaction.
    pub(in crate::cluster) transaction: (u32, u32),
}

impl Payload {
    pub(in crate::cluster) fn of_batch(batch: &Batch) -> impl Iterator<Item = Payload> + use<> {
        let is_control = batch.header().is_control();
        let records = batch.records().expect("the batch is corrupt").filter(move |_| !is_control);
        records.map(|record| Self::of_record(&record.expect("the record is corrupt")))
    }

    pub(in crate::cluster) fn of_record(record: &Record) -> Self {
        let mut value = record.value.as_deref().unwrap_or_default();
        let topic_id = Uuid(value.get_u128().to_be_bytes());
        Self { topic_id, transaction: (value.get_u32(), value.get_u32()) }
    }

    pub(super) fn encode(self) -> Vec<u8> {
        let mut value = self.topic_id.0.to_vec();
        value.put_u32(self.transaction.0);
        value.put_u32(self.transaction.1);
        // Makes the batch's CRC unique.
        value.put_u64(fastrand::u64(..));
        value
    }
}

/// A batch with its request, which is sent again until it is acknowledged.
#[derive(Debug)]
pub(super) struct Write {
    pub(super) request: ProduceRequest,
    key: Key,
    crc: u32,
}

impl Write {
    pub(super) fn new(
        (topic, key): (&str, Key),
        (producer, sequence): (Producer, i32),
        transactional_id: Option<Str>,
        payloads: &[Payload],
    ) -> Self {
        let mut builder = BatchBuilder::new(pick(&[Compression::None, Compression::Snappy]));
        builder.set_producer(producer.0, producer.1, sequence);
        builder.set_transactional(transactional_id.is_some());
        for payload in payloads {
            builder.append(now_ms(), None, Some(&payload.encode()), &[]).expect("it is small");
        }
        Self::of_batch((topic, key), transactional_id, builder.build().expect("the batch is small"))
    }

    pub(super) fn of_batch(
        (topic, key): (&str, Key),
        transactional_id: Option<Str>,
        records: Bytes,
    ) -> Self {
        let crc = Batch::parse(&records).expect("the batch was just built").header().crc;
        let partition_data = vec![PartitionProduceData { index: key.1, records: Some(records) }];
        let topic_data =
            vec![TopicProduceData { name: Str::copy(topic), topic_id: key.0, partition_data }];
        let request = ProduceRequest { transactional_id, acks: -1, timeout_ms: 700, topic_data };
        Self { request, key, crc }
    }

    /// Returns the response's error code, after checking that an acknowledged batch is committed.
    pub(super) fn check(&self, world: &World, response: &ProduceResponse) -> ErrorCode {
        let result = &response.responses[0].partition_responses[0];
        if result.error_code == 0 {
            world.count("acknowledged batches");
            let base = result.base_offset;
            let is_committed =
                world.checker.borrow_mut().history(self.key).contains(base, self.crc);
            assert!(is_committed, "{base} of {:?} is acknowledged, but not committed", self.key);
        }
        ErrorCode(result.error_code)
    }
}
