//! The processors for grouped streams, their partial aggregates, and grouped tables.

use super::group::Group;
use super::plan::Plan;
use super::transaction::{RESULTS, Transaction, group_key, record_key};
use crate::processor::{Supplier, in_place};
use crate::record::Record;
use crate::{Context, ProcessError, Value};
use std::sync::Arc;

pub(super) fn of_stream(plan: Arc<Plan>) -> Supplier {
    in_place(move |context, record| {
        if record.key.is_null() || record.value.is_null() {
            context.drop_record();
            return Ok(false);
        }
        let inputs = plan.inputs(record, &record.value, context.origin())?;
        let key = group_key(&record_key(context, &record.key)?);
        let result = Transaction::run(context, record.timestamp_ms, |rows| {
            let mut group = Group::open(&plan, rows, &key)?;
            group.add(rows, &inputs)?;
            group.save(rows, key)
        })?;
        store_result(context, record, result)
    })
}

pub(super) fn of_partials(plan: Arc<Plan>) -> Supplier {
    in_place(move |context, record| {
        let Value::Bytes(row) = &record.value else { return Ok(false) };
        let key = group_key(&record_key(context, &record.key)?);
        let result = Transaction::run(context, record.timestamp_ms, |rows| {
            let partial = Group::decode(&plan, row.clone()).map_err(|error| rows.corrupt(error))?;
            let mut group = Group::open(&plan, rows, &key)?;
            group.merge(rows, &partial)?;
            group.save(rows, key)
        });
        store_or_stop(context, record, result)
    })
}

pub(super) fn of_table(plan: Arc<Plan>) -> Supplier {
    in_place(move |context, change| {
        if change.key.is_null() {
            context.drop_record();
            return Ok(false);
        }
        let key = group_key(&record_key(context, &change.key)?);
        context.stores.check_size(context.store(RESULTS)?, key.len(), 0)?;
        let [old, new] = [&change.old, &change.value].map(|row| {
            (!row.is_null()).then(|| plan.inputs(change, row, context.origin())).transpose()
        });
        // An old row that fails was never added, and its error was reported then.
        let old = old.unwrap_or_default();
        let new = context.or_fail(new)?.flatten();
        if old.is_none() && new.is_none() {
            return Ok(false);
        }
        let mut retraction = Ok(());
        let result = Transaction::run(context, change.timestamp_ms, |rows| {
            let mut group = Group::open(&plan, rows, &key)?;
            retraction = old.map_or(Ok(()), |old| group.retract(rows, &old));
            if retraction.is_err() {
                rows.roll_back()?;
                group = Group::open(&plan, rows, &key)?;
            }
            if let Some(new) = new {
                group.add(rows, &new)?;
            }
            group.save(rows, key)
        });
        context.or_fail(retraction)?;
        store_or_stop(context, change, result)
    })
}

/// Stops the app if `result` has failed. Skipping a table's valid change, or the valid records in a
/// partial aggregate, would leave the group permanently wrong.
fn store_or_stop(
    context: &mut Context<'_>,
    record: &mut Record,
    result: Result<Value, ProcessError>,
) -> Result<bool, ProcessError> {
    match result {
        Err(ProcessError::Record(message)) => {
            context.stop(message);
            Ok(false)
        }
        result => store_result(context, record, result?),
    }
}

/// Stores `result`, and turns `record` into the update of its row. Returns whether there is one.
fn store_result(
    context: &mut Context<'_>,
    record: &mut Record,
    result: Value,
) -> Result<bool, ProcessError> {
    let (old, latest_ms) = context.get(RESULTS, &record.key)?.unwrap_or((Value::Null, i64::MIN));
    if old.is_null() && result.is_null() {
        return Ok(false);
    }
    record.timestamp_ms = record.timestamp_ms.max(latest_ms);
    context.put(RESULTS, &record.key, &result, record.timestamp_ms)?;
    record.old = old;
    record.value = result;
    Ok(true)
}
