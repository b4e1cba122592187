//! Offsets stored without a change event: the pre-snapshot position and per-table offsets.

use std::sync::Arc;
use std::time::Duration;

use connect_api::{ConnectRecord, OffsetMap, SourceRecord};

use super::Output;
use crate::error::Failure;
use crate::selection::TableName;
use crate::settings::TABLE;

const LOOK_INTERVAL: Duration = Duration::from_millis(20);
const MAX_TABLES: usize = 100_000;

impl Output {
    /// Waits until the log position and snapshot tables are committed to Kafka.
    pub(crate) async fn store_position(&mut self) -> Result<(), Failure> {
        if !self.is_position_stored() {
            self.heartbeat()?;
            self.hand_over().await;
        }
        while !self.is_position_stored() {
            tokio::time::sleep(LOOK_INTERVAL).await;
        }
        Ok(())
    }

    fn is_position_stored(&self) -> bool {
        let both = self.shared.stored().ok().flatten().zip(self.position());
        both.is_some_and(|(stored, own)| stored.place == own.place && stored.tables == own.tables)
    }

    fn table_partition(&self, table: &TableName) -> OffsetMap {
        let mut partition = OffsetMap::clone(&self.partition);
        partition.insert(TABLE.to_owned(), table.to_string().into());
        partition
    }

    pub(crate) fn table_offset(&self, table: &TableName) -> Option<OffsetMap> {
        let written = self.table_offsets.get(table).cloned();
        written.or_else(|| self.shared.stored_offset(&self.table_partition(table)))
    }

    pub(crate) fn set_table_offset(&mut self, table: &TableName, offset: OffsetMap) {
        if self.table_offsets.len() >= MAX_TABLES {
            self.table_offsets.clear();
        }
        self.table_offsets.insert(table.clone(), offset.clone());
        self.batch.push(SourceRecord {
            record: ConnectRecord::default(),
            source_partition: Arc::new(self.table_partition(table)),
            source_offset: offset,
        });
    }
}
