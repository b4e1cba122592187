//! Batches changes into records with offsets, skipping those already delivered.

mod batch;
mod changes;
mod snapshots;
mod transaction;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use connect_api::{ConnectRecord, DataError, Header, OffsetMap, Schema, SourceBatch, Value};
use tokio::sync::mpsc;

use crate::envelope::{build_struct, context_headers, named_struct, now_us};
use crate::error::CdcError;
use crate::position::{Commit, LogPosition, Position};
use crate::postgres::RewindAttempts;
use crate::postgres::key::KEY;
use crate::selection::TableName;
use crate::settings::{Settings, SnapshotMode, TABLE};
use crate::task::Shared;
use crate::topics::TopicOwners;

use self::batch::Batch;
pub(crate) use self::changes::{Change, Part, report_skipped_truncate};
pub(crate) use self::snapshots::Channels;
use self::snapshots::Snapshots;
use self::transaction::Transaction;

const CHECK_INTERVAL: Duration = Duration::from_millis(20);
const MAX_TABLES: usize = 100_000;

/// Maximum time that the stored offset may lag the position when heartbeats are off.
const MAX_IDLE_TIME: Duration = Duration::from_secs(10);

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
    pub(crate) topic_owners: TopicOwners,
    pub(crate) rewind_attempts: RewindAttempts,
    snapshots: Snapshots,
    /// The current transaction, if its metadata is enabled.
    transaction: Option<Transaction>,
    context_headers: Vec<Header>,
    batch: Batch,
    /// Bytes read since the batch began. Values are views that keep these buffers alive.
    bytes: usize,
    sender: mpsc::Sender<Vec<SourceBatch>>,
}

impl Output {
    pub(crate) fn new(
        shared: Arc<Shared>,
        mut position: Option<Position>,
        sender: mpsc::Sender<Vec<SourceBatch>>,
    ) -> (Output, Channels) {
        if let Some(position) = &mut position {
            match shared.settings.snapshot {
                SnapshotMode::Always => position.set_snapshot(true),
                mode if !mode.reads_rows() => position.set_snapshot(false),
                _ => {}
            }
        }
        let partition = shared.settings.partition();
        let last_heartbeat = Instant::now();
        let (snapshots, channels) = Snapshots::new(position.as_ref());
        let output = Output {
            snapshots,
            transaction: None,
            context_headers: context_headers(&shared.settings),
            shared,
            batch: Batch::new(Arc::clone(&partition)),
            partition,
            position,
            changes: 0,
            ahead_since: None,
            last_heartbeat,
            table_offsets: BTreeMap::new(),
            topic_owners: TopicOwners::default(),
            rewind_attempts: RewindAttempts::default(),
            bytes: 0,
            sender,
        };
        (output, channels)
    }

    pub(crate) fn shared(&self) -> Arc<Shared> {
        Arc::clone(&self.shared)
    }

    pub(crate) fn position(&self) -> Option<&Position> {
        self.position.as_ref()
    }

    pub(crate) fn clear_position(&mut self) {
        self.position = None;
    }

    pub(crate) fn needs_snapshot(&self) -> bool {
        let default = self.shared.settings.snapshot.reads_rows();
        self.position.as_ref().map_or(default, |position| position.in_snapshot)
    }

    /// Sets the initial position.
    pub(crate) fn start_at(&mut self, log_position: LogPosition) {
        let in_snapshot = self.needs_snapshot();
        self.position.get_or_insert(Position::at(log_position, in_snapshot));
        self.encode_progress();
        self.update_table_lists();
    }

    pub(crate) fn update_table_lists(&mut self) {
        if let Some(position) = &mut self.position {
            position.table_lists = Some(Arc::clone(&self.shared.settings.selection.lists.encoded));
        }
    }

    pub(crate) fn set_timeline(&mut self, timeline: Option<u64>) {
        if let Some(position) = &mut self.position {
            position.timeline = timeline;
        }
    }

    /// Forgets the last transaction if it is from another publication, which sends other ones.
    pub(crate) fn set_publication(&mut self, name: &str) {
        if let Some(position) = &mut self.position
            && position.publication.as_deref() != Some(name)
        {
            position.publication = Some(name.into());
            position.last_commit = None;
        }
    }

    pub(crate) fn set_last_commit(&mut self, commit: Commit) {
        if let Some(position) = &mut self.position {
            position.last_commit = Some(commit);
        }
    }

