//! The operator that owns the groups.
//!
//! The key of a group starts with the time that closes it, if there is one. The groups that a
//! watermark closes are then one range of keys.

use std::sync::Arc;

use sql_types::{Datum, Error, Order, Result, Timestamp, key};

use super::calls::{Call, Calls, Form, Inputs, Method};
use super::collections::Collections;
use super::group::{Group, Status};
use crate::encoding::{check_key, time_key};
use crate::operator::{Context, Input, Operator};
use crate::operators::expiry::MAX_EXPIRED_PER_CALL;
use crate::state::{Cursor, Slot, State, Table, Timers};
use crate::{Batch, Progress, StoreId};

mod tag {
    pub(super) const GROUPS: u8 = 0;
    pub(super) const TIMES: u8 = 1;
    pub(super) const VALUES: u8 = 2;
    pub(super) const DISTINCT: u8 = 3;
}

#[derive(Clone, Debug)]
pub(super) struct Config {
    pub calls: Arc<Calls>,
    /// The input's key columns.
    pub keys: Vec<usize>,
    /// The key column whose watermark closes groups.
    pub time: Option<usize>,
    pub form: Form,
    /// Whether a group's row is emitted only when the group closes.
    pub emits_on_close: bool,
}

#[derive(Debug)]
pub(super) struct Aggregator {
    config: Config,
    groups: Table<Group>,
    collections: Collections,
    /// The times that have groups.
    times: Timers,
    closing: Option<Closing>,
    key: Vec<u8>,
    inputs: Inputs,
    /// The output row that was computed last.
    row: Vec<Datum>,
}

/// The groups that the current flush closes.
#[derive(Debug)]
struct Closing {
    groups: Cursor,
    distinct_values: Cursor,
}

/// The outcome of computing a group's row.
enum Outcome {
    /// The row is in [`Aggregator::row`].
    Row,
    NoRow,
    /// A result is out of range or too large, so the group has no row.
    Failed(Error),
}

impl Aggregator {
    pub(super) fn new(config: Config, store: StoreId) -> Self {
        Self {
            config,
            groups: Table::new(store, tag::GROUPS),
            collections: Collections::new(store, tag::VALUES, tag::DISTINCT),
            times: Timers::new(store, tag::TIMES),
            closing: None,
            key: Vec::new(),
            inputs: Inputs::default(),
            row: Vec::new(),
        }
    }

    /// Sets `key` to the key of a row's group. An error belongs to the row.
    #[inline]
    fn set_key(&mut self, values: &[Datum]) -> Result<()> {
        self.key.clear();
        if let Some(time) = self.config.time {
            self.key.extend_from_slice(&time_key(values[time].as_timestamp()?));
        }
        for &column in &self.config.keys {
            if Some(column) != self.config.time {
                key::encode(&values[column], Order::ASCENDING, &mut self.key);
            }
        }
        check_key(&self.key)
    }

    /// Returns the group of `key`. A new one takes its keys from `values`.
    #[inline]
    fn open(&mut self, values: &[Datum], cx: &mut Context<'_>) -> Result<Slot> {
        let slot = self.groups.slot(&self.key, cx.storage)?;
        match self.groups.get(slot).status {
            Status::Hidden | Status::Shown => {}
            Status::Absent => {
                let keys = self.config.keys.iter().map(|column| values[*column].clone());
                *self.groups.get_mut(slot) = Group::new(keys, &self.config.calls);
                if let Some(time) = self.config.time {
                    self.times.set(values[time].as_timestamp()?, &[]);
                }
            }
            Status::Loaded => self.check_shape(slot)?,
        }
        Ok(slot)
    }

    /// Rejects stored state that does not belong to this aggregate.
    fn check_shape(&self, slot: Slot) -> Result<()> {
        let group = self.groups.get(slot);
        if group.keys().len() == self.config.keys.len() && group.summary.fits(&self.config.calls) {
            Ok(())
        } else {
            Err(Error::corrupted("aggregate"))
        }
    }

    /// Computes the row that was emitted for a loaded group. A failure has already been reported.
    fn restore_row(&mut self, slot: Slot, cx: &mut Context<'_>) -> Result<()> {
        let is_shown =
            !self.config.emits_on_close && matches!(self.compute(slot, cx)?, Outcome::Row);
        self.groups.get_mut(slot).set_row(is_shown.then_some(&mut self.row));
        Ok(())
    }

    /// Computes the current row of a group.
    fn compute(&mut self, slot: Slot, cx: &mut Context<'_>) -> Result<Outcome> {
        let group = self.groups.get(slot);
        if !group.has_result() {
            return Ok(Outcome::NoRow);
        }
        let key = self.groups.key(slot);
        let calls = &*self.config.calls;
        self.row.clear();
        self.row.reserve_exact(group.keys().len() + calls.all.len());
        self.row.extend_from_slice(group.keys());
        for (call_index, Call { call, method }) in calls.all.iter().enumerate() {
            let result = match *method {
                Method::RowCount => Ok(Datum::Int8(group.summary.rows.max(0))),
                Method::Additive { index } | Method::Distinct { index, .. } => {
                    group.summary.accumulators[index].finish(call)
                }
                Method::Extreme { index, .. } => Ok(group.summary.extremes[index].clone()),
                Method::First(order) => {
                    Ok(self.collections.first(key, call_index, order, cx.storage)?)
                }
                Method::Sorted => {
                    self.collections.sorted(key, call_index, call, cx.eval, cx.storage)?
                }
            };
            match result {
                Ok(value) => self.row.push(value),
                Err(error) => return Ok(Outcome::Failed(error)),
            }
        }
        calls.finish_row(&mut self.row)?;
        Ok(Outcome::Row)
    }

