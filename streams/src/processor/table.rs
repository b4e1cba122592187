//! The latest value of every key.

use super::rounded_keys::Row;
use super::{Late, Supplier, in_place, supply};
use crate::record::Record;
use crate::state::VersionPut;

/// Keeps a table's rows in the node's only store, and forwards each record with the row it
/// replaces.
pub(crate) fn table_store() -> Supplier {
    in_place(|context, record| {
        if record.key.is_null() {
            context.drop_record();
            return Ok(false);
        }
        let old = Row::find(context, record)?;
        context.put(0, &record.key, &record.value, record.timestamp_ms)?;
        record.old = old.map(|old| old.replaced(context, record)).transpose()?.unwrap_or_default();
        Ok(true)
    })
}

/// Keeps a table's versions in the node's only store, and forwards each record with the row that
/// was the latest before it.
pub(crate) fn versioned_table_store() -> Supplier {
    supply(|context, record| {
        if record.key.is_null() {
            context.drop_record();
            return Ok(());
        }
        let mut store = context.versioned_store(0)?;
        let old = store.get(&record.key)?.map(|(value, _)| value).unwrap_or_default();
        match store.put(&record.key, &record.value, record.timestamp_ms)? {
            VersionPut::TooLate => {
                context.drop_record();
                context.report_late(Late::History);
            }
            VersionPut::Latest | VersionPut::ValidTo(_) => {
                context.forward(Record { old, ..record });
            }
        }
        Ok(())
    })
}
