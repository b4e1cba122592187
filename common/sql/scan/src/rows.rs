//! Turns fetched records into the rows that a scan asks for.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use client::EncodedPartition;
use sql::changes::Completion;
use sql::execute::Scan;
use sql::relation::Origin;
use sql_codec::{Decoded, Record, RowBuffer, Slice, SourceDecoder};
use sql_expr::Context;
use sql_types::{Datum, Error, Result, SqlState, Zone};
use tokio::runtime::Handle;

use crate::interrupt::Interrupt;
use crate::progress::Position;
use crate::reader::Access;
use crate::undecodable::{Failure, Undecodable};
use crate::{Mask, Progress};

const UNDECODABLE_HINT: &str = "to skip such records, run SET skip_undecodable = on; to read them, \
    declare their columns or format, as in CREATE SOURCE name (line text) WITH (format = 'text')";

/// Returns the time zone in which the records of a scan are decoded.
pub(crate) fn zone_of<'a>(scan: &Scan<'a>) -> &'a Zone {
    let declared = scan.relation.source().and_then(|source| source.zone.as_ref());
    declared.unwrap_or_else(|| scan.context.zone())
}

/// Passes each record of one partition to `visit`, and counts it.
#[inline]
pub(crate) fn for_each_record(
    polled: &EncodedPartition,
    progress: &Progress,
    mut visit: impl FnMut(&Record<'_>) -> Result<()>,
) -> Result<()> {
    let partition = polled.partition.partition;
    let mut records = 0;
    let mut bytes = 0;
    let visited = polled.batches.iter().try_for_each(|batch| {
        batch.iter().try_for_each(|encoded| {
            let record = Record::encoded(partition, encoded);
            records += 1;
            bytes += record.key.map_or(0, |it| it.len()) + record.value.map_or(0, |it| it.len());
            visit(&record)
        })
    });
    progress.add_records(records, bytes as u64);
    visited
}

/// A row that a record inserts, or the primary key of a row that it deletes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Row<'a> {
    pub values: &'a [Datum],
    pub is_insertion: bool,
    /// The record, after masking.
    pub record: &'a Record<'a>,
}

pub(crate) struct RowDecoder {
    decoder: SourceDecoder,
    completion: Completion,
    /// Evaluates the generated columns.
    context: Context,
    /// The position of each requested column in a completed row.
    positions: Vec<usize>,
    /// Whether a completed row begins with the requested columns, so that none must be copied.
    is_prefix: bool,
    decoded: DecodedRows,
    projected: Vec<Datum>,
    topic: String,
    mask: Option<Mask>,
    interrupt: Interrupt,
    runtime: Handle,
    /// Counts the records that cannot be decoded. Without it, such a record is an error.
    skipped: Option<Arc<Progress>>,
    /// While it is set, such a record is held until a later one replaces it.
    deferred: Option<Undecodable>,
}

/// The rows of one record. The vectors keep their memory for the next record.
#[derive(Debug, Default)]
struct DecodedRows {
    rows: Vec<(Vec<Datum>, bool)>,
    count: usize,
}

impl RowBuffer for DecodedRows {
    #[inline]
    fn push(&mut self, values: impl Iterator<Item = Datum>, weight: i64) {
        if self.count == self.rows.len() {
            self.rows.push(Default::default());
        }
        let (row, is_insertion) = &mut self.rows[self.count];
        row.clear();
        row.extend(values);
        *is_insertion = weight > 0;
        self.count += 1;
    }
}

impl RowDecoder {
    /// Creates a decoder for `columns` of the relation. For a table, they must include its key.
    pub(crate) fn new(
        access: &Access,
        interrupt: &Interrupt,
        scan: &Scan<'_>,
        columns: &[usize],
    ) -> Result<Self> {
        let relation = scan.relation;
        let source = relation.topic_source()?;
        let zone = zone_of(scan);
        let mut inputs = BTreeSet::new();
        let mut generated = BTreeSet::new();
        for &column in columns.iter().chain(&source.not_null) {
            if let Origin::Generated(expr) = &source.origins[column] {
                inputs.extend(expr.columns());
                generated.insert(column);
            } else {
                inputs.insert(column);
            }
        }
        let mut layout = Vec::from_iter(inputs);
        let decoder = SourceDecoder::new(relation, &layout, zone, &access.schemas)?;
        layout.extend(generated);
        let position = |column: &usize| layout.iter().position(|other| other == column);
        Ok(Self {
            decoder: decoder.deferring_warnings(),
            completion: Completion::new(relation, source, &layout)?,
            context: scan.context.in_zone(zone.clone()),
            positions: columns.iter().filter_map(position).collect(),
            is_prefix: layout.starts_with(columns),
            decoded: DecodedRows::default(),
            projected: Vec::new(),
            topic: source.topic.name.clone(),
            mask: access.mask.clone(),
            interrupt: interrupt.clone(),
            runtime: access.runtime.clone(),
            skipped: None,
            deferred: None,
        })
    }

    /// Skips the records that cannot be decoded, and counts them in `progress`.
    pub(crate) fn skip_undecodable(&mut self, progress: Arc<Progress>) {
        self.skipped = Some(progress);
    }

