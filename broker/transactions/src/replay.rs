//! Loading of transactional ids from the log.

use std::collections::HashMap;

use protocol::Str;
use protocol::records::{Batch, Record, RecordsError};
use thiserror::Error;

use crate::record::{self, Entry, EntryError};
use crate::transaction::Transaction;

/// State accumulated while loading a partition. Load only a fully committed log, because
/// uncommitted records may be truncated.
#[derive(Debug, Default)]
pub struct Replay {
    pub(crate) ids: HashMap<Str, Transaction>,
}

/// Error loading a batch or record.
#[derive(Debug, Error)]
pub enum ReplayError {
    #[error("{0}")]
    Batch(#[from] RecordsError),
    /// A record is not in Kafka's format.
    #[error("record at offset {offset}: {source}")]
    Record { offset: i64, source: EntryError },
}

impl Replay {
    /// Applies the readable records of the next batch and returns errors for the rest.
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

    /// Applies the next record.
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
