//! Reads ranges of a topic completely, or fails.

use std::ops::Range;
use std::vec;

use client::{Client, Isolation};
use protocol::records::Record;

use crate::records::cursor::Cursor;
use crate::records::reader::Reader;
use crate::topics::metadata::{self, Log, Topic};
use crate::{Error, Result};

/// Returns the offsets of all partitions.
pub(super) async fn offset_ranges(
    client: &Client,
    topic: &Topic,
    isolation: Isolation,
) -> Result<Cursor> {
    let logs = topic.logs();
    let mut ranges = metadata::ranges(client, &logs, isolation).await;
    let range = |Log { id, .. }: &Log| match ranges.remove(id) {
        Some(range) => Ok((id.partition, range)),
        None => Err(Error::unavailable(format!("Partition {id} is unavailable."))),
    };
    logs.iter().map(range).collect::<Result<_>>().map(Cursor)
}

/// The committed records of a cursor, one partition after another.
pub(super) struct Scan {
    /// In reverse order.
    partitions: Vec<(Log, i64, Reader)>,
    records: vec::IntoIter<Record>,
}

impl Scan {
    pub(super) fn new(client: &Client, topic: &Topic, cursor: &Cursor) -> Self {
        let partitions = topic.logs().into_iter().rev().filter_map(|log| {
            let Range { start, end } = *cursor.0.get(&log.id.partition)?;
            let reader = Reader::new(client, &log, start..end, Isolation::ReadCommitted);
            Some((log, end, reader))
        });
        Self { partitions: partitions.collect(), records: vec::IntoIter::default() }
    }

    /// Returns the next record and its partition.
    pub(super) async fn next(&mut self) -> Result<Option<(i32, Record)>> {
        while let Some((Log { id, .. }, end, reader)) = self.partitions.last_mut() {
            if let Some(record) = self.records.next() {
                return Ok(Some((id.partition, record)));
            }
            match reader.next().await? {
                Some(records) => self.records = records.into_iter(),
                None if reader.position() < *end => {
                    return Err(Error::unavailable(format!(
                        "Cannot read {id} up to offset {end}: a transaction is still open, or the \
                         topic was recreated."
                    )));
                }
                None => drop(self.partitions.pop()),
            }
        }
        Ok(None)
    }
}
