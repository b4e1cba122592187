//! The scans of one query.

use std::cell::Cell;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use client::EncodedPartition;
use parking_lot::Mutex;
use sql::Relation;
use sql::execute::{Scan, Sources};
use sql::relation::Origin;
use sql_codec::Record;
use sql_types::{Datum, Result};
use tokio::time::timeout;

use crate::feed::{Feed, POSITION_INTERVAL, count_offsets};
use crate::interrupt::Interrupt;
use crate::pushdown::{Bounds, KeyFilter};
use crate::reader::Access;
use crate::rows::{RowDecoder, for_each_record};
use crate::snapshot::{Extent, Snapshot};
use crate::table_scan::TableScan;
use crate::tail::Tail;
use crate::{KeyIndexes, Progress};

/// An estimate is optional, so it does not wait for an unavailable partition.
const ESTIMATE_TIMEOUT: Duration = Duration::from_secs(1);
/// A table may take this much longer to catch up with its topic than to read its snapshot.
const CATCH_UP_GRACE: Duration = Duration::from_secs(60);

/// The settings of one query.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Whether a record that cannot be decoded is counted and skipped, instead of failing.
    pub skips_undecodable: bool,
    /// The user's assertion that no record is older than an earlier record of its partition by more
    /// than this. A scan with an upper bound on the timestamp can then stop early.
    ///
    /// Brokers cannot provide this bound. They index only the highest timestamps, and a topic's
    /// current settings say nothing about the records that it already has.
    pub max_disorder: Option<Duration>,
    /// Whether lookups scan the table too. A query that reads a topic twice must set it, because an
    /// index cannot repeat its state.
    pub disables_indexes: bool,
    pub progress: Arc<Progress>,
    pub interrupt: Interrupt,
}

/// An event of [`Scans::follow`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change<'a> {
    /// An insertion, whose weight is 1, or a deletion, whose weight is -1.
    Row { values: &'a [Datum], weight: i64 },
    /// The rows so far should be delivered, because the next one can take any time to arrive.
    CaughtUp,
}

pub(crate) type ChangeSink<'a> = dyn FnMut(Change<'_>) -> Result<()> + 'a;

/// The sources of one query. Its methods block, unless [`Interrupt::without_waiting`] forbids that.
#[derive(Debug)]
pub struct Scans {
    access: Access,
    indexes: KeyIndexes,
    options: Options,
    /// By the name of the topic.
    snapshots: Mutex<HashMap<String, Arc<Snapshot>>>,
    estimates: Mutex<HashMap<String, Option<u64>>>,
    /// By the topic and the offsets of a scan.
    record_counts: Mutex<HashMap<(String, Extent), usize>>,
}

impl Sources for Scans {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        let source = scan.relation.topic_source()?;
        let Some(key) = &source.primary_key else {
            let bounds = Bounds::new(scan, source, self.options.max_disorder);
            let mut decoder = self.decoder(scan, scan.columns)?;
            let (snapshot, extent) = self.select(scan, &bounds)?;
            let visit = |record: &Record<'_>| decoder.read(record, |row| sink(row.values));
            let records = self.read(&snapshot, extent.clone(), &bounds, visit);
            // A `LIMIT` ends the scan with an error too.
            let is_whole_topic = records.is_ok() && bounds.is_unbounded();
            decoder.report_absent_columns(&self.options.progress, is_whole_topic);
            return records?
                .map_or(Ok(()), |count| self.check_repetition(&snapshot, extent, count));
        };
        let filter = KeyFilter::new(scan, key);
        if !self.options.disables_indexes
            && let Some(keys) = filter.keys()
            && let Some(rows) = self.look_up(scan, &keys)?
        {
            return rows.iter().try_for_each(|row| sink(row));
        }
        let (_, table) = self.load(scan, key, filter)?;
        table.rows().try_for_each(sink)
    }

    /// Counts offsets. It does not fix the query's snapshot, which would rule out a key index.
    fn estimate_rows(&self, relation: &Relation) -> Option<u64> {
        let name = &relation.topic_source().ok()?.topic.name;
        let count = async {
            let mut snapshot = Snapshot::open(&self.access.client, name).await.ok()?;
            Some(count_offsets(&snapshot.select(&Bounds::default()).await.ok()?))
        };
        let request = async { Ok(timeout(ESTIMATE_TIMEOUT, count).await.ok().flatten()) };
        let mut estimates = self.estimates.lock();
        *estimates.entry(name.clone()).or_insert_with(|| self.wait(request).ok()?)
    }

    fn check_interrupt(&self) -> Result<()> {
        self.options.interrupt.check()
    }
}

impl Scans {
    pub(crate) fn new(access: Access, indexes: KeyIndexes, options: Options) -> Self {
        Self {
            access,
            indexes,
            options,
            snapshots: Mutex::default(),
            estimates: Mutex::default(),
            record_counts: Mutex::default(),
        }
    }

