use thiserror::Error;

use super::{Command, Controller, Decision, Entropy};
use crate::record::MetadataRecord;

/// Producer ids per block, as in Kafka.
const BLOCK_SIZE: i32 = 1000;

/// Allocates a block of producer ids to a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AllocateProducerIds;

/// A range of producer ids reserved for one broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProducerIdBlock {
    /// First id.
    pub first: i64,
    /// Number of ids.
    pub len: i32,
}

/// All 2⁶³ ids are exhausted.
#[derive(Debug, Error, Clone, Copy, PartialEq, Eq)]
#[error("producer ids are exhausted")]
pub struct ProducerIdError;

impl Command for AllocateProducerIds {
    type Answer = Result<ProducerIdBlock, ProducerIdError>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let first = controller.image.next_producer_id();
        match first.checked_add(i64::from(BLOCK_SIZE)) {
            None => Decision { records: Vec::new(), answer: Err(ProducerIdError) },
            Some(next_producer_id) => Decision {
                records: vec![MetadataRecord::ProducerIds { next_producer_id }],
                answer: Ok(ProducerIdBlock { first, len: BLOCK_SIZE }),
            },
        }
    }
}
