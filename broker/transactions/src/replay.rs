//! How transactional ids are read back from the records of their partition.

use std::collections::HashMap;

use protocol::Str;
use protocol::records::{Batch, Record, RecordsError};
use thiserror::Error;

use crate::record::{self, Entry, EntryError};
use crate::transaction::Transaction;

/// The transactional ids of a partition while it is read. Read a partition whose end is committed: what is not may be lost again.
#[derive(Debug, Default)]
pub struct Replay {
    pub(crate) ids: HashMap<Str, Transaction>,
}

/// Why something in a partition cannot be read back.
#[derive(Debug, Error)]
pub enum ReplayError {
    /// A batch is damaged.
    #[error("{0}")]
    Batch(#[from] RecordsError),
    /// A record is not what Kafka writes there.
    #[error("record at offset {offset}: {source}")]
    Record {
        /// Where.
        offset: i64,
        /// Why.
        source: EntryError,
    },
}

impl Replay {
    /// Takes those records of the next batch that can be read, and returns why the others cannot.
    pub fn batch(&mut self, batch: &Batch) -> Vec<ReplayError> {
        if batch.header().is_control() {
            return Vec::new();
        }
        match batch.records() {
            Ok(records) => records.filter_map(|record| self.record(record).err()).collect(),
            Err(error) => vec![error.into()],
        }
    }

    fn record(&mut self, record: Result<Record, RecordsError>) -> Result<(), ReplayError> {
        let record = record?;
        let offset = record.offset;
        let Some(key) = &record.key else { return Ok(()) };
        let entry = record::decode(key, record.value.as_ref());
        self.apply(entry.map_err(|source| ReplayError::Record { offset, source })?);
        Ok(())
    }

    /// Takes the next record.
    pub fn apply(&mut self, entry: Entry) {
        match entry {
            Entry::Id { transactional_id, transaction: Some(transaction) } => {
                self.ids.insert(transactional_id, transaction);
            }
            Entry::Id { transactional_id, transaction: None } => {
                self.ids.remove(&transactional_id);
            }
            Entry::Other(_) => {}
        }
    }
}