    /// Schedules `tables` for a snapshot, unless a full snapshot is pending.
    pub(crate) fn add_to_snapshot(&mut self, tables: impl Iterator<Item = u32>) {
        if let Some(position) =
            self.position.as_mut().filter(|position| !position.needs_full_snapshot())
        {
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
    pub(crate) fn move_to(&mut self, log_position: LogPosition) {
        self.changes = 0;
        if let Some(position) =
            self.position.as_mut().filter(|position| position.log_position != log_position)
        {
            position.log_position = log_position;
            position.step = 0;
            self.ahead_since.get_or_insert_with(Instant::now);
        }
    }

    /// Adds a record whose offset is the position.
    pub(crate) fn push(&mut self, record: ConnectRecord) {
        self.batch.push(record, self.position.clone());
        self.ahead_since = None;
    }

    /// Adds a record of a table.
    pub(crate) fn push_row(&mut self, mut record: ConnectRecord) {
        record.headers.extend_from_slice(&self.context_headers);
        self.push(record);
    }

    pub(crate) fn count_bytes(&mut self, bytes: usize) {
        if self.has_records() {
            self.bytes += bytes;
        }
    }

    pub(crate) fn has_records(&self) -> bool {
        self.batch.len() > 0
    }

    pub(crate) fn is_full(&self) -> bool {
        self.batch.len() >= self.shared.settings.batch || self.bytes >= MAX_BATCH_BYTES
    }

    pub(crate) async fn send_batch_if_full(&mut self) {
        if self.is_full() {
            self.send_batch().await;
        }
    }

    /// Sends the batch once the task has capacity. Cancel safe.
    pub(crate) async fn send_batch(&mut self) {
        if !self.has_records() {
            return;
        }
        // The task is gone, so the reader is about to be aborted.
        let Ok(permit) = self.sender.reserve().await else { return std::future::pending().await };
        permit.send(self.batch.take());
        self.bytes = 0;
    }

    /// Unless the configuration asks for heartbeats, the record is empty, and the worker only
    /// stores its offset.
    pub(crate) fn heartbeat(&mut self) -> Result<(), CdcError> {
        self.last_heartbeat = Instant::now();
        let settings = &self.shared.settings;
        let record = settings.heartbeat.map(|_| heartbeat_record(settings)).transpose()?;
        self.push(record.unwrap_or_default());
        Ok(())
    }

    pub(crate) fn heartbeat_if_due(&mut self, now: Instant) -> Result<(), CdcError> {
        let is_due = match self.shared.settings.heartbeat {
            Some(interval) => now >= self.last_heartbeat + interval,
            None => self.ahead_since.is_some_and(|ahead_since| now >= ahead_since + MAX_IDLE_TIME),
        };
        if is_due && !self.is_full() { self.heartbeat() } else { Ok(()) }
    }

    /// Returns the interval for checking whether a heartbeat is due.
    pub(crate) fn ticks(&self) -> tokio::time::Interval {
        let second = Duration::from_secs(1);
        let mut ticks = tokio::time::interval(
            self.shared.settings.heartbeat.map_or(second, |interval| second.min(interval)),
        );
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        ticks
    }

    /// Waits until the log position and snapshot tables are committed to Kafka.
    pub(crate) async fn store_position(&mut self) -> Result<(), CdcError> {
        if !self.is_position_stored() {
            self.heartbeat()?;
            self.send_batch().await;
        }
        while !self.is_position_stored() {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
        Ok(())
    }

    fn is_position_stored(&self) -> bool {
        let positions = self.shared.stored().ok().flatten().zip(self.position());
        positions.is_some_and(|(stored, current)| {
            stored.log_position == current.log_position && stored.tables == current.tables
        })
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

    /// Sets one field of a table's offset.
    pub(crate) fn update_table_offset(&mut self, table: &TableName, field: &str, value: String) {
        let mut offset = self.table_offset(table).unwrap_or_default();
        offset.insert(field.to_owned(), value.into());
        // Every release requires a key in a table's offset that is submitted through the REST API.
        offset.entry(KEY).or_insert_with(|| "[]".into());
        if self.table_offsets.len() >= MAX_TABLES {
            self.table_offsets.clear();
        }
        self.table_offsets.insert(table.clone(), offset.clone());
        self.batch.push_offset(self.table_partition(table), offset);
    }
}

fn heartbeat_record(settings: &Settings) -> Result<ConnectRecord, DataError> {
    let single_field_struct = |name: &str, field: &str, schema, value| {
        let name = format!("io.debezium.connector.common.{name}");
        build_struct(&named_struct(name).field(field, schema).build(), vec![value])
    };
    Ok(ConnectRecord {
        topic: (&settings.heartbeat_topic).into(),
        kafka_partition: Some(0),
        key: single_field_struct(
            "ServerNameKey",
            "serverName",
            Schema::string(),
            Value::string(&settings.prefix),
        )?,
        value: single_field_struct(
            "Heartbeat",
            "ts_ms",
            Schema::int64(),
            Value::Int64(now_us() / 1000),
        )?,
        ..ConnectRecord::default()
    })
}