    /// Computes the current row of a group, and returns whether it has one.
    fn compute_or_report(&mut self, slot: Slot, cx: &mut Context<'_>) -> Result<bool> {
        match self.compute(slot, cx)? {
            Outcome::Row => Ok(true),
            Outcome::NoRow => Ok(false),
            Outcome::Failed(error) => {
                cx.failures.result(self.groups.get(slot).keys(), error);
                Ok(false)
            }
        }
    }

    fn emit_changes(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        if self.config.keys.is_empty() {
            // The only group exists even without rows.
            self.key.clear();
            self.open(&[], cx)?;
        }
        while let Some(slot) = self.groups.next_changed() {
            let has_row = self.compute_or_report(slot, cx)?;
            self.groups.get_mut(slot).emit(has_row.then_some(&mut self.row), out);
            if out.is_full() {
                return Ok(Progress::More);
            }
        }
        Ok(Progress::Done)
    }

    /// Returns the groups that the watermark has passed, if there are any.
    fn start_closing(&mut self, cx: &mut Context<'_>) -> Result<Option<Closing>> {
        let Some(watermark) = self.config.time.and_then(|time| cx.watermark(0, time)) else {
            return Ok(None);
        };
        let Some((first, _)) = self.times.pop_before(watermark, cx.storage)? else {
            return Ok(None);
        };
        while self.times.pop_before(watermark, cx.storage)?.is_some() {}
        let (start, end) = (time_key(first), time_key(watermark));
        Ok(Some(Closing {
            groups: self.groups.cursor(&start, &end, cx.storage)?,
            distinct_values: self.collections.distinct_values(&start, &end, cx.storage)?,
        }))
    }

    /// Deletes final groups without retracting their rows.
    fn close(
        &mut self,
        closing: &mut Closing,
        out: &mut Batch,
        cx: &mut Context<'_>,
    ) -> Result<Progress> {
        let calls = Arc::clone(&self.config.calls);
        for _ in 0..MAX_EXPIRED_PER_CALL {
            let Some(slot) = self.groups.next(&mut closing.groups, cx.storage)? else {
                let values = &mut closing.distinct_values;
                return self.collections.delete_distinct(values, &calls, cx.storage);
            };
            if self.config.emits_on_close {
                self.check_shape(slot)?;
                if self.compute_or_report(slot, cx)? {
                    out.push(self.row.drain(..), 1);
                }
            }
            self.collections.delete_group(self.groups.key(slot), &calls, cx.storage)?;
            self.groups.replace(slot, Group::default(), cx.storage)?;
            if out.is_full() {
                break;
            }
        }
        Ok(Progress::More)
    }
}

impl Operator for Aggregator {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        let calls = Arc::clone(&self.config.calls);
        let has_collections = calls.has_collections();
        let has_only_extremes = calls.has_only_extremes();
        while let Some(row) = input.next(out) {
            let evaluated = match self.config.form {
                Form::Rows => self.inputs.evaluate(&calls, row.values, row.weight, cx.eval),
                Form::Partials => {
                    self.inputs.read_partial(&calls, &row.values[self.config.keys.len()..])?;
                    Ok(())
                }
            };
            if let Err(error) = evaluated.and_then(|()| self.set_key(row.values)) {
                cx.failures.row(row, error);
                continue;
            }
            let slot = self.open(row.values, cx)?;
            let Group { summary, status, .. } = self.groups.get(slot);
            // A row without an effect causes no write.
            if has_only_extremes
                && summary.rows > 0
                && !summary.has_new_extreme(&calls, &self.inputs)
            {
                continue;
            }
            if *status == Status::Loaded {
                self.restore_row(slot, cx)?;
            }
            let summary = &mut self.groups.get_mut(slot).summary;
            summary.add(&calls, &self.inputs)?;
            if has_collections {
                self.collections.add(&self.key, summary, &calls, &self.inputs, cx.storage)?;
            }
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        if self.closing.is_none() {
            if !self.config.emits_on_close && self.emit_changes(out, cx)? == Progress::More {
                return Ok(Progress::More);
            }
            self.closing = self.start_closing(cx)?;
        }
        let Some(mut closing) = self.closing.take() else { return Ok(Progress::Done) };
        let progress = self.close(&mut closing, out, cx)?;
        self.closing = (progress == Progress::More).then_some(closing);
        Ok(progress)
    }

    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        cx.watermark(0, *self.config.keys.get(column)?)
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        let [values, distinct] = self.collections.states();
        vec![&mut self.groups, &mut self.times, values, distinct]
    }
}
