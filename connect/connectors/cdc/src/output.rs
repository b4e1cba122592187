//! Batches changes into records with offsets, skipping those already delivered.

mod changes;
mod heartbeats;
mod stored;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use connect_api::{ConnectRecord, OffsetMap, SourceRecord};
use tokio::sync::mpsc;

pub(crate) use self::changes::Change;
use crate::position::{Place, Position};
use crate::selection::TableName;
use crate::settings::SnapshotMode;
use crate::task::Shared;

const MAX_BATCH_BYTES: usize = 4 << 20;

#[derive(Debug)]
pub(crate) struct Output {
    shared: Arc<Shared>,
    partition: Arc<OffsetMap>,
    /// `None` until the database reports its log position.
    position: Option<Position>,
    /// Number of changes received in the current transaction.
    changes: u64,
    /// Time since which the position has been ahead of the last record's offset.
    ahead_since: Option<Instant>,
    last_heartbeat: Instant,
    /// The offsets of tables that this task has written, which Kafka may not have yet.
    table_offsets: BTreeMap<TableName, OffsetMap>,
    batch: Vec<SourceRecord>,
    /// Bytes read since the batch began. Values are views that keep these buffers alive.
    bytes: usize,
    sender: mpsc::Sender<Vec<SourceRecord>>,
}

impl Output {
    pub(crate) fn new(
        shared: Arc<Shared>,
        mut position: Option<Position>,
        sender: mpsc::Sender<Vec<SourceRecord>>,
    ) -> Output {
        if let Some(position) = &mut position {
            match shared.settings.snapshot {
                SnapshotMode::Always => position.set_snapshot(true),
                SnapshotMode::NoData => position.set_snapshot(false),
                _ => {}
            }
        }
        let (partition, last_heartbeat) = (shared.settings.partition(), Instant::now());
        Output {
            shared,
            partition,
            position,
            changes: 0,
            ahead_since: None,
            last_heartbeat,
            table_offsets: BTreeMap::new(),
            batch: Vec::new(),
            bytes: 0,
            sender,
        }
    }

    pub(crate) fn shared(&self) -> Arc<Shared> {
        Arc::clone(&self.shared)
    }

    pub(crate) fn position(&self) -> Option<&Position> {
        self.position.as_ref()
    }

    pub(crate) fn forget_position(&mut self) {
        self.position = None;
    }

    pub(crate) fn needs_snapshot(&self) -> bool {
        let at_first = self.shared.settings.snapshot != SnapshotMode::NoData;
        self.position.as_ref().map_or(at_first, |position| position.in_snapshot)
    }

    /// Sets the initial position.
    pub(crate) fn start_at(&mut self, place: Place) {
        let in_snapshot = self.needs_snapshot();
        self.position.get_or_insert(Position::at(place, in_snapshot));
    }

    /// Schedules `tables` for a snapshot, unless a full snapshot is pending.
    pub(crate) fn add_to_snapshot(&mut self, tables: impl Iterator<Item = u32>) {
        let is_partial =
            |position: &&mut Position| !position.in_snapshot || !position.tables.is_empty();
        if let Some(position) = self.position.as_mut().filter(is_partial) {
            position.in_snapshot = true;
            position.tables.extend(tables);
            position.tables.sort_unstable();
            position.tables.dedup();
        }
    }

    pub(crate) fn end_snapshot(&mut self) {
        if let Some(position) = &mut self.position {
            position.set_snapshot(false);
        }
    }

    pub(crate) fn set_xa_unknown(&mut self, is_unknown: bool) {
        if let Some(position) = &mut self.position {
            position.is_xa_unknown = is_unknown;
        }
    }

    /// Returns the position if it must track prepared XA transactions.
    pub(crate) fn position_with_xa_unknown(&mut self) -> Option<&mut Position> {
        self.position.as_mut().filter(|position| position.is_xa_unknown)
    }

    /// Advances to a transaction boundary before which everything has been read.
    pub(crate) fn move_to(&mut self, place: Place) {
        self.changes = 0;
        if let Some(position) = self.position.as_mut().filter(|position| position.place != place) {
            (position.place, position.step) = (place, 0);
            self.ahead_since.get_or_insert_with(Instant::now);
        }
    }

    /// Adds a record whose offset is the position.
    pub(crate) fn push(&mut self, record: ConnectRecord) {
        let source_offset = self.position.as_ref().map(Position::offset).unwrap_or_default();
        self.batch.push(SourceRecord {
            record,
            source_partition: Arc::clone(&self.partition),
            source_offset,
        });
        self.ahead_since = None;
    }

    pub(crate) fn count_bytes(&mut self, bytes: usize) {
        if self.has_records() {
            self.bytes += bytes;
        }
    }

    pub(crate) fn has_records(&self) -> bool {
        !self.batch.is_empty()
    }

    pub(crate) fn is_full(&self) -> bool {
        self.batch.len() >= self.shared.settings.batch || self.bytes >= MAX_BATCH_BYTES
    }

    pub(crate) async fn hand_over_if_full(&mut self) {
        if self.is_full() {
            self.hand_over().await;
        }
    }

    /// Sends the batch once the task has capacity. Cancel safe.
    pub(crate) async fn hand_over(&mut self) {
        if !self.has_records() {
            return;
        }
        // The task is gone, so the reader is about to be aborted.
        let Ok(room) = self.sender.reserve().await else { return std::future::pending().await };
        let next = Vec::with_capacity(self.batch.len());
        room.send(std::mem::replace(&mut self.batch, next));
        self.bytes = 0;
    }
}
