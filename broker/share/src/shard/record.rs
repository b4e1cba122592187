//! Kafka's records in `__share_group_state`. Keys begin with the record's type, and values with their
//! version.

use bytes::Bytes;
use protocol::messages::{ShareSnapshotKey, ShareSnapshotValue, ShareUpdateKey, ShareUpdateValue};
use protocol::records::{self, Batch, RecordsError};
use protocol::{DecodeError, Decoder, EncodeError, Encoder, Message};

use super::Shard;
use crate::key::ShareKey;
use crate::state::{StateBatch, StateSummary};

const VERSION: i16 = 0;

/// A change of one share partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Record {
    /// Replaces the state.
    Snapshot(RecordValue),
    /// Is merged into the state. Its state epoch is not stored.
    Update(RecordValue),
    Tombstone,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordValue {
    pub(super) snapshot_epoch: i32,
    pub(super) summary: StateSummary,
    pub(super) batches: Vec<StateBatch>,
}

/// Error loading a batch or record.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    #[error(transparent)]
    Batch(#[from] RecordsError),
    #[error("cannot decode a share state record: {0}")]
    Decode(#[from] DecodeError),
    #[error("a record of share partition {0} has an invalid range or state")]
    State(ShareKey),
}

impl Record {
    /// Returns the record's key and value.
    ///
    /// # Errors
    /// If the group id is too long.
    pub fn encode(
        &self,
        key: &ShareKey,
        now_ms: i64,
    ) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        let ShareKey { group_id, topic_id, partition } = key.clone();
        let key = match self {
            Self::Update(_) => prefixed(
                ShareUpdateKey::RECORD_TYPE,
                &ShareUpdateKey { group_id, topic_id, partition },
            ),
            _ => prefixed(
                ShareSnapshotKey::RECORD_TYPE,
                &ShareSnapshotKey { group_id, topic_id, partition },
            ),
        };
        let value = match self {
            Self::Snapshot(RecordValue { snapshot_epoch, summary, batches }) => {
                let value = ShareSnapshotValue {
                    snapshot_epoch: *snapshot_epoch,
                    state_epoch: summary.state_epoch,
                    leader_epoch: summary.leader_epoch,
                    start_offset: summary.start_offset,
                    delivery_complete_count: summary.delivery_complete_count,
                    create_timestamp: now_ms,
                    write_timestamp: now_ms,
                    state_batches: batches.iter().map(Into::into).collect(),
                };
                Some(prefixed(VERSION, &value)?)
            }
            Self::Update(RecordValue { snapshot_epoch, summary, batches }) => {
                let value = ShareUpdateValue {
                    snapshot_epoch: *snapshot_epoch,
                    leader_epoch: summary.leader_epoch,
                    start_offset: summary.start_offset,
                    delivery_complete_count: summary.delivery_complete_count,
                    state_batches: batches.iter().map(Into::into).collect(),
                };
                Some(prefixed(VERSION, &value)?)
            }
            Self::Tombstone => None,
        };
        Ok((key?, value))
    }

    /// Returns `None` for an unknown record type.
    pub(crate) fn decode(
        key: Bytes,
        value: Option<Bytes>,
    ) -> Result<Option<(ShareKey, Self)>, ReplayError> {
        let mut decoder = Decoder::new(key);
        let record_type = decoder.i16()?;
        if ![ShareSnapshotKey::RECORD_TYPE, ShareUpdateKey::RECORD_TYPE].contains(&record_type) {
            return Ok(None);
        }
        // Both types have the same key fields.
        let ShareSnapshotKey { group_id, topic_id, partition } =
            Message::decode(&mut decoder, VERSION)?;
        let key = ShareKey { group_id, topic_id, partition };
        let Some(value) = value else { return Ok(Some((key, Self::Tombstone))) };
        let mut decoder = Decoder::new(value);
        let version = decoder.i16()?;
        let invalid = |_| ReplayError::State(key.clone());
        let record = if record_type == ShareSnapshotKey::RECORD_TYPE {
            let value = ShareSnapshotValue::decode(&mut decoder, version)?;
            let summary = StateSummary {
                state_epoch: value.state_epoch,
                leader_epoch: value.leader_epoch,
                start_offset: value.start_offset,
                delivery_complete_count: value.delivery_complete_count,
            };
            let batches = StateBatch::parse_all(&value.state_batches).map_err(invalid)?;
            Self::Snapshot(RecordValue { snapshot_epoch: value.snapshot_epoch, summary, batches })
        } else {
            let value = ShareUpdateValue::decode(&mut decoder, version)?;
            let summary = StateSummary {
                state_epoch: -1,
                leader_epoch: value.leader_epoch,
                start_offset: value.start_offset,
                delivery_complete_count: value.delivery_complete_count,
            };
            let batches = StateBatch::parse_all(&value.state_batches).map_err(invalid)?;
            Self::Update(RecordValue { snapshot_epoch: value.snapshot_epoch, summary, batches })
        };
        Ok(Some((key, record)))
    }
}

impl Shard {
    /// Applies the readable records of the log's next batch and returns errors for the rest.
    pub fn replay(&mut self, batch: &Batch) -> Vec<ReplayError> {
        let mut apply = |record: Result<records::Record, RecordsError>| {
            let record = record?;
            if let Some((key, record)) =
                Record::decode(record.key.unwrap_or_default(), record.value)?
            {
                self.apply(&key, &record);
            }
            Ok(())
        };
        match batch.records() {
            Ok(records) => records.filter_map(|record| apply(record).err()).collect(),
            Err(error) => vec![error.into()],
        }
    }
}

fn prefixed(prefix: i16, message: &impl Message) -> Result<Bytes, EncodeError> {
    let mut encoder = Encoder::new();
    encoder.i16(prefix);
    message.encode(&mut encoder, VERSION)?;
    encoder.finish_bytes()
}
