//! The input values that calls have to keep.
//!
//! # Format
//!
//! A *collection key* is a group's key followed by the index of a call. A *value key* is the sort
//! key of input values; a long one is shortened and ends in a hash, so values of any size fit.
//!
//! | Method | Key | Value |
//! |---|---|---|
//! | `First`, `Sorted`, variants | Collection key, value key, identity | The counted values |
//! | `Distinct` | Collection key, value key | The number of equal values |

use std::ops::ControlFlow;

use sql::execute::{compare_peers, compare_rows};
use sql_expr::aggregate::{Accumulator, AggregateCall};
use sql_expr::{Context, SortKey};
use sql_types::{Datum, Error, Order, Result, SqlState, key};
use xxhash_rust::xxh3::xxh3_128;

use super::calls::{Call, Calls, Inputs, Method};
use super::summary::Summary;
use crate::encoding::{row_size, write_length};
use crate::operators::expiry::MAX_EXPIRED_PER_CALL;
use crate::state::{ALL, Counted, Cursor, Groups, Key, Slot, State, Table};
use crate::{Direction, Progress, Storage, StoreId};

/// A sort key is shortened to this length. Values that agree in it are stored in no useful order.
const ORDERED_KEY_BYTES: usize = 1024;
/// The limit of the values that are read into memory for one result.
const MAX_SORTED_BYTES: usize = 128 << 20;

#[derive(Debug)]
pub(super) struct Collections {
    values: Groups<Counted>,
    distinct: Table<i64>,
    collection_key: Vec<u8>,
    value_key: Vec<u8>,
}

impl Collections {
    pub(super) fn new(store: StoreId, values_tag: u8, distinct_tag: u8) -> Self {
        Self {
            values: Groups::new(store, values_tag),
            distinct: Table::new(store, distinct_tag),
            collection_key: Vec::new(),
            value_key: Vec::new(),
        }
    }

    pub(super) fn states(&mut self) -> [&mut dyn State; 2] {
        [&mut self.values, &mut self.distinct]
    }

