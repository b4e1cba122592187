//! Joins two tables that one record can both change, such as a table and a filter of it.
//!
//! When the first change arrives, a lookup already finds the other side's new row, so the previous
//! result cannot be computed. The join therefore collects an input's changes, and forwards one
//! result per key. It holds nothing between inputs.

use super::{Side, Tables};
use crate::Value;
use crate::processor::{Context, ProcessError, Processor, Supplier, supply};
use crate::record::Record;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Forwards the changes of one side with the key `[is_left, key]`.
pub(super) fn side(tables: &Tables, side: Side) -> Supplier {
    let tables = tables.clone();
    supply(move |context, change| {
        if tables.accepts(context, side, &change)? {
            let key = Value::list(vec![Value::Bool(side == Side::Left), change.key]);
            context.forward(Record { key, ..change });
        }
        Ok(())
    })
}

/// Splits a record of [`side`] into the side and its change.
pub(super) fn untag(tagged: Record) -> Option<(Side, Record)> {
    let Value::List(parts) = &tagged.key else { return None };
    let [Value::Bool(is_left), key] = &parts[..] else { return None };
    Some((if *is_left { Side::Left } else { Side::Right }, Record { key: key.clone(), ..tagged }))
}

pub(super) fn join(tables: &Tables) -> Supplier {
    let tables = tables.clone();
    Arc::new(move || {
        Box::new(Join { tables: tables.clone(), changes: Vec::new(), by_key: BTreeMap::new() })
    })
}

struct Join {
    tables: Tables,
    /// The left and right change of each key, in order of arrival.
    changes: Vec<(Option<Record>, Option<Record>)>,
    /// Indexes into `changes`.
    by_key: BTreeMap<String, usize>,
}

impl Join {
    fn on_both(
        &self,
        context: &mut Context<'_>,
        left: Record,
        right: &Record,
    ) -> Result<(), ProcessError> {
        let before = (!left.old.is_null(), !right.old.is_null());
        let after = (!left.value.is_null(), !right.value.is_null());
        context.count_join(|join| join.change_rows(true, before, after));
        let value = self.tables.joiner.join(&left.key, (&left.value, &right.value));
        let old = self.tables.joiner.join(&left.key, (&left.old, &right.old));
        let (value, old) = context.derived_change(value, old)?.unwrap_or_default();
        if !value.is_null() || !old.is_null() {
            let timestamp_ms = left.timestamp_ms.max(right.timestamp_ms);
            context.forward(Record { value, old, timestamp_ms, ..left });
        }
        Ok(())
    }
}

impl Processor for Join {
    fn process(&mut self, context: &mut Context<'_>, change: Record) -> Result<(), ProcessError> {
        let Some((side, change)) = untag(change) else { return Ok(()) };
        let index = *self.by_key.entry(change.key.to_string()).or_insert_with(|| {
            self.changes.push((None, None));
            self.changes.len() - 1
        });
        let (left, right) = &mut self.changes[index];
        let pending = side.pick((left, right));
        let old = pending.take().map_or(change.old, |earlier| earlier.old);
        *pending = Some(Record { old, ..change });
        context.resume_after_parents();
        Ok(())
    }

    fn resume(&mut self, context: &mut Context<'_>) -> Result<(), ProcessError> {
        self.by_key.clear();
        std::mem::take(&mut self.changes).into_iter().try_for_each(|changes| match changes {
            (Some(left), Some(right)) => self.on_both(context, left, &right),
            (Some(left), None) => self.tables.on_change(context, Side::Left, left),
            (None, Some(right)) => self.tables.on_change(context, Side::Right, right),
            (None, None) => Ok(()),
        })
    }

    fn on_watermark(&mut self, context: &mut Context<'_>, _: i64) -> Result<bool, ProcessError> {
        self.resume(context).map(|()| true)
    }
}
