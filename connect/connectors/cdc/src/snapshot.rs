//! Snapshot records. Each row is held until the next arrives, so that last rows can be marked.

use std::sync::Arc;

use connect_api::Value;

use crate::envelope::{Operation, Origin, now_us};
use crate::error::CdcError;
use crate::output::Output;
use crate::table::Table;

#[derive(Debug)]
pub(crate) struct Snapshot<'a> {
    output: &'a mut Output,
    time_us: i64,
    sequence: Value,
    details: Vec<Value>,
    /// The held row and the marker to use if it is not a last row.
    pending: Option<(Arc<Table>, Vec<Value>, &'static str)>,
}

impl<'a> Snapshot<'a> {
    /// `sequence` and `details` are those of each row's [`Origin`].
    pub(crate) fn new(
        output: &'a mut Output,
        sequence: Value,
        details: Vec<Value>,
    ) -> Snapshot<'a> {
        output.shared().set_note(None);
        Snapshot { output, time_us: now_us(), sequence, details, pending: None }
    }

    pub(crate) fn output(&mut self) -> &mut Output {
        self.output
    }

    /// Adds a row, given its size in the server's response.
    pub(crate) async fn add(
        &mut self,
        table: &Arc<Table>,
        row: Vec<Value>,
        bytes: usize,
    ) -> Result<(), CdcError> {
        let marker = match &self.pending {
            None => "first",
            Some((pending, ..))
                if Arc::ptr_eq(pending, table) || pending.name() == table.name() =>
            {
                "true"
            }
            Some(_) => "first_in_data_collection",
        };
        self.emit_pending((marker != "true").then_some("last_in_data_collection"))?;
        self.pending = Some((Arc::clone(table), row, marker));
        self.output.count_bytes(bytes);
        self.output.send_batch_if_full().await;
        Ok(())
    }

    /// Emits the last record, whose offset marks the snapshot as complete.
    pub(crate) async fn finish(mut self) -> Result<(), CdcError> {
        self.output.end_snapshot();
        match self.pending {
            Some(_) => self.emit_pending(Some("last"))?,
            None => self.output.heartbeat()?,
        }
        self.output.send_batch().await;
        Ok(())
    }

    fn emit_pending(&mut self, last: Option<&'static str>) -> Result<(), CdcError> {
        if let Some((table, row, marker)) = self.pending.take() {
            let origin = Origin {
                time_us: self.time_us,
                snapshot: last.unwrap_or(marker),
                sequence: &self.sequence,
                details: &self.details,
            };
            self.output.push_row(table.record(
                Operation::Read,
                [None, Some(row)],
                &origin,
                Value::Null,
            )?);
        }
        Ok(())
    }
}