    /// Holds back the errors of a table's records until [`RowDecoder::settle`].
    pub(crate) fn defer_errors(&mut self) {
        self.deferred = Some(Undecodable::default());
    }

    /// Drops the errors of the earlier records with the key of this one.
    pub(crate) fn forget_errors(&mut self, record: &Record<'_>) {
        if let Some(deferred) = &mut self.deferred {
            deferred.remove(record);
        }
    }

    /// Returns the number of records whose errors are held back, and the first of them.
    pub(crate) fn deferred_errors(&self) -> Option<(u64, Position)> {
        let (count, first) = self.deferred.as_ref()?.remaining()?;
        Some((count, self.position(first.partition, first.offset)))
    }

    /// Rejects the undecodable records that no other has replaced, and later ones immediately.
    pub(crate) fn settle(&mut self) -> Result<()> {
        let deferred = self.deferred.take().unwrap_or_default();
        let Some((count, Failure { partition, offset, cause, .. })) = deferred.remaining() else {
            return Ok(());
        };
        let unknown = || Error::new(SqlState::DataException, "it does not fit the columns");
        let cause = cause.clone().unwrap_or_else(unknown);
        self.reject(count, self.position(*partition, *offset), &cause)
    }

    /// Warns about the columns that no record has had a field for.
    pub(crate) fn report_absent_columns(&mut self, progress: &Progress, is_whole_topic: bool) {
        for warning in self.decoder.take_warnings(is_whole_topic) {
            progress.warn(warning);
        }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.deferred.as_ref().map_or(0, Undecodable::memory_bytes)
    }

    /// Passes the rows of a record to `visit`.
    #[inline]
    pub(crate) fn read(
        &mut self,
        record: &Record<'_>,
        visit: impl FnMut(Row<'_>) -> Result<()>,
    ) -> Result<()> {
        let masked = match (&self.mask, record.value) {
            (Some(mask), Some(value)) => mask(record.key.as_deref(), &value).map(Bytes::from),
            _ => None,
        };
        let value = masked.as_ref().map(Slice::from).or(record.value);
        self.read_masked(&Record { value, ..*record }, visit)
    }

    /// Like [`RowDecoder::read`], for a record to which the mask has been applied.
    #[inline]
    pub(crate) fn read_masked(
        &mut self,
        record: &Record<'_>,
        mut visit: impl FnMut(Row<'_>) -> Result<()>,
    ) -> Result<()> {
        let [key_request, value_request] = self.decoder.missing_schemas(record);
        for request in key_request.into_iter().chain(value_request) {
            self.interrupt.wait(&self.runtime, async {
                request.await.map_err(|reason| unavailable_schema(&self.topic, &reason))
            })?;
        }
        self.decoded.count = 0;
        match self.decoder.decode(record, &mut self.decoded) {
            Ok(Decoded::Rows | Decoded::Tombstone | Decoded::Skipped) => {}
            Ok(Decoded::Stop(error)) => {
                return Err(stopped(&self.position(record.partition, record.offset), &error));
            }
            Err(error) => return self.fail(record, &error),
        }
        if self.decoder.was_keyed_by_row() {
            self.forget_errors(record);
        }
        self.context.start_row();
        let mut failure = None;
        for (row, is_insertion) in &mut self.decoded.rows[..self.decoded.count] {
            if let Err(error) = self.completion.apply(row, 0, *is_insertion, &self.context) {
                failure = Some(error);
                continue;
            }
            let values = if self.is_prefix {
                &row[..self.positions.len()]
            } else {
                self.projected.clear();
                self.projected.extend(self.positions.iter().map(|it| row[*it].clone()));
                &self.projected[..]
            };
            visit(Row { values, is_insertion: *is_insertion, record })?;
        }
        failure.map_or(Ok(()), |error| self.fail(record, &error))
    }

    #[cold]
    fn fail(&mut self, record: &Record<'_>, cause: &Error) -> Result<()> {
        if self.deferred.as_mut().is_some_and(|deferred| deferred.add(record, cause)) {
            return Ok(());
        }
        self.reject(1, self.position(record.partition, record.offset), cause)
    }

    /// Skips `count` records, or reports the first of them.
    fn reject(&self, count: u64, position: Position, cause: &Error) -> Result<()> {
        if let Some(progress) = &self.skipped {
            progress.add_skipped(count, position);
            return Ok(());
        }
        let message = format!("cannot decode the record at {position}: {}", cause.message());
        let advice = cause.hint().map_or_default(|hint| format!("{hint}; "));
        let error = Error::new(SqlState::DataCorrupted, message);
        let error = error.with_hint(format!("{advice}{UNDECODABLE_HINT}"));
        Err(match cause.value() {
            Some(value) => error.with_value(value),
            None => error,
        })
    }

    fn position(&self, partition: i32, offset: i64) -> Position {
        Position { topic: self.topic.clone(), partition, offset }
    }
}

/// Skipping such a record would give wrong rows for the records that follow it.
#[cold]
fn stopped(position: &Position, cause: &Error) -> Error {
    Error::new(cause.state(), format!("cannot read past {position}: {cause}"))
}

#[cold]
fn unavailable_schema(topic: &str, reason: &str) -> Error {
    Error::new(SqlState::IoError, format!("cannot fetch a schema of topic \"{topic}\": {reason}"))
}