    /// Adds the inputs of the calls that have a collection.
    pub(super) fn add(
        &mut self,
        group: &[u8],
        summary: &mut Summary,
        calls: &Calls,
        inputs: &Inputs,
        storage: &mut dyn Storage,
    ) -> Result<()> {
        let weight = inputs.rows;
        for (call_index, values) in inputs.accepted() {
            let call = &calls.all[call_index];
            match call.method {
                Method::RowCount | Method::Additive { .. } | Method::Extreme { .. } => {}
                Method::First(_) | Method::Sorted => {
                    let slot = self.slot(group, call_index, storage)?;
                    self.set_value_key(call, values);
                    self.values.add(slot, &mut self.value_key, values, weight, storage)?;
                }
                Method::Distinct { index, has_variants } => {
                    self.set_collection_key(group, call_index);
                    self.set_value_key(call, values);
                    self.collection_key.append(&mut self.value_key);
                    let change = self.count_distinct(weight, calls.is_append_only, storage)?;
                    let accumulator = &mut summary.accumulators[index];
                    if has_variants {
                        self.add_variant(values, weight, accumulator, storage)?;
                    } else if change != 0 {
                        accumulator.add(values, change)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Counts the value in `collection_key`. Returns 1 if it is new, −1 if it is gone, or else 0.
    fn count_distinct(
        &mut self,
        weight: i64,
        is_append_only: bool,
        storage: &mut dyn Storage,
    ) -> Result<i64> {
        let slot = self.distinct.slot(&self.collection_key, storage)?;
        let before = *self.distinct.get(slot);
        // Without retractions, a repeated value needs no write.
        if is_append_only && before > 0 {
            return Ok(0);
        }
        let after = before.saturating_add(weight);
        *self.distinct.get_mut(slot) = after;
        Ok(i64::from(after > 0) - i64::from(before > 0))
    }

    /// Adds a variant of the value in `collection_key`, and keeps the least one in `accumulator`.
    fn add_variant(
        &mut self,
        values: &[Datum],
        weight: i64,
        accumulator: &mut Accumulator,
        storage: &mut dyn Storage,
    ) -> Result<()> {
        let slot = self.values.slot(&self.collection_key, storage)?;
        if let Some(least) = self.least(slot, &[], storage)? {
            accumulator.add(&least, -1)?;
        }
        self.value_key.clear();
        self.values.add(slot, &mut self.value_key, values, weight, storage)?;
        if let Some(least) = self.least(slot, &[], storage)? {
            accumulator.add(&least, 1)?;
        }
        Ok(())
    }

    /// Returns the result of a [`Method::First`] call.
    pub(super) fn first(
        &mut self,
        group: &[u8],
        call_index: usize,
        order: Order,
        storage: &mut dyn Storage,
    ) -> Result<Datum> {
        let slot = self.slot(group, call_index, storage)?;
        let least = self.least(slot, &[SortKey { column: 0, order }], storage)?;
        Ok(least.and_then(|values| values.into_vec().pop()).unwrap_or_default())
    }

    /// Returns the least values by [`compare_rows`], of a collection that is stored in `order`.
    ///
    /// Keys order neither equal values nor those with a long common start, so it compares these.
    fn least(
        &mut self,
        slot: Slot,
        order: &[SortKey],
        storage: &mut dyn Storage,
    ) -> Result<Option<Box<[Datum]>>> {
        let mut least: Option<(Key, Box<[Datum]>)> = None;
        let _ = self.values.scan(slot, ALL, Direction::Ascending, storage, &mut |entry| {
            let Counted { row, count } = entry.value();
            if let Some((key, values)) = &least {
                let start = key.get(..ORDERED_KEY_BYTES);
                let is_unordered = start.is_some_and(|start| entry.key().starts_with(start));
                if !is_unordered && compare_peers(order, row, values).is_ne() {
                    return Ok(ControlFlow::Break(()));
                }
                if compare_rows(order, row, values).is_gt() {
                    return Ok(ControlFlow::Continue(()));
                }
            }
            if *count > 0 {
                least = Some((entry.key().into(), row.clone()));
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(least.map(|(_, values)| values))
    }

    /// Returns the result of a [`Method::Sorted`] call. The inner error belongs to the group.
    pub(super) fn sorted(
        &mut self,
        group: &[u8],
        call_index: usize,
        call: &AggregateCall,
        context: &Context,
        storage: &mut dyn Storage,
    ) -> Result<Result<Datum>> {
        let slot = self.slot(group, call_index, storage)?;
        let mut rows = Vec::new();
        let mut bytes = 0;
        let flow = self.values.scan(slot, ALL, Direction::Ascending, storage, &mut |entry| {
            let counted = entry.value();
            if counted.count > 0 {
                bytes += size_of::<Counted>() + row_size(&counted.row);
                rows.push(counted.clone());
            }
            let is_too_large = bytes > MAX_SORTED_BYTES;
            Ok(if is_too_large { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        if flow.is_break() {
            let name = call.function.name;
            let message =
                format!("the values of {name} in a group exceed {MAX_SORTED_BYTES} bytes");
            let error = Error::new(SqlState::ProgramLimitExceeded, message);
            return Ok(Err(error.with_hint("use smaller groups, such as time windows")));
        }
        Ok(finish_sorted(call, rows, context))
    }

    /// Deletes the values of a group, except for those of [`Self::delete_distinct`].
    pub(super) fn delete_group(
        &mut self,
        group: &[u8],
        calls: &Calls,
        storage: &mut dyn Storage,
    ) -> Result<()> {
        for (call_index, call) in calls.all.iter().enumerate() {
            if matches!(call.method, Method::First(_) | Method::Sorted) {
                let slot = self.slot(group, call_index, storage)?;
                self.clear(slot, storage)?;
            }
        }
        Ok(())
    }

    /// Starts to read the distinct values of the groups in `start..end`.
    pub(super) fn distinct_values(
        &mut self,
        start: &[u8],
        end: &[u8],
        storage: &mut dyn Storage,
    ) -> Result<Cursor> {
        self.distinct.cursor(start, end, storage)
    }

    /// Deletes the next values of a cursor from [`Self::distinct_values`].
    pub(super) fn delete_distinct(
        &mut self,
        cursor: &mut Cursor,
        calls: &Calls,
        storage: &mut dyn Storage,
    ) -> Result<Progress> {
        let has_variants =
            |call: &Call| matches!(call.method, Method::Distinct { has_variants: true, .. });
        let has_variants = calls.all.iter().any(has_variants);
        for _ in 0..MAX_EXPIRED_PER_CALL {
            let Some(slot) = self.distinct.next(cursor, storage)? else {
                return Ok(Progress::Done);
            };
            if has_variants {
                let variants = self.values.slot(self.distinct.key(slot), storage)?;
                self.clear(variants, storage)?;
            }
            self.distinct.replace(slot, 0, storage)?;
        }
        Ok(Progress::More)
    }

    fn clear(&mut self, slot: Slot, storage: &mut dyn Storage) -> Result<()> {
        // Removing the last entry does not shift the others.
        let _ = self.values.scan(slot, ALL, Direction::Descending, storage, &mut |entry| {
            *entry.value_mut() = Counted::default();
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(())
    }

    fn slot(&mut self, group: &[u8], call_index: usize, storage: &mut dyn Storage) -> Result<Slot> {
        self.set_collection_key(group, call_index);
        self.values.slot(&self.collection_key, storage)
    }

    fn set_collection_key(&mut self, group: &[u8], call_index: usize) {
        self.collection_key.clear();
        self.collection_key.extend_from_slice(group);
        write_length(call_index, &mut self.collection_key);
    }

    fn set_value_key(&mut self, call: &Call, values: &[Datum]) {
        let bytes = &mut self.value_key;
        bytes.clear();
        match (call.method, values) {
            (Method::First(order), [value]) => key::encode(value, order, bytes),
            _ => call.call.encode_sort_key(values, bytes),
        }
        if bytes.len() > ORDERED_KEY_BYTES {
            let hash = xxh3_128(bytes).to_be_bytes();
            bytes.truncate(ORDERED_KEY_BYTES);
            bytes.extend_from_slice(&hash);
        }
    }
}

fn finish_sorted(call: &AggregateCall, mut rows: Vec<Counted>, context: &Context) -> Result<Datum> {
    let columns = call.order.iter().zip(call.args.len()..);
    let order: Vec<_> = columns.map(|(&(_, order), column)| SortKey { column, order }).collect();
    // The stored order is almost this one, so sorting takes linear time.
    rows.sort_by(|left, right| compare_rows(&order, &left.row, &right.row));
    if call.is_distinct {
        rows.dedup_by(|left, right| {
            left.row.iter().zip(&right.row).all(|(left, right)| left.sql_cmp(right).is_eq())
        });
    }
    let copies = |count: i64| if call.is_distinct { 1 } else { count.unsigned_abs() };
    let entries: Vec<_> = rows.iter().map(|entry| (&*entry.row, copies(entry.count))).collect();
    call.finish_sorted(&entries, context)
}
