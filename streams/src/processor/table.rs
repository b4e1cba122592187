//! The latest value of every key.

use super::rounded_keys::Row;
use super::{Context, DropReason, Late, ProcessError, Supplier, in_place, supply};
use crate::record::Record;
use crate::state::VersionPut;

/// Keeps a table's rows in the node's only store, and forwards each record with the row it
/// replaces.
pub(crate) fn table_store() -> Supplier {
    in_place(|context, record| {
        if record.key.is_null() {
            context.count_drop(DropReason::NullKey);
            return Ok(false);
        }
        let old = Row::find(context, record)?;
        context.put(0, &record.key, &record.value, record.timestamp_ms)?;
        record.old = old.map(|old| old.replaced(context, record)).transpose()?.unwrap_or_default();
        report_if_missed(context, record, i64::MAX)?;
        Ok(true)
    })
}

/// Keeps a table's versions in the node's only store, and forwards each record with the row that
/// was the latest before it.
pub(crate) fn versioned_table_store() -> Supplier {
    supply(|context, record| {
        if record.key.is_null() {
            context.count_drop(DropReason::NullKey);
            return Ok(());
        }
        let mut store = context.versioned_store(0)?;
        let old = store.get(&record.key)?.map_or_default(|(value, _)| value);
        match store.put(&record.key, &record.value, record.timestamp_ms)? {
            VersionPut::TooLate => {
                context.count_drop(DropReason::Late);
                context.report_late(Late::History);
            }
            put @ (VersionPut::Latest | VersionPut::ValidTo(_)) => {
                let valid_to_ms = if let VersionPut::ValidTo(ms) = put { ms } else { i64::MAX };
                let change = Record { old, ..record };
                report_if_missed(context, &change, valid_to_ms)?;
                context.forward(change);
            }
        }
        Ok(())
    })
}

/// Reports a row that should have been joined with an event which is already processed.
#[inline]
fn report_if_missed(
    context: &mut Context<'_>,
    change: &Record,
    valid_to_ms: i64,
) -> Result<(), ProcessError> {
    let event_ms = context.stores.last_join_ms(context.store(0)?, &change.key);
    if event_ms.is_some_and(|event_ms| change.timestamp_ms < event_ms && event_ms < valid_to_ms)
        && change.value != change.old
    {
        context.report_late(Late::Row);
    }
    Ok(())
}
