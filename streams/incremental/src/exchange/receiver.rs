//! The reader of an exchange.

use std::mem;

use sql_types::{Datum, Error, Result, Timestamp, row};

use super::VERSION;
use crate::encoding::{read_integer, read_length, write_integer};
use crate::operator::Failures;
use crate::{Batch, Cause, Storage, StoreId};

/// The only key of the store. Its value has the output's watermarks, and then each writer's.
const WATERMARKS_KEY: &[u8] = &[0];

/// Decodes records, and merges the watermarks of their writers.
///
/// A column's watermark is the lowest of its writers. An idle writer follows the others, but only
/// as far as they had come before it was found idle. When all writers resume after a pause, the
/// first therefore cannot make the backlog of the others late.
#[derive(Debug)]
pub(crate) struct Receiver {
    /// The columns that have a watermark. The other lists of watermarks follow this one.
    columns: Vec<usize>,
    has_versions: bool,
    store: Option<StoreId>,
    merged: Vec<Timestamp>,
    writers: Vec<Writer>,
    is_loaded: bool,
    has_changed: bool,
}

#[derive(Clone, Debug)]
struct Writer {
    watermarks: Vec<Timestamp>,
    /// The highest watermarks of all writers when this one was last reported idle.
    pending: Vec<Timestamp>,
    /// The watermarks that need not wait for this writer, until its next record.
    released: Vec<Timestamp>,
}

impl Receiver {
    pub(crate) fn new(writers: u32, columns: Vec<usize>, store: Option<StoreId>) -> Self {
        let merged = vec![Timestamp::NEG_INFINITY; columns.len()];
        let writer = Writer {
            watermarks: merged.clone(),
            pending: merged.clone(),
            released: merged.clone(),
        };
        let writers = vec![writer; writers as usize];
        Self {
            columns,
            has_versions: false,
            store,
            merged,
            writers,
            is_loaded: false,
            has_changed: false,
        }
    }

    /// Sets whether the rows are versions of a table, which are kept even if they are late.
    pub(crate) fn with_versions(self, has_versions: bool) -> Self {
        Self { has_versions, ..self }
    }

    /// See [`Instance::set_idle`](crate::Instance::set_idle).
    pub(crate) fn set_idle(&mut self, writer: u32) {
        let highest = |index: usize| {
            let watermarks = self.writers.iter().map(|writer| writer.watermarks[index]);
            watermarks.fold(Timestamp::NEG_INFINITY, Timestamp::max)
        };
        let highest: Vec<_> = (0..self.columns.len()).map(highest).collect();
        if let Some(writer) = self.writers.get_mut(writer as usize) {
            writer.released = mem::replace(&mut writer.pending, highest);
        }
    }

    /// Appends a record's rows to `out`.
    pub(crate) fn receive(
        &mut self,
        mut record: &[u8],
        out: &mut Batch,
        failures: &mut Failures,
    ) -> Result<()> {
        self.read_header(&mut record)?;
        let width = out.width();
        while !record.is_empty() {
            let weight = read_integer(&mut record)?;
            out.try_push(weight, |values| -> Result<()> {
                for _ in 0..width {
                    values.push(row::decode(&mut record)?);
                }
                Ok(())
            })?;
            if !self.columns.is_empty() {
                self.check_last_row(out, failures)?;
            }
        }
        Ok(())
    }

    fn read_header(&mut self, record: &mut &[u8]) -> Result<()> {
        if record.split_off_first() != Some(&VERSION) {
            return Err(Error::corrupted("record of an exchange"));
        }
        let writer = usize::try_from(read_integer(record)?).ok();
        // A partition that was added to a source can write before this task knows of it.
        let mut writer = writer.and_then(|writer| self.writers.get_mut(writer));
        if let Some(writer) = &mut writer {
            writer.released.fill(Timestamp::NEG_INFINITY);
        }
        for index in 0..read_length(record)? {
            let time = Timestamp(read_integer(record)?);
            let known = writer.as_mut().and_then(|writer| writer.watermarks.get_mut(index));
            if let Some(known) = known.filter(|known| **known < time) {
                *known = time;
                self.has_changed = true;
            }
        }
        Ok(())
    }

    /// If the last row is late, reports and drops it, or raises its time if it is a version.
    fn check_last_row(&self, out: &mut Batch, failures: &mut Failures) -> Result<()> {
        let Some(row) = out.last() else { return Ok(()) };
        let mut is_late = false;
        for (column, watermark) in self.columns.iter().zip(&self.merged) {
            is_late |= row.values[*column].as_timestamp()? < *watermark;
        }
        if !is_late {
            return Ok(());
        }
        if !self.has_versions {
            failures.add(row, Cause::Late);
            out.pop();
            return Ok(());
        }
        let weight = row.weight;
        let mut values = row.values.to_vec();
        for (column, watermark) in self.columns.iter().zip(&self.merged) {
            if let Datum::Timestamp(time) | Datum::TimestampTz(time) = &mut values[*column] {
                *time = (*time).max(*watermark);
            }
        }
        out.pop();
        out.push(values, weight);
        Ok(())
    }

    /// Merges and stores the watermarks, and sets them in `output`, which is indexed by column.
    pub(crate) fn flush(
        &mut self,
        output: &mut [Option<Timestamp>],
        storage: &mut dyn Storage,
    ) -> Result<()> {
        let Some(store) = self.store else { return Ok(()) };
        if !mem::replace(&mut self.is_loaded, true)
            && let Some(stored) = storage.get(store, WATERMARKS_KEY)?
        {
            let mut stored = &stored[..];
            for watermark in self.all_watermarks() {
                if !stored.is_empty() {
                    *watermark = Timestamp(read_integer(&mut stored)?);
                }
            }
        }
        for (index, merged) in self.merged.iter_mut().enumerate() {
            let watermark = |writer: &Writer| writer.watermarks[index].max(writer.released[index]);
            let time = self.writers.iter().map(watermark).min();
            if let Some(time) = time.filter(|time| *time > *merged) {
                *merged = time;
                self.has_changed = true;
            }
            output[self.columns[index]] = (*merged > Timestamp::NEG_INFINITY).then_some(*merged);
        }
        if mem::take(&mut self.has_changed) {
            let mut bytes = Vec::new();
            self.all_watermarks().for_each(|watermark| write_integer(watermark.0, &mut bytes));
            storage.put(store, WATERMARKS_KEY, &bytes)?;
        }
        Ok(())
    }

    fn all_watermarks(&mut self) -> impl Iterator<Item = &mut Timestamp> {
        let writers = self.writers.iter_mut().flat_map(|writer| &mut writer.watermarks);
        self.merged.iter_mut().chain(writers)
    }
}
