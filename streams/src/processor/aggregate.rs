//! Aggregation into the node's only store. Every update is forwarded.

use super::rounded_keys::Row;
use super::{AggregateFn, Context, ProcessError, Supplier, in_place, with_value};
use crate::Value;
use crate::record::Record;

/// Aggregates events by key (`KStreamAggregate`).
pub(crate) fn stream_aggregate(init: Value, add: AggregateFn) -> Supplier {
    in_place(move |context, record| {
        if record.key.is_null() || record.value.is_null() {
            context.drop_record();
            return Ok(false);
        }
        let old = Row::find(context, record)?;
        let current = old.as_ref().map_or(&init, |old| &old.value);
        let value = add(record, current, context.origin())?;
        store(context, record, old, value)
    })
}

/// Aggregates a table's rows by group: the old row is subtracted, the new one added
/// (`KTableAggregate`).
pub(crate) fn table_aggregate(
    init: Value,
    add: AggregateFn,
    subtract: Option<AggregateFn>,
) -> Supplier {
    in_place(move |context, record| {
        if record.key.is_null() {
            context.drop_record();
            return Ok(false);
        }
        let stored = context.get(0, &record.key)?;
        let mut value = stored.as_ref().map(|(value, _)| value.clone());
        // The two halves fail independently, so that a bad row does not take a good one with it.
        let mut has_failed = false;
        if !record.old.is_null()
            && let (Some(current), Some(subtract)) = (&value, &subtract)
        {
            let row = with_value(record, &record.old);
            match context.or_fail(subtract(&row, current, context.origin()))? {
                // Null means that the group is empty now.
                Some(rest) => value = (!rest.is_null()).then_some(rest),
                None => has_failed = true,
            }
        }
        if !record.value.is_null() {
            let current = value.as_ref().unwrap_or(&init);
            match context.or_fail(add(record, current, context.origin()))? {
                Some(sum) => value = Some(sum),
                None => has_failed = true,
            }
        }
        if has_failed && value.as_ref() == stored.as_ref().map(|(value, _)| value) {
            return Ok(false);
        }
        store(context, record, stored.map(Row::new), value.unwrap_or_default())
    })
}

/// Stores and forwards the new aggregate, with the maximum timestamp of its inputs.
#[inline]
fn store(
    context: &mut Context<'_>,
    record: &mut Record,
    old: Option<Row>,
    value: Value,
) -> Result<bool, ProcessError> {
    let newest = old.as_ref().map_or(i64::MIN, |old| old.timestamp_ms);
    let timestamp_ms = record.timestamp_ms.max(newest);
    context.put(0, &record.key, &value, timestamp_ms)?;
    record.old = old.map(|old| old.replaced(context, record)).transpose()?.unwrap_or_default();
    (record.value, record.timestamp_ms) = (value, timestamp_ms);
    Ok(true)
}