    /// Passes the changes of a relation to `sink`, until that fails or the query is interrupted.
    ///
    /// With `has_snapshot`, the current rows come first. Each change after the first
    /// [`Change::CaughtUp`] is new. An update of a table is a deletion and then an insertion.
    pub fn follow(
        &self,
        scan: &Scan<'_>,
        has_snapshot: bool,
        sink: &mut dyn FnMut(Change<'_>) -> Result<()>,
    ) -> Result<()> {
        let source = scan.relation.topic_source()?;
        let Some(key) = &source.primary_key else {
            let bounds = Bounds::new(scan, source, self.options.max_disorder);
            let mut decoder = self.decoder(scan, scan.columns)?;
            let mut insert = |record: &Record<'_>, sink: &mut ChangeSink<'_>| {
                decoder.read(record, |row| sink(Change::Row { values: row.values, weight: 1 }))
            };
            let (snapshot, extent) = self.select(scan, &bounds)?;
            if has_snapshot {
                self.read(&snapshot, extent, &bounds, |record| insert(record, sink))?;
            }
            return self.tail(snapshot, &bounds, sink, insert);
        };
        // The deletion of a row has its values, so the table is loaded even without a snapshot.
        let (snapshot, mut table) = self.load(scan, key, KeyFilter::new(scan, key))?;
        if has_snapshot {
            table.rows().try_for_each(|values| sink(Change::Row { values, weight: 1 }))?;
        }
        self.tail(snapshot, &Bounds::default(), sink, |record, sink| table.apply(record, sink))
    }

    fn wait<T>(&self, future: impl Future<Output = Result<T>>) -> Result<T> {
        self.options.interrupt.wait(&self.access.runtime, future)
    }

    fn decoder(&self, scan: &Scan<'_>, columns: &[usize]) -> Result<RowDecoder> {
        let mut decoder = RowDecoder::new(&self.access, &self.options.interrupt, scan, columns)?;
        if self.options.skips_undecodable {
            decoder.skip_undecodable(Arc::clone(&self.options.progress));
        }
        Ok(decoder)
    }

    /// Returns the query's snapshot of the topic, and the offsets to read from it.
    fn select(&self, scan: &Scan<'_>, bounds: &Bounds) -> Result<(Snapshot, Extent)> {
        let name = &scan.relation.topic_source()?.topic.name;
        let known = self.snapshots.lock().get(name).map(|snapshot| Snapshot::clone(snapshot));
        let mut snapshot = match known {
            Some(snapshot) => snapshot,
            None => self.wait(Snapshot::open(&self.access.client, name))?,
        };
        let extent = self.wait(snapshot.select(bounds))?;
        self.snapshots.lock().insert(name.clone(), Arc::new(snapshot.clone()));
        Ok((snapshot, extent))
    }

    /// Passes the records of `extent` that are within `bounds` to `visit`. Returns the number of all
    /// its records, unless `bounds` have ended a partition early.
    fn read(
        &self,
        snapshot: &Snapshot,
        mut extent: Extent,
        bounds: &Bounds,
        mut visit: impl FnMut(&Record<'_>) -> Result<()>,
    ) -> Result<Option<usize>> {
        extent.retain(|_, range| !range.is_empty());
        let mut offsets = count_offsets(&extent);
        let mut records = Some(0);
        if offsets == 0 {
            return Ok(records);
        }
        let progress = &self.options.progress;
        progress.add_offsets(offsets);
        let start = async { Feed::start(snapshot.topic.clone(), extent, POSITION_INTERVAL) };
        let mut feed = self.wait(start)?;
        while offsets > 0 {
            for polled in self.wait(feed.next())? {
                let fetched: usize = polled.batches.iter().map(|batch| batch.len()).sum();
                records = records.map(|records| records + fetched);
                if self.filter(&polled, bounds, &mut visit)? {
                    records = None;
                    feed.finish(polled.partition.partition);
                }
            }
            let remaining = count_offsets(feed.remaining());
            progress.pass_offsets(offsets.saturating_sub(remaining));
            offsets = remaining;
        }
        Ok(records)
    }

    /// Fails if an earlier scan of the same offsets has found another number of records.
    fn check_repetition(&self, snapshot: &Snapshot, extent: Extent, records: usize) -> Result<()> {
        let mut counts = self.record_counts.lock();
        if *counts.entry((snapshot.topic.name.to_string(), extent)).or_insert(records) != records {
            return Err(snapshot.topic.changed("it was compacted between two scans"));
        }
        Ok(())
    }

    /// Visits the records within `bounds`, and returns whether the partition has no more of them.
    #[inline]
    fn filter(
        &self,
        polled: &EncodedPartition,
        bounds: &Bounds,
        mut visit: impl FnMut(&Record<'_>) -> Result<()>,
    ) -> Result<bool> {
        let mut is_finished = false;
        for_each_record(polled, &self.options.progress, |record| {
            is_finished |= bounds.ends_before(record);
            if bounds.contains(record) { visit(record) } else { Ok(()) }
        })?;
        Ok(is_finished)
    }

    /// Passes the records after `snapshot` to `visit`.
    fn tail(
        &self,
        snapshot: Snapshot,
        bounds: &Bounds,
        sink: &mut ChangeSink<'_>,
        mut visit: impl FnMut(&Record<'_>, &mut ChangeSink<'_>) -> Result<()>,
    ) -> Result<()> {
        sink(Change::CaughtUp)?;
        let mut tail = self.wait(async { Tail::start(snapshot, bounds.clone(), false) })?;
        loop {
            let polled = self.wait(tail.next())?;
            for partition in &polled {
                self.filter(partition, bounds, |record| visit(record, sink))?;
            }
            if !polled.is_empty() {
                sink(Change::CaughtUp)?;
            }
        }
    }

    /// Reads the current rows of a table. Any record can replace any row, so all are read.
    fn load<'a>(
        &self,
        scan: &'a Scan<'a>,
        key: &[usize],
        filter: KeyFilter,
    ) -> Result<(Snapshot, TableScan<'a>)> {
        let decoder = self.decoder(scan, &[scan.columns, key].concat())?;
        let bounds = Bounds::default();
        let is_fixed =
            self.snapshots.lock().contains_key(&scan.relation.topic_source()?.topic.name);
        let (mut snapshot, extent) = self.select(scan, &bounds)?;
        let offsets = count_offsets(&extent);
        let records = Cell::new(0);
        let mut table = TableScan::new(scan, decoder, filter, snapshot.partition_count)?;
        let mut apply = |record: &Record<'_>| {
            records.update(|count| count + 1);
            table.apply(record, &mut |_| Ok(()))
        };
        let started_at = Instant::now();
        self.read(&snapshot, extent, &bounds, &mut apply)?;

        // Compaction may have removed a row in favour of a record after the snapshot. That is ruled
        // out if no offset lacks a record, or if an earlier scan found as many records.
        let is_complete = records.get() == snapshot.table_records.unwrap_or(offsets);
        if !is_complete && self.wait(snapshot.is_superseded())? {
            // Catching up would give this scan other rows than an earlier one.
            if is_fixed {
                return Err(snapshot.topic.changed("it may have been compacted between two scans"));
            }
            snapshot = self.catch_up(snapshot, started_at.elapsed() + CATCH_UP_GRACE, apply)?;
        }
        table.settle(&self.options.progress)?;
        snapshot.table_records = Some(records.get());
        self.snapshots.lock().insert(snapshot.topic.name.to_string(), Arc::new(snapshot.clone()));
        Ok((snapshot, table))
    }

    /// Passes the records after `snapshot` to `visit` until there are no more, and returns the
    /// snapshot that includes them.
    fn catch_up(
        &self,
        snapshot: Snapshot,
        limit: Duration,
        mut visit: impl FnMut(&Record<'_>) -> Result<()>,
    ) -> Result<Snapshot> {
        let started_at = Instant::now();
        let topic = snapshot.topic.clone();
        let mut tail = self.wait(async { Tail::start(snapshot, Bounds::default(), false) })?;
        while tail.caught_up_at().is_none() {
            if started_at.elapsed() > limit {
                return Err(topic.changed("it grew faster than it could be read"));
            }
            for polled in self.wait(tail.next())? {
                for_each_record(&polled, &self.options.progress, &mut visit)?;
            }
        }
        Ok(tail.snapshot())
    }

    /// Returns the rows with these keys, or `None` if only a scan can give the exact result.
    fn look_up(&self, scan: &Scan<'_>, keys: &[Vec<u8>]) -> Result<Option<Vec<Vec<Datum>>>> {
        let source = scan.relation.topic_source()?;
        // A query that must not wait must not take long either.
        let is_inline = !self.options.interrupt.may_wait();
        if is_inline && source.origins.iter().any(|it| matches!(it, Origin::Generated(_))) {
            return Ok(None);
        }
        let key = source.primary_key.as_deref().unwrap_or_default();
        let columns = [scan.columns, key].concat();
        let mut decoder = RowDecoder::new(&self.access, &self.options.interrupt, scan, &columns)?;
        let found = self.indexes.look_up(&self.access, &self.options.interrupt, scan, keys)?;
        let Some(found) = found else { return Ok(None) };
        if found.skipped.is_some() && !self.options.skips_undecodable {
            return Ok(None);
        }
        if is_inline && !found.is_cheap() {
            return Ok(None);
        }
        let mut memory = scan.budget.reservation();
        let mut rows = Vec::new();
        for record in &found.records {
            let decoded = decoder.read_masked(&record.as_record(), |row| {
                if row.is_insertion {
                    memory.add_row(row.values)?;
                    rows.push(row.values[..scan.columns.len()].to_vec());
                }
                Ok(())
            });
            // A scan reports the record, or skips it and finds the previous row.
            if decoded.is_err() {
                return Ok(None);
            }
        }
        let mut snapshots = self.snapshots.lock();
        let snapshot = snapshots.entry(source.topic.name.clone());
        if !snapshot.or_insert_with(|| found.snapshot.clone()).has_same_offsets(&found.snapshot) {
            return Ok(None);
        }
        let progress = &self.options.progress;
        decoder.report_absent_columns(progress, false);
        progress.add_records(rows.len() as u64, found.records.iter().map(|it| it.bytes()).sum());
        if let Some((count, first)) = found.skipped {
            progress.add_skipped(count, first);
        }
        Ok(Some(rows))
    }
}
